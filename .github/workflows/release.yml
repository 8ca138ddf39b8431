# Publishes a version tag; RELEASING.md says what the owner must provide.
#
# A published version cannot be replaced, so all that can be checked comes first. Only an upload shows
# whether PyPI trusts this workflow, so PyPI is the first to publish. Jobs that publish run no code of the repository.
name: Release

on:
  push:
    tags: ["v*"]

permissions: {}

concurrency: release-${{ github.ref }}

defaults:
  run:
    shell: bash # with pipefail

env:
  TAG: ${{ github.ref_name }}
  IMAGE: ghcr.io/${{ github.repository }}
  CENTRAL: https://central.sonatype.com/api/v1/publisher

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    environment: release
    steps:
      - name: Check the names, the tag and the secrets
        env:
          PRIVATE: ${{ github.event.repository.private }}
          MAINTAINER: ${{ vars.MAINTAINER }}
          HAS_GPG_PRIVATE_KEY: ${{ secrets.GPG_PRIVATE_KEY != '' }}
          HAS_CENTRAL_USERNAME: ${{ secrets.CENTRAL_USERNAME != '' }}
          HAS_CENTRAL_PASSWORD: ${{ secrets.CENTRAL_PASSWORD != '' }}
        run: |
          code=0
          fail() { echo "::error::$1; see RELEASING.md" && code=1; }
          home=zkcontroller/zkcontroller
          [ "$GITHUB_REPOSITORY" = $home ] || fail "the artifacts name the repository $home, but this is $GITHUB_REPOSITORY"
          [ "$PRIVATE" = false ] || fail "the repository must be public"
          [[ $TAG =~ ^v[01](\.(0|[1-9][0-9]*)){2}(-(alpha|beta|rc)\.(0|[1-9][0-9]*))?$ ]] ||
            fail "the tag must look like v1.2.3 or v1.2.3-rc.1, below v2"
          [[ $MAINTAINER == ?*' <'?*@?*'>' ]] || fail "set the variable MAINTAINER to 'Name <address>'"
          for has in HAS_GPG_PRIVATE_KEY HAS_CENTRAL_USERNAME HAS_CENTRAL_PASSWORD; do
            [ "${!has}" = true ] || fail "set the secret ${has#HAS_}"
          done
          exit $code

  gate:
    needs: check
    permissions:
      contents: read
    uses: ./.github/workflows/gate.yml

  windows:
    needs: check
    permissions:
      contents: read
    uses: ./.github/workflows/windows.yml

  package:
    needs: check
    runs-on: ubuntu-24.04 # has gpg
    timeout-minutes: 60
    environment: release
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with:
          go-version: "1.27"
          check-latest: true
          cache: false # a release takes nothing from earlier runs
      - uses: ./.github/actions/toolchains
      - run: make vulncheck
      - name: Import the signing key
        env:
          GPG_PRIVATE_KEY: ${{ secrets.GPG_PRIVATE_KEY }}
        run: |
          gpg --batch --import <<<"$GPG_PRIVATE_KEY"
          key=$(gpg --list-secret-keys --with-colons | awk -F: '$1 == "fpr" && !seen++ {print $10}')
          echo "GPG_KEY=${key:?the secret GPG_PRIVATE_KEY holds no private key}" >>"$GITHUB_ENV"
      - run: make package
        env:
          MAINTAINER: ${{ vars.MAINTAINER }}
      # The program comes from the archives, because the Dockerfile's own build knows no version.
      - name: Build the images
        run: |
          mkdir -p bin/linux
          for arch in amd64 arm64; do
            name=zkcontroller_${TAG#v}_linux_$arch
            tar -xzf "dist/$name.tar.gz" -C bin/linux --strip-components 1 "$name"/{zkcontroller,THIRD_PARTY_LICENSES}
            docker build --target prebuilt --platform "linux/$arch" --tag "$IMAGE:${TAG#v}-$arch" \
              --label "org.opencontainers.image.version=${TAG#v}" --label "org.opencontainers.image.revision=$GITHUB_SHA" .
          done
          version=$(docker run --rm "$IMAGE:${TAG#v}-amd64" version -o json | jq -r .version)
          [ "$version" = "$TAG" ] || { echo "::error::the image has version $version instead of $TAG" && exit 1; }
          docker save --output "$RUNNER_TEMP/images.tar" "$IMAGE:${TAG#v}"-{amd64,arm64}
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: dist
          path: dist
          if-no-files-found: error
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: images
          path: ${{ runner.temp }}/images.tar
          if-no-files-found: error

  # Maven Central checks the token, the namespace and the signatures, and keeps the upload private.
  validate-maven:
    needs: [gate, windows, package]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    environment: release
    outputs:
      deployment: ${{ steps.upload.outputs.deployment }}
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: dist
      - name: Upload, and wait for the validation
        id: upload
        env:
          LOGIN: ${{ secrets.CENTRAL_USERNAME }}:${{ secrets.CENTRAL_PASSWORD }}
        run: |
          post() { curl --silent --show-error --fail -X POST -H "Authorization: Bearer $(printf %s "$LOGIN" | base64 -w0)" "$@"; }
          tar -xzf "zkcontroller_${TAG#v}_maven.tar.gz"
          jar cMf bundle.zip -C repository io
          id=$(post --form bundle=@bundle.zip "$CENTRAL/upload?name=zkcontroller-$TAG&publishingType=USER_MANAGED")
          while sleep 10; do
            status=$(post --retry 5 "$CENTRAL/status?id=$id")
            case $(jq -r .deploymentState <<<"$status") in
              PENDING | VALIDATING) ;;
              VALIDATED) break ;;
              *) echo "::error::Maven Central refuses the artifacts" && jq . <<<"$status" && exit 1 ;;
            esac
          done
          echo "deployment=$id" >>"$GITHUB_OUTPUT"

  pypi:
    needs: validate-maven
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: release
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: dist
      - run: mkdir wheels && mv ./*.whl wheels
      - uses: pypa/gh-action-pypi-publish@release/v1
        with:
          packages-dir: wheels
          skip-existing: true # so that an interrupted upload can be repeated

  maven:
    needs: [validate-maven, pypi]
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    environment: release
    steps:
      - name: Publish the validated upload
        env:
          LOGIN: ${{ secrets.CENTRAL_USERNAME }}:${{ secrets.CENTRAL_PASSWORD }}
          DEPLOYMENT: ${{ needs.validate-maven.outputs.deployment }}
        run: |
          curl --silent --show-error --fail-with-body -X POST \
            -H "Authorization: Bearer $(printf %s "$LOGIN" | base64 -w0)" "$CENTRAL/deployment/$DEPLOYMENT"

  image:
    needs: pypi
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      packages: write
      id-token: write
      attestations: write
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: images
      - name: Push both platforms under one name
        id: push
        env:
          TOKEN: ${{ github.token }}
        run: |
          image=$IMAGE:${TAG#v}
          docker load --input images.tar
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          docker push "$image-amd64"
          docker push "$image-arm64"
          tags=(--tag "$image")
          [[ $TAG == *-* ]] || tags+=(--tag "$IMAGE:latest")
          docker buildx imagetools create "${tags[@]}" "$image"-{amd64,arm64}
          digest=$(docker buildx imagetools inspect "$image" --format '{{json .Manifest}}' | jq -er .digest)
          echo "digest=$digest" >>"$GITHUB_OUTPUT"
      - uses: actions/attest@1e69f48acb82d1966a394da916b4c1698aa569d6 # v4.2.2
        with:
          subject-name: ${{ env.IMAGE }}
          subject-digest: ${{ steps.push.outputs.digest }}

  github:
    needs: [maven, image]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
      id-token: write
      attestations: write
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: dist
          path: dist
      - run: cd dist && sha256sum --check SHA256SUMS
      - uses: actions/attest@1e69f48acb82d1966a394da916b4c1698aa569d6 # v4.2.2
        with:
          subject-path: dist/*
      - name: Create the release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          flags=(--verify-tag --generate-notes --title "$TAG")
          [[ $TAG != *-* ]] || flags+=(--prerelease)
          gh release create "$TAG" dist/* "${flags[@]}" \
            --notes "Before you upgrade, read [the changelog](https://github.com/$GH_REPO/blob/$TAG/CHANGELOG.md)."
