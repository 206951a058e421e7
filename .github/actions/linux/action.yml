name: Prepare Ubuntu
description: Installs what the checks and the packages need on a hosted Ubuntu runner.

inputs:
  slow:
    description: Set to `true` to install what the release check, the explorations and `make packages` also need.
    default: "false"

outputs:
  debian-mirror:
    description: The value for DEBIAN_MIRROR, if `slow` is set.
    value: ${{ steps.debian.outputs.mirror }}

runs:
  using: composite
  steps:
    - uses: ./.github/actions/rust
    - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
      with:
        go-version: "1.26"
        cache: false
    - name: Install system packages
      shell: bash
      env:
        SLOW_TESTS: ${{ inputs.slow == 'true' && '1' || '' }}
      run: sudo env "PATH=$PATH" "SLOW_TESTS=$SLOW_TESTS" bash tools/setup_system.sh
    # The runner's image has Miniconda, but the tests of containers call micromamba.
    - name: Install micromamba
      if: inputs.slow == 'true'
      shell: bash
      run: |
        "$CONDA/bin/conda" create --yes --quiet --prefix "$RUNNER_TEMP/micromamba" --override-channels --channel conda-forge micromamba
        sudo ln -s "$RUNNER_TEMP/micromamba/bin/micromamba" /usr/local/bin/micromamba
    - name: Allow user namespaces, and let root use the checkout
      shell: bash
      run: |
        sudo sysctl --write kernel.apparmor_restrict_unprivileged_userns=0
        sudo git config --system --add safe.directory '*'
    # The trials for arm64 and musl unpack Debian's packages. Ubuntu has neither Debian's current
    # keys nor a mirror, so both come from Debian's image.
    - name: Get Debian's keyring and mirror
      id: debian
      if: inputs.slow == 'true'
      shell: bash
      run: |
        keyring=/usr/share/keyrings/debian-archive-keyring.gpg
        docker run --rm debian:trixie cat "$keyring" | sudo tee "$keyring" >/dev/null
        mirror=$(docker run --rm debian:trixie sed -n '/^URIs: /{s///p;q}' /etc/apt/sources.list.d/debian.sources)
        echo "mirror=${mirror:?the image names no mirror}" >>"$GITHUB_OUTPUT"
