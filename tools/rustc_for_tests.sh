#!/bin/sh
# The compiler of `make test`, for RUSTC_WORKSPACE_WRAPPER.
# It is clippy, because a separate run would check each crate again. Test programs take longer to
# optimise than to run, and a profile cannot give them another level than the library of their package.
case " $* " in
  *" --test "*) exec clippy-driver "$@" -C opt-level=0 ;;
  *) exec clippy-driver "$@" ;;
esac
