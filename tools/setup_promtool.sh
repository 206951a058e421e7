#!/usr/bin/env bash
# Unpacks Debian's promtool into .tools/promtool, for the test of the alerts. Installing the package could start a server.
set -euo pipefail

target=$(dirname "${BASH_SOURCE[0]}")/../.tools/promtool
if command -v promtool >/dev/null || [[ -x $target/usr/bin/promtool ]]; then
  exit 0
fi
if ! command -v apt-get >/dev/null; then
  echo "setup: install promtool, or the test of the alerts is skipped" >&2
  exit 0
fi
mkdir -p "$target"
cd "$target"
if [[ $EUID -eq 0 ]]; then
  apt-get update -qq
fi
# Up to Debian 12, it is part of the server's package.
apt-get download -qq promtool 2>/dev/null || apt-get download -qq prometheus
dpkg-deb --extract ./*.deb .
rm ./*.deb
