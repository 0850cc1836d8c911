#!/usr/bin/env bash
# Installs Helm from conda-forge into .tools/helm, if micromamba is installed. Does nothing if it is there.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

if [ ! -x .tools/helm/bin/helm ] && command -v micromamba >/dev/null; then
    echo "Installing Helm into .tools/helm"
    micromamba create --quiet --yes --prefix "$PWD/.tools/helm" --channel conda-forge --no-deps \
        'kubernetes-helm>=4' </dev/null
fi
