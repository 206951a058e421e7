# Runs the checks on each push and each pull request. On Linux, `.ci/run` is the same for every
# other service.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call: # for releases

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  linux:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0 # the last release comes out of the history
          persist-credentials: false
      - uses: ./.github/actions/linux
      - name: Check, as root for the tests that create networks and users
        run: sudo --preserve-env env "PATH=$PATH" "HOME=$HOME" NEEDS_ROOT=1 .ci/run
      - name: Keep the logs
        if: failure()
        uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: test-logs
          path: build/test-logs

  # Steps of `make release-check` that a change breaks easily. They run beside `make test`, which has no time for them.
  more:
    strategy:
      fail-fast: false
      matrix:
        step: [bindings/spring starter, builds/engine without runtime]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/linux
      - run: sudo --preserve-env env "PATH=$PATH" "HOME=$HOME" python3 tools/run_tests.py --release --only "$STEP"
        env:
          STEP: ${{ matrix.step }}

  # Most of `make test` needs Linux. These are the tests that need no more than cargo, Python and Node.
  others:
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, macos-15-intel, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/rust
      - uses: ./.github/actions/interpreters
      - name: Engine and runtime
        run: cargo test --locked --no-fail-fast -p seafoam-proto -p seafoam
      - name: System calls
        if: success() || failure()
        run: "cargo test --locked -p seafoam-os --test os -- --test-threads=1 functions::"
      - name: Python
        if: success() || failure()
        run: |
          pip install ./py
          python -m seafoam
          python tools/packaging/trial/takeover.py python -u examples/python/mailer.py
      - name: Node
        if: success() || failure()
        run: npm install && node examples/node/three_nodes.mjs

  oldest-rust:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: Compile all that users install with the oldest compiler that Cargo.toml promises
        run: |
          RUSTUP_TOOLCHAIN=$(sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml)
          export RUSTUP_TOOLCHAIN
          rustup toolchain install --no-self-update --profile minimal "$RUSTUP_TOOLCHAIN"
          cargo check --locked -p seafoam -p seafoam-cli -p seafoam-ffi -p seafoam-py -p seafoam-node

  dependencies:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/rust
      - name: Licences, sources and known vulnerabilities of the dependencies
        run: make deny
