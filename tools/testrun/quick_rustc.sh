#!/bin/sh
# A RUSTC_WRAPPER that compiles test programs, and the crates named in UNOPTIMISED_CRATES, without
# optimisation. Cargo's profiles cannot express the first, because they apply to whole packages, and
# its environment variables cannot express the second.
previous=
for argument; do
  case $previous,$argument in
    *,--test) exec "$@" -Copt-level=0 ;;
    --crate-name,*)
      case " ${UNOPTIMISED_CRATES-} " in
        *" $argument "*) exec "$@" -Copt-level=0 ;;
      esac
      ;;
  esac
  previous=$argument
done
exec "$@"
