#!/usr/bin/env bash
# Installs the Debian package on five test hosts with systemd, and runs the trials of Tests/Hosts there. Needs root.
#
#   scripts/test-hosts.sh [TRIAL]…    by default all trials
#
# The package has the command of the tests' build, or the one in ETCD_PLAYBOOK. The trial with Kubernetes needs
# KUBERNETES, a directory with kubeadm, kubectl and kube-apiserver of 1.31 or later.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

[ "$(id -u)" = 0 ] || { echo "test-hosts: the test hosts need root; run sudo make test-hosts" >&2; exit 1; }
scripts/install-dependencies.sh debootstrap iproute2 binutils
if [ -z "${ETCD_PLAYBOOK:-}" ]; then
    scripts/build.sh --product etcd-playbook
    ETCD_PLAYBOOK=$(scripts/build.sh --show-bin-path)/etcd-playbook
fi

export LAB=$PWD/.tools/hosts FILES
FILES=$(mktemp -d)
trap 'Tests/Hosts/lab.sh down; rm -rf "$FILES"' EXIT
chmod 755 "$FILES"
scripts/package.sh --debian "$ETCD_PLAYBOOK" "$FILES" >/dev/null
cp "${ETCD_SANDBOX_ETCD_35:-.tools/etcd-3.5/etcd}" "$FILES/etcd-3.5"
if [ -n "${KUBERNETES:-}" ]; then install -D -t "$FILES/kubernetes" "$KUBERNETES"/{kubeadm,kubectl,kube-apiserver}; fi
# Only the optimised command has Swift's runtime linked in.
mkdir "$FILES/lib"
ldd "$ETCD_PLAYBOOK" | awk '$3 ~ /\/swift\// { print $3 }' | xargs -r cp -t "$FILES/lib"

Tests/Hosts/lab.sh down
Tests/Hosts/lab.sh up
python3 -B Tests/Hosts/main.py "$@"
