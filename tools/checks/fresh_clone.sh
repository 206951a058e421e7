#!/usr/bin/env bash
# Runs `make wheels` as a user does: in a fresh clone, without the developers' tools. Then installs and uses what it built.
# Changes that are not committed yet are part of the clone, new files are not. Last line: `N passed, N failed`.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1

top=$PWD
clone=$top/build/fresh-clone
passed=0
failed=0

count() { # what it was, whether it went well
  if [[ $2 -eq 0 ]]; then
    passed=$((passed + 1))
  else
    failed=$((failed + 1))
    echo "FAILED $1"
  fi
}

export CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-$top/target}/fresh-clone
# How fast the code is does not matter here, and this compiles in a fraction of the time.
export CARGO_PROFILE_DIST_LTO=off CARGO_PROFILE_DIST_OPT_LEVEL=0 CARGO_PROFILE_DIST_CODEGEN_UNITS=16

rm -rf "$clone"
commit=$(git stash create)
git clone --quiet --shared --no-checkout . "$clone" && git -C "$clone" checkout --quiet "${commit:-HEAD}"
count "git clone" $?

# The search path of a user has nothing of this tree.
path=$(tr ':' '\n' <<<"$PATH" | grep -vF "$top/" | paste -sd ':')
# The exception: two cargo plugins, which take minutes to compile if this tree has not done so.
path+=:$top/.tools/cargo/bin
(cd "$clone" && env -u VIRTUAL_ENV PATH="$path" make wheels)
count "make wheels" $?
[[ ! -e $clone/.venv && ! -e $clone/node/node_modules ]]
count "make wheels installs no developers' tools" $?

SLOW_TESTS=1 SEAFOAM_WHEEL=$(echo "$clone"/dist/*.whl) pytest -q py/tests/test_wheel.py
count "the wheel" $?
SLOW_TESTS=1 PACKAGES_DIR=$clone/dist node --test --test-reporter=dot node/test/package.test.mjs
count "the packages for Node" $?

# As a user builds them, but with the tools that `make wheels` installed, and what it compiled of other projects.
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
(
  export PATH=$clone/.tools/packaging/bin:$PATH CARGO_TARGET_DIR=$CARGO_TARGET_DIR/packages
  # With the flags of that build, cargo finds the dependencies compiled.
  flags=$(grep -ho 'build.rustflags=.*]' "$clone"/build/packages/*/lib/made-from.json | sed 's/\\"/"/g')
  export MATURIN_PEP517_ARGS="--zig --compatibility manylinux2014 --profile dist --config '$flags'"
  pip --quiet --disable-pip-version-check install --no-deps --no-build-isolation --target "$scratch" \
    "$clone"/dist/*.tar.gz && cd "$scratch" && PYTHONPATH=$scratch python -m seafoam
)
count "the sources for Python" $?

echo "$passed passed, $failed failed"
[[ $failed -eq 0 ]]
