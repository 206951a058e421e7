#!/bin/sh
# A RUSTC_WRAPPER that compiles test programs, the simulator's command, and the crates named in
# UNOPTIMISED_CRATES, without optimisation. Cargo's profiles cannot express the first two, because they
# apply to whole packages, and its environment variables cannot express the last.
#
# A release build of BARELY_OPTIMISED_CRATE only inlines and keeps variables in registers. That takes
# half the time of opt-level 1, and is fast enough for tests with leases of a second.
previous=
crate=
for argument; do
  case $previous,$argument in
    *,--test) exec "$@" -Copt-level=0 ;;
    --crate-type,bin) [ "$crate" != seafoam_sim ] || exec "$@" -Copt-level=0 ;;
    --out-dir,*/release/deps)
      if [ "$crate" = "${BARELY_OPTIMISED_CRATE-}" ]; then
        exec "$@" -Copt-level=0 \
          '-Cpasses=function(sroa,simplifycfg),cgscc(inline,function(sroa,early-cse,simplifycfg)),globaldce'
      fi
      ;;
    --crate-name,*)
      crate=$argument
      case " ${UNOPTIMISED_CRATES-} " in
        *" $argument "*) exec "$@" -Copt-level=0 ;;
      esac
      ;;
  esac
  previous=$argument
done
exec "$@"
