#!/usr/bin/env bash
# Installs a JDK for the Java binding if the machine has none that is new enough: the system's package, as root, or else
# that of conda-forge into .tools/jdk. Without one, the checks of Java are skipped and say so.
# With a version as its argument, it installs exactly that one, into .tools/jdk-VERSION.
set -euo pipefail

top=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
version=${1:-}
has_jdk() { python3 "$top/tools/jdk.py" ${version:+"$version" "$version"} >/dev/null 2>&1; }

if ! has_jdk && [[ $EUID -eq 0 ]] && command -v apt-get >/dev/null; then
  package=openjdk-${version:-25}-jdk-headless
  if apt-get update -qq >/dev/null && apt-cache show "$package" >/dev/null 2>&1; then
    echo "setup: installing $package"
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$package" >/dev/null || true
  fi
fi
if ! has_jdk && command -v micromamba >/dev/null; then
  prefix=.tools/jdk${version:+-$version}
  echo "setup: a JDK into $prefix"
  micromamba create --quiet --yes --channel conda-forge --prefix "$top/$prefix" "openjdk=${version:-25}" >/dev/null || true
fi
has_jdk || echo "setup: no JDK ${version:-22 or later} could be installed; the checks that need it cannot run"
