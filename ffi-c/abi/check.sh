#!/usr/bin/env bash
# usage: check.sh DIRECTORY
# Compares the binary interface of the header with that of the last release. Additions pass; changes
# and removals fail. As controls, an inserted field and a changed constant must be reported.
set -euo pipefail
out=$(realpath -m "$1")
cd "$(dirname "$0")"
commit=$(cd ../../testing/compat && python3 -c 'from releases import LAST; print(LAST.commit)')

# Builds a library of empty functions from the header on standard input.
build() {
  mkdir -p "$out/$1"
  cat >"$out/$1/seafoam.h"
  python3 stubs.py "$out/$1/seafoam.h" >"$out/$1/stubs.c"
  "${CC:-cc}" -std=c23 -g -O0 -fPIC -shared "$out/$1/stubs.c" -o "$out/$1/libstubs.so"
}

# The header lets the records of a batch grow at their ends, because readers step by their stated sizes.
compare_types() {
  abidiff --suppressions growing_records.abignore --no-added-syms "$out/released/libstubs.so" "$out/$1/libstubs.so"
}

# Prints the constants that applications compile in. The version and the defaults only describe the library.
constants() {
  sed -nE 's/^ +(SEAFOAM_\w+) = ([^,]+),?$/\1 \2/p; s/^#define (SEAFOAM_.*)/\1/p' "$out/$1/seafoam.h" |
    grep -vE '^SEAFOAM_(VERSION|DEFAULT_)' | sort
}

# Prints the released constants that are gone or have another value. No function has their types, so abidiff misses them.
lost_constants() {
  comm -23 <(constants released) <(constants "$1")
}

released=$(git show "$commit:include/seafoam.h") || {
  echo "FAILED this clone lacks the release $commit; \`git fetch --unshallow\` brings it"
  exit 1
}
# These settings are gone. An application that sets one fails to compile, or gets an error with its name.
build released < <(grep -vE '^#define SEAFOAM_(KEY|ENV)_(DEFAULTS|JOB_LEASES|ADMIN_REQUIRES_KEY) ' <<<"$released")
build current <../../include/seafoam.h
sed '0,/  uint32_t nodes;/s//  uint32_t inserted;\n  uint32_t nodes;/; s/SEAFOAM_OK = 0/SEAFOAM_OK = 99/' \
  ../../include/seafoam.h | build control

failed=0
fail() {
  failed=$((failed + 1))
  echo "FAILED $1"
}
[[ $(compare_types control) == *"uint32_t inserted"* ]] || fail "the inserted field of the control was not reported"
[[ $(lost_constants control) == *"SEAFOAM_OK 0"* ]] || fail "the changed constant of the control was not reported"
compare_types current || fail "applications that were compiled against ${commit:0:7} would break"
[[ -z $(lost_constants current) ]] || fail "constants of ${commit:0:7} have changed: $(lost_constants current)"
echo "$((4 - failed)) passed, $failed failed"
[[ $failed -eq 0 ]]
