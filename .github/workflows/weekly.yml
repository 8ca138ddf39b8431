name: Weekly

on:
  schedule:
    - cron: "23 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # Each target has a runner of its own: together they could exceed a job's six hours.
  long:
    strategy:
      fail-fast: false
      matrix:
        target: [test-all, judges, incidents, kraft, clients, transactions, client-bugs, test-install]
    uses: ./.github/workflows/gate.yml
    with:
      target: ${{ matrix.target }}

  # The other jobs pin the oldest Go that go.mod admits. New users install this one.
  current-go:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with:
          go-version: stable
      - run: make check FRESH=1

  soak:
    runs-on: ubuntu-24.04
    timeout-minutes: 360 # the most that a hosted runner allows
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with:
          go-version: "1.27"
      - uses: ./.github/actions/toolchains
      - run: make soak
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: failure()
        with:
          name: failing-inputs-${{ github.run_attempt }}
          path: "**/testdata/fuzz" # the seed does not repeat what a fuzzer has found
          if-no-files-found: ignore
          retention-days: 14

  vulncheck:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with:
          go-version: "1.27"
          check-latest: true # as in a release; the standard library is checked too
      - run: make vulncheck
