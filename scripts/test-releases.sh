#!/usr/bin/env bash
# Runs the playbooks and documented commands of each earlier release with that release and with today's command, and
# compares the results. Tests/Releases/README.md explains it; --help lists the arguments.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

ETCD_SANDBOX_ETCD_35=$(scripts/install-etcd.sh)
export ETCD_SANDBOX_ETCD_35
python3 -B -m unittest discover --quiet --start-directory Tests/Releases
exec python3 -B Tests/Releases/main.py "$@"
