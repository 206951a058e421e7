# Runs the release check on the main branch, and explores with other seeds each night.
# A failed exploration stops no release, but must become a fixed case.
name: Nightly

on:
  schedule:
    - cron: "17 2 * * 1-6"
    - cron: "17 2 * * 0" # with the weekly parts
  workflow_dispatch:
    inputs:
      weekly:
        description: Also run the parts of `make weekly`
        type: boolean

permissions:
  contents: read

jobs:
  release-check:
    uses: ./.github/workflows/release-check.yml

  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/interpreters
      - name: List the parts of the explorations
        id: list
        shell: bash
        run: |
          parts=$(python3 tools/run_tests.py --nightly ${WEEKLY:+--weekly} --list | cut -d: -f1 | uniq | jq -Rcn '[inputs]')
          echo "parts=$parts" >>"$GITHUB_OUTPUT"
        env:
          WEEKLY: ${{ (inputs.weekly || github.event.schedule == '17 2 * * 0') && '1' || '' }}

  # The parts share this build, as they share `target` on one machine.
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/linux
      - name: Build the bindings and the command
        run: |
          PROFILE=release python3 tools/bindings.py
          python3 tools/run_tests.py --only 'builds/program seafoam'
          tar --create --zstd --format=posix --exclude=incremental --file target.tar.zst target
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: target
          path: target.tar.zst
          compression-level: 0
          retention-days: 1

  part:
    needs: [list, build]
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0 # the last release comes out of the history
          persist-credentials: false
      - uses: ./.github/actions/linux
        id: machine
        with:
          slow: true
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: target
          path: build
      - name: Unpack the build, and make the sources older, because cargo compares modification times
        run: |
          tar --extract --file build/target.tar.zst && rm build/target.tar.zst
          git ls-tree -rtz --name-only HEAD | xargs -0 touch --no-dereference --date=2000-01-01
      - name: Install the standard library for the ciphers on arm64
        if: matrix.part == 'ciphers'
        run: rustup target add aarch64-unknown-linux-musl
      - name: Run the part, as root for the tests that create networks and users
        run: sudo --preserve-env env "PATH=$PATH" "HOME=$HOME" NEEDS_ROOT=1 make nightly PART="$PART"
        env:
          DEBIAN_MIRROR: ${{ steps.machine.outputs.debian-mirror }}
          PART: ${{ matrix.part }}
      - name: Keep the logs
        if: success() || failure()
        uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: part-${{ matrix.part }}
          path: |
            build/test-logs
            build/packages/logs
            build/rig

  simulator:
    strategy:
      fail-fast: false
      matrix:
        scenario: [swarm, programs, leaders, workers, functions, claims, members, regions, deployments, arbiter, tasks, jobs, messages, maps, matrix]
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/rust
      - name: Run seeds that no night before has run
        run: make seeds SEEDS="$((NIGHT * COUNT))..$(((NIGHT + 1) * COUNT))" ARGS="--scenario $SCENARIO"
        env:
          NIGHT: ${{ github.run_number }}
          # Each seed of `deployments`, `arbiter`, `tasks`, `jobs`, `messages` and `maps` runs six deployments, and one of `matrix` all cells.
          COUNT: ${{ matrix.scenario == 'matrix' && 200 || contains('deployments arbiter tasks jobs messages maps', matrix.scenario) && 1000 || 10000 }}
          SCENARIO: ${{ matrix.scenario }}

  # Advisories also appear for dependencies that have not changed.
  advisories:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/rust
      - run: make deny
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        if: success() || failure()
        with:
          go-version: stable # the check includes the standard library
          cache: false
      - name: Check the Go module, which uses its dependency only without cgo
        if: success() || failure()
        run: CGO_ENABLED=0 go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./...
        working-directory: go

  fuzz:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/rust
      - uses: ./.github/actions/interpreters
      - name: Fuzz for an hour
        run: make fuzz TIME=3600
      - name: Keep the inputs that failed
        if: failure()
        uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: fuzz
          path: build/fuzz
