#!/usr/bin/env bash
# Installs the servers of Kubernetes and etcd from conda-forge into .tools/kubernetes, for the tests of the arbiter.
set -euo pipefail

target=$(dirname "${BASH_SOURCE[0]}")/../.tools/kubernetes
if [[ -x $target/bin/kube-apiserver ]]; then
  exit 0
fi
installer=$(command -v micromamba || command -v conda) || {
  echo "setup: micromamba or conda is needed to install Kubernetes" >&2
  exit 1
}
"$installer" create --yes --quiet --prefix "$target" --override-channels --channel conda-forge \
  kubernetes-server=1.34 kubernetes-client=1.34 etcd
