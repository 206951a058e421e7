#!/usr/bin/env bash
# Installs a JDK for the Java binding if the machine has none that is new enough: the system's package, as root, or else
# that of conda-forge into .tools/jdk. Without one, the checks of Java are skipped and say so.
set -euo pipefail

top=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
version=25
has_jdk() { python3 "$top/tools/jdk.py" >/dev/null 2>&1; }

if ! has_jdk && [[ $EUID -eq 0 ]] && command -v apt-get >/dev/null; then
  package=openjdk-$version-jdk-headless
  if apt-get update -qq >/dev/null && apt-cache show "$package" >/dev/null 2>&1; then
    echo "setup: installing $package"
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$package" >/dev/null || true
  fi
fi
if ! has_jdk && command -v micromamba >/dev/null; then
  echo "setup: a JDK into .tools/jdk"
  micromamba create --quiet --yes --channel conda-forge --prefix "$top/.tools/jdk" "openjdk=$version" >/dev/null || true
fi
has_jdk || echo "setup: no JDK $version could be installed; the checks that need it cannot run"
