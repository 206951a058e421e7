#!/bin/sh
# `make install` under its older name, with the same variables: see tools/packaging/install.py.
exec "${PYTHON:-python3}" "$(dirname "$0")/../install.py" "$@"
