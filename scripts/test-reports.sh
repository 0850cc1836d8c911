#!/usr/bin/env bash
# Rebuilds thirty public reports about etcd on the test hosts, and counts how often `diagnose` names the cause.
# Needs root, and about 25 minutes.
#
#   scripts/test-reports.sh [--keep FOLDER] [writing | counting | calm | TRIAL]…    by default all trials
#
#   ETCD_PLAYBOOK           the command; by default that of the tests' build
#   ETCD_SANDBOX_ETCD_36    etcd 3.6; without it, its trials use 3.5
#   KUBE_APISERVER          Kubernetes' API server; without it, the calm trial is left out
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

[ "$(id -u)" = 0 ] || { echo "test-reports: the test hosts need root" >&2; exit 1; }
scripts/install-dependencies.sh debootstrap iproute2 binutils nftables
if [ -z "${ETCD_PLAYBOOK:-}" ]; then
    scripts/build.sh --product etcd-playbook
    ETCD_PLAYBOOK=$(scripts/build.sh --show-bin-path)/etcd-playbook
fi

export LAB=$PWD/.tools/hosts FILES
FILES=$(mktemp -d)
trap 'Tests/Hosts/lab.sh down; rm -rf "$FILES"' EXIT
chmod 755 "$FILES"
cp "$ETCD_PLAYBOOK" "$FILES/etcd-playbook"
cp Tests/Diagnosis/report_clients.py "$FILES"
cp "${ETCD_SANDBOX_ETCD_35:-.tools/etcd-3.5/etcd}" "$FILES/etcd-3.5"
cp "${ETCD_SANDBOX_ETCD_36:-$FILES/etcd-3.5}" "$FILES/etcd-3.6"
if [ -n "${KUBE_APISERVER:-}" ]; then cp "$KUBE_APISERVER" "$FILES/kube-apiserver"; fi
# Only the optimised command has Swift's runtime linked in.
mkdir "$FILES/lib"
ldd "$ETCD_PLAYBOOK" | awk '$3 ~ /\/swift\// { print $3 }' | xargs -r cp -t "$FILES/lib"

Tests/Hosts/lab.sh down
Tests/Hosts/lab.sh up
PYTHONPATH=Tests/Hosts python3 -B Tests/Diagnosis/reports.py "$@"
