# For run.sh of the tests in C: the headers compile with strict warnings.
# shellcheck shell=bash disable=SC2154

compiles() { # compiler, header
  {
    [[ $2 != seafoam.hpp ]] || cat foreign_macros.hpp
    printf '#include "%s"\n#include "%s"\nint main() {}\n' "$2" "$2"
  } |
    "$1" -x c++ -std=c++23 -Wall -Wextra -Werror -pedantic -Wshadow -Wconversion -Wold-style-cast \
      -Wnon-virtual-dtor -fsyntax-only -I../../include - && echo "well: $*"
}

compilations() {
  local part
  echo "${CXX:-c++} seafoam.hpp"
  [[ ${SLOW_TESTS:-} == 1 ]] || return 0
  ! command -v clang++-22 >/dev/null || echo "clang++-22 seafoam.hpp"
  # Each part can be included alone.
  for part in ../../include/seafoam/*.hpp; do echo "${CXX:-c++} seafoam/${part##*/}"; done
}

if [[ ${SLOW_TESTS:-} != 1 ]]; then
  skip "slow; each header compiles alone and with clang with SLOW_TESTS=1"
else
  command -v clang++-22 >/dev/null || skip "clang++-22 is not installed"
fi

export -f compiles
verdicts=$(compilations | xargs -P "$(nproc)" -L 1 bash -c 'compiles "$@"' _)
while read -r case; do
  grep -qxF "well: $case" <<<"$verdicts"
  count "headers: $case" $?
done < <(compilations)
