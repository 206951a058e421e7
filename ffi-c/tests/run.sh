#!/usr/bin/env bash
# usage: run.sh FOLDER PROGRAM...
# Runs each program with a time limit, four of them at once or SIDE_BY_SIDE, and adds up what they report; last line:
# `N passed, N failed, N skipped`. RUNNER precedes each program, for memory checkers. CHECKS is a script that runs first and
# counts its own by `count WHAT STATUS` and `skip REASON`; it finds the folder in `out`. SLOW and UNSUPPORTED name
# programs that are left out, each of which counts as one skipped test.
set -uo pipefail

out=$1
shift
passed=0
failed=0
skipped=0
# The store_dir of all nodes, which ignore the variables of seafoam.
TEST_STORE_DIR=$(mktemp -d)
export TEST_STORE_DIR

count() { # what it was, whether it went well
  if [[ $2 -eq 0 ]]; then
    passed=$((passed + 1))
  else
    failed=$((failed + 1))
    echo "FAILED $1"
  fi
}

skip() { # why
  skipped=$((skipped + 1))
  echo "SKIP: $1"
}

for program in ${SLOW:-}; do skip "slow; the program $program runs with SLOW_TESTS=1"; done
for program in ${UNSUPPORTED:-}; do skip "the program $program cannot run under this memory checker"; done

if [[ -n ${CHECKS:-} ]]; then
  # shellcheck source=/dev/null
  source "$CHECKS"
fi

# Most of their time they wait for clusters: some run side by side.
reports=$(mktemp -d)
trap 'rm -rf "$reports" "$TEST_STORE_DIR"' EXIT
run() {
  # Memcheck can take the tags of ring's AES-GCM for uninitialised, as in openssl/openssl#19719.
  [[ $1 != keys ]] || export VALGRIND_OPTS=--undef-value-errors=no
  # Word splitting of RUNNER is wanted: it is a command with arguments.
  # shellcheck disable=SC2086
  timeout --kill-after=5 "${TEST_SECONDS:-600}" ${RUNNER:-} "$out/$1" >"$reports/${1##*/}"
  echo $? >"$reports/${1##*/}.status"
}

running=0
for program in "$@"; do
  if ((running == ${SIDE_BY_SIDE:-4})); then
    wait -n
    running=$((running - 1))
  fi
  run "$program" &
  running=$((running + 1))
done
wait

for program in "${@##*/}"; do
  status=$(<"$reports/$program.status")
  if [[ $(tail -n 1 "$reports/$program") =~ ^([0-9]+)\ passed,\ ([0-9]+)\ failed$ ]]; then
    passed=$((passed + BASH_REMATCH[1]))
    failed=$((failed + BASH_REMATCH[2]))
    # A memory checker speaks by its exit status alone.
    [[ $status -eq 0 || ${BASH_REMATCH[2]} -gt 0 ]] || count "$program: exit status $status" 1
  else
    count "$program: no report, exit status $status" 1
  fi
done

echo "$passed passed, $failed failed, $skipped skipped"
[[ $failed -eq 0 ]]
