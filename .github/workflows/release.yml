# Tests, builds, tries and publishes all packages of a tag such as v0.2.0. CONTRIBUTING.md has the steps
# before that, and what each registry must know about this workflow.
name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions: {}

jobs:
  test:
    uses: ./.github/workflows/ci.yml
    permissions:
      contents: read

  check:
    uses: ./.github/workflows/release-check.yml
    permissions:
      contents: read

  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    outputs:
      python: ${{ steps.names.outputs.python }}
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/interpreters
      - name: Compare the tag with the version in Cargo.toml
        run: test "$GITHUB_REF_NAME" = "v$(tools/version.py)"
      - name: Check that no name is a placeholder
        id: names
        run: |
          tools/packaging/apply_names.py --check-release
          sed -n 's/^name = "\(.*\)"/python=\1/p' py/pyproject.toml >>"$GITHUB_OUTPUT"
      - uses: ./.github/actions/linux
        id: machine
        with:
          slow: true
      - name: Build all packages, and try all that can run here
        run: make packages TRY=all
        env:
          DEBIAN_MIRROR: ${{ steps.machine.outputs.debian-mirror }}
      - name: Show what was tried
        if: success() || failure()
        run: cat dist/README.md >>"$GITHUB_STEP_SUMMARY"
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: packages
          path: dist
          if-no-files-found: error
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: crates
          path: build/packages/crates
          if-no-files-found: error

  # Programs for macOS run nowhere else, and emulators are no replacement for the other systems.
  try:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, macos-15-intel, windows-latest, ubuntu-24.04-arm]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 15
    permissions:
      contents: read
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: packages
          path: packages
      - uses: ./.github/actions/interpreters
      - name: Python
        run: |
          pip install --no-index --only-binary=:all: --find-links packages "$NAME"
          python tools/packaging/trial/pair.py python tools/packaging/trial/meet.py
          python tools/packaging/trial/takeover.py python -u examples/python/mailer.py
          for program in hello until_sigterm; do
            python tools/packaging/trial/terminals.py --copies=2 --expect='says hello' python -u "examples/python/$program.py"
          done
        env:
          NAME: ${{ needs.build.outputs.python }}
      - name: The command
        if: success() || failure()
        run: python tools/packaging/trial/agents.py seafoam
      - name: Java
        if: success() || failure()
        run: |
          home=${JAVA_HOME_25_X64:-${JAVA_HOME_25_ARM64:-${JAVA_HOME_25_arm64:?the runner has no JDK 25}}}
          python tools/packaging/trial/pair.py "$home/bin/java" --enable-native-access=ALL-UNNAMED \
            -cp "packages/seafoam-${GITHUB_REF_NAME#v}.jar" tools/packaging/trial/Meet.java
      - name: Node
        if: success() || failure()
        run: |
          version=${GITHUB_REF_NAME#v}
          platform=$(node -p "require('./node/lib/platform.js').platform()")
          mkdir project && cd project && echo '{"private": true}' >package.json
          npm install --offline "../packages/seafoam-$version.tgz" "../packages/seafoam-$platform-$version.tgz"
          cp ../tools/packaging/trial/meet.mjs .
          npx seafoam --version
          python ../tools/packaging/trial/pair.py node meet.mjs

  # A separate job, so that no build script can use the identity that signs.
  attest:
    needs: [test, check, try]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      id-token: write
      attestations: write
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: packages
          path: packages
      - uses: actions/attest@1e69f48acb82d1966a394da916b4c1698aa569d6 # v4.2.2
        with:
          subject-path: packages/*

  # The registries accept the identity of these jobs, so there are no passwords. Each registry names
  # this file and the environment `release`, in which a person can be asked to approve.
  pypi:
    needs: [test, check, try, attest]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: release
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: packages
          path: packages
      - name: Choose the packages for Python
        run: |
          mkdir dist && mv packages/*.whl dist
          wheels=(dist/*.whl)
          stem=$(basename "${wheels[0]}" | cut -d- -f1,2)
          mv "packages/$stem.tar.gz" dist
      - uses: pypa/gh-action-pypi-publish@dc37677b2e1c63e2034f94d8a5b11f265b73ba33 # v1.14.2

  npm:
    needs: [test, check, try, attest]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: release
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: packages
          path: packages
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 26
          package-manager-cache: false
      - name: Publish the addons, and then the package that depends on them
        run: |
          version=${GITHUB_REF_NAME#v}
          for addon in packages/seafoam-{linux,darwin,win32}-*.tgz; do
            npm publish --access public "./$addon"
          done
          main=packages/seafoam-renamed-$version.tgz
          [[ -e $main ]] || main=packages/seafoam-$version.tgz
          npm publish --access public "./$main"

  crates:
    needs: [test, check, try, attest]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    environment: release
    permissions:
      contents: read
      id-token: write
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/rust
      # A workspace with the published names, the notices and the bills of materials.
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: crates
          path: ${{ runner.temp }}/crates
      - uses: rust-lang/crates-io-auth-action@c6f97d42243bad5fab37ca0427f495c86d5b1a18 # v1.0.5
        id: registry
      - name: Publish `seafoam` and the crates that it consists of
        run: cargo publish --locked --workspace
        working-directory: ${{ runner.temp }}/crates
        env:
          CARGO_REGISTRY_TOKEN: ${{ steps.registry.outputs.token }}

  # Independent of the registries, two of which reject this workflow for the first version.
  github:
    needs: [test, check, try, attest]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: release
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: packages
          path: packages
      - name: Offer all packages on the page of the release
        run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --verify-tag --generate-notes packages/*
        env:
          GH_TOKEN: ${{ github.token }}
