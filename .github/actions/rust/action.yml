name: Install Rust
description: Installs the pinned compiler, and selects it for the following steps.

runs:
  using: composite
  steps:
    - shell: bash
      env:
        # Pinned here and not in a rust-toolchain.toml, with which rustup would download this
        # version for everyone who installs seafoam from source.
        VERSION: "1.100.1"
      run: |
        rustup toolchain install --no-self-update --profile minimal --component clippy,rustfmt "$VERSION"
        echo "RUSTUP_TOOLCHAIN=$VERSION" >>"$GITHUB_ENV"
