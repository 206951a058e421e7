# Runs `make release-check`: all that a release must pass. In CI, it reuses no earlier pass.
name: Release check

on:
  workflow_dispatch:
  workflow_call: # each night, and for releases

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0 # the last release comes out of the history
          persist-credentials: false
      - uses: ./.github/actions/linux
        id: machine
        with:
          slow: true
      - name: Check, as root for the tests that create networks and users
        run: sudo --preserve-env env "PATH=$PATH" "HOME=$HOME" NEEDS_ROOT=1 make release-check
        env:
          DEBIAN_MIRROR: ${{ steps.machine.outputs.debian-mirror }}
      - name: Keep the logs
        if: failure()
        uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: release-check-logs
          path: |
            build/test-logs
            build/packages/logs
            build/rig
