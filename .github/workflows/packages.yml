# Builds and tries the packages of all platforms, and publishes nothing. Run it before you tag a release.
name: Packages

on: workflow_dispatch

permissions:
  contents: read

jobs:
  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0 # the tags say whether this is a release
          persist-credentials: false
      - uses: ./.github/actions/linux
        id: machine
        with:
          slow: true
      - name: Build and try all packages
        run: python3 tools/version.py --write && make packages TRY=all
        env:
          DEBIAN_MIRROR: ${{ steps.machine.outputs.debian-mirror }}
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: packages
          path: dist
          retention-days: 14
