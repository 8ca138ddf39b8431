# Builds the Windows packages on Linux, as a release does, and tests them on Windows.
name: Windows

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: windows-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

defaults:
  run:
    shell: bash

jobs:
  package:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with:
          go-version: "1.27"
      - uses: ./.github/actions/toolchains
      - run: make package TARGETS=windows/amd64
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: windows
          path: dist
          if-no-files-found: error

  test:
    needs: package
    runs-on: windows-2025 # has both PowerShells
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with:
          go-version: "1.27"
      - uses: ./.github/actions/toolchains
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: windows
          path: dist
      - run: scripts/package-test-windows.sh archive
      - run: scripts/package-test-windows.sh wheel
      - run: scripts/package-test-windows.sh jars
      - name: Test the Go library, except with data on disk
        run: go test -count=1 -skip 'DataDir|OnOldData|KeepsItsTopics|OnTheNextZooKeeper|SecureOverTCP|KRaftMigration' ./zktest
      - name: Install the other libraries from the clone
        run: |
          python -m pip install ./wrappers/python
          python -m zkcontroller version
          wrappers/java/build.sh install
