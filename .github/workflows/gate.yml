# Runs .ci/run, or a longer target, where it expects to be: as root on Debian 12, with a Docker daemon of its own.
name: Gate

on:
  workflow_call:
    inputs:
      target:
        description: A target of the Makefile to run instead of .ci/run
        type: string
        default: ""

permissions:
  contents: read

jobs:
  debian:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.target && 300 || 120 }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0 # Go derives the program's version from the history
          persist-credentials: false
      - name: Add the toolchains that Debian 12 lacks
        run: |
          docker build --tag toolchains - <<'END'
          FROM python:3.15-bookworm
          COPY --from=golang:1.27-bookworm /usr/local/go /usr/local/go
          COPY --from=node:26-bookworm /usr/local /opt/node
          COPY --from=maven:3.10-eclipse-temurin-25 /opt/java/openjdk /opt/java
          COPY --from=maven:3.10-eclipse-temurin-25 /usr/share/maven /opt/maven
          ENV JAVA_HOME=/opt/java PATH=/usr/local/go/bin:/opt/node/bin:/opt/java/bin:/opt/maven/bin:$PATH
          END

      # This is not a "container:" job. That would get the runner's Docker daemon, which publishes
      # ports on another loopback than the one that the tests connect to.
      #
      #   --privileged, --cgroupns   let the inner daemon start containers
      #   --volume /var/lib/docker   its overlay file system cannot lie on another one
      #   --init                     reaps the servers that tests orphan
      #   cp                         makes root the owner; git, and so Go, refuses another user's clone
      - name: Run ${{ inputs.target || '.ci/run' }}
        env:
          LONG_TARGET: ${{ inputs.target }}
        run: |
          docker run --name gate --privileged --cgroupns host --volume /var/lib/docker --init \
            --volume "$PWD:/checkout:ro" \
            --env LONG_TARGET --env LANG=C.UTF-8 --env DOCKERD_LOG=/src/.cache/test/dockerd.log \
            toolchains sh -ec '
              cp -R /checkout /src
              cd /src
              [ -n "$LONG_TARGET" ] || exec .ci/run
              exec make deps "$LONG_TARGET"'

      - name: Collect the results
        if: failure()
        run: |
          mkdir "$RUNNER_TEMP/results"
          for folder in test judges; do
            docker cp "gate:/src/.cache/$folder" "$RUNNER_TEMP/results" || true # not every target writes it
          done
          docker cp gate:/src/.cache/client-bugs - | tar -x -C "$RUNNER_TEMP/results" --wildcards '*.log' || true
          rm -rf "$RUNNER_TEMP/results/test/path" # links to programs in the container
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: failure()
        with:
          name: results-${{ inputs.target || 'gate' }}-${{ github.run_attempt }}
          path: ${{ runner.temp }}/results
          retention-days: 14
