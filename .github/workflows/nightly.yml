# Runs the slow checks, and looks for defects that the tests do not know, with other random numbers each night.
name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  checks:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0 # released versions come out of the history
          persist-credentials: false
      - name: Install system packages
        run: sudo env "PATH=$PATH" bash tools/setup_system.sh
      - name: Install the standard library for the ciphers on arm64
        run: rustup target add aarch64-unknown-linux-musl
      - name: Run all checks, including the slow ones
        run: make nightly

  simulator:
    strategy:
      fail-fast: false
      matrix:
        scenario: [swarm, programs, leaders, workers, members]
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: Run seeds that no night before has run
        run: make seeds SEEDS="$((NIGHT * COUNT))..$(((NIGHT + 1) * COUNT))" ARGS="--scenario $SCENARIO"
        env:
          NIGHT: ${{ github.run_number }}
          COUNT: 10000
          SCENARIO: ${{ matrix.scenario }}

  fuzz:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: Fuzz for an hour
        run: make fuzz TIME=3600
      - name: Keep the inputs that failed
        if: failure()
        uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: fuzz
          path: build/fuzz

  from-source:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: Install from a git URL with pip, npm and cargo
        run: make from-source

  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0 # the tags say whether this is a release
          persist-credentials: false
      - name: Install the compiler for Windows, and Wine
        run: sudo apt-get update && sudo apt-get install --yes --no-install-recommends mingw-w64 wine wine64
      - name: Build and try all packages
        run: python3 tools/version.py --write && make packages TRY=all
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: packages
          path: dist
          retention-days: 14
