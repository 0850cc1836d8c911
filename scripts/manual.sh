#!/usr/bin/env bash
# Checks that the outputs in the README and the guides are what their commands print on real servers.
#
#   scripts/manual.sh [--write] [PAGE]…
#
# --write replaces the outputs that are out of date. ETCD_PLAYBOOK is the path of a command that is already built.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

if [ -z "${ETCD_PLAYBOOK:-}" ]; then
    scripts/build.sh --product etcd-playbook >&2
    ETCD_PLAYBOOK=$(scripts/build.sh --show-bin-path)/etcd-playbook
fi
if [[ $* != *.md* || $* == *patroni.md* ]]; then scripts/install-dependencies.sh patroni python3-etcd postgresql; fi
scripts/install-dependencies.sh socat
ETCD_SANDBOX_ETCD=$(scripts/install-etcd.sh)
export ETCD_PLAYBOOK ETCD_SANDBOX_ETCD
exec python3 -B Tests/Manual/main.py "$@"
