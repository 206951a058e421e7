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
    - uses: ./.github/actions/interpreters
    - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
      with:
        go-version: "1.27"
        cache: false
    - name: Select Java, Maven, GCC and CMake, whose defaults on the runner are older
      shell: bash
      run: |
        programs=$RUNNER_TEMP/programs
        mkdir "$programs"
        sudo add-apt-repository --yes ppa:ubuntu-toolchain-r/test
        sudo apt-get install --yes --no-install-recommends g++-16
        for link in cc:gcc gcc:gcc c++:g++ g++:g++; do
          ln -s "/usr/bin/${link#*:}-16" "$programs/${link%:*}"
        done
        "$CONDA/bin/conda" create --yes --quiet --prefix "$RUNNER_TEMP/cmake" --override-channels --channel conda-forge cmake=4.4
        mvn --quiet --batch-mode --strict-checksums dependency:unpack -DoutputDirectory="$RUNNER_TEMP" -DmarkersDirectory="$RUNNER_TEMP" \
          -Dartifact=org.apache.maven:apache-maven:3.10.3:tar.gz:bin
        ln -s "$RUNNER_TEMP"/cmake/bin/{cmake,ctest} "$RUNNER_TEMP"/apache-maven-*/bin/mvn "$programs"
        printf '%s\n' "$programs" "$JAVA_HOME_25_X64/bin" >>"$GITHUB_PATH"
        echo "JAVA_HOME=$JAVA_HOME_25_X64" >>"$GITHUB_ENV"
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
