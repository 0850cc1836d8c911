#!/usr/bin/env bash
# Runs the playbooks and documented commands of each earlier release with that release and with today's command, and
# compares the results. Tests/Releases/README.md explains it; --help lists the arguments.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

[ -n "${ETCD_SANDBOX_ETCD_35:-}" ] || [ -x .tools/etcd-3.5/etcd ] || scripts/install-etcd.sh
# Released commands next to the project need no build.
if [ -d ../shared/released ]; then export ETCD_PLAYBOOK_RELEASES=${ETCD_PLAYBOOK_RELEASES:-$PWD/../shared/released}; fi
python3 -B -m unittest discover --quiet --start-directory Tests/Releases
exec python3 -B Tests/Releases/main.py "$@"
