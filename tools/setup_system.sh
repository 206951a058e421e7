#!/usr/bin/env bash
# usage: setup_system.sh [--needed-only]
# Checks for the programs without which nothing works. Then installs Debian packages that some checks use, if they are
# missing, on Debian as root. Without them those checks are skipped and say so.
set -euo pipefail

needed=(cargo cc python3 node npm git)
# program:package. Debian's CMake and Maven are too old: install CMake 4.4 and Maven 3.10 yourself.
wanted=(valgrind:valgrind clang-22:clang-22 g++:g++ pkg-config:pkg-config abidw:abigail-tools chromium:chromium)
wanted+=(ip:iproute2 nft:nftables pgbouncer:pgbouncer redis-server:redis-server openssl:openssl)
wanted+=(systemd-tmpfiles:systemd-standalone-tmpfiles)
# Only the release check, the explorations and `make packages` use these.
if [[ -n ${SLOW_TESTS:-} ]]; then
  wanted+=(nginx:nginx-light haproxy:haproxy qemu-aarch64:qemu-user buildah:buildah bwrap:bubblewrap)
  wanted+=(x86_64-w64-mingw32-gcc:gcc-mingw-w64-x86-64 wine:wine wineserver:wine64 gpg:gnupg)
fi

absent=()
for program in "${needed[@]}"; do
  command -v "$program" >/dev/null || absent+=("$program")
done
if [[ ${#absent[@]} -gt 0 ]]; then
  echo "setup: not installed: ${absent[*]}" >&2
  echo "setup: needed are Rust (https://rustup.rs), a C compiler, Python, Node with npm, and git" >&2
  exit 1
fi
if ! "${PYTHON:-python3}" -c "import sys; sys.exit(sys.version_info < (3, 15))"; then
  echo "setup: found $("${PYTHON:-python3}" --version), but 3.15 or later is needed" >&2
  exit 1
fi
"${PYTHON:-python3}" "$(dirname "${BASH_SOURCE[0]}")/rust_version.py"
if ! node --eval 'process.exit(Number(parseInt(process.versions.node) < 26))'; then
  echo "setup: found Node $(node --version), but 26 or later is needed" >&2
  exit 1
fi
if [[ ${1:-} == --needed-only ]]; then
  exit 0
fi

bash "$(dirname "${BASH_SOURCE[0]}")/setup_jdk.sh"

missing=()
for pair in "${wanted[@]}"; do
  command -v "${pair%%:*}" >/dev/null || missing+=("${pair##*:}")
done
# A library for an example of event loops.
pkg-config --exists libuv 2>/dev/null || missing+=(libuv1-dev)
# A database for the tests of the arbiter, and its library for an example of fencing.
compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null || missing+=(postgresql)
pkg-config --exists libpq 2>/dev/null || missing+=(libpq-dev)
if [[ ${#missing[@]} -eq 0 ]]; then
  exit 0
fi

if [[ $EUID -ne 0 ]] || ! command -v apt-get >/dev/null; then
  echo "setup: not installed: ${missing[*]}; the checks that use them will be skipped"
  exit 0
fi

echo "setup: installing system packages: ${missing[*]}"
# The example starts a database of its own: Debian's package shall not start one beside it.
if [[ " ${missing[*]} " == *" postgresql "* && ! -e /etc/postgresql-common/createcluster.conf ]]; then
  echo "setup: no database is created with that package (/etc/postgresql-common/createcluster.conf)"
  mkdir -p /etc/postgresql-common
  echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.conf
fi
export DEBIAN_FRONTEND=noninteractive
if ! { apt-get update -qq && apt-get install -y -qq --no-install-recommends "${missing[@]}"; } >/dev/null; then
  echo "setup: could not install ${missing[*]}; the checks that use them will be skipped" >&2
fi
