#!/usr/bin/env bash
# Installs the Debian package on test hosts with systemd, and runs the trials of Tests/Suites/Hosts there. Needs root.
#
#   scripts/test/test-hosts.sh [TRIAL]…            on five hosts with etcd.service; by default all trials
#   scripts/test/test-hosts.sh kubeadm [TRIAL]…    on three control plane nodes with real kubelets
#   scripts/test/test-hosts.sh pods [TRIAL]…       a StatefulSet and the Helm chart on those nodes
#   scripts/test/test-hosts.sh reports [--keep FOLDER] [writing | counting | calm | TRIAL]…
#       rebuilds thirty public reports, and counts how often `diagnose` names the cause. Some use etcd 3.6, which is
#       downloaded unless ETCD_SANDBOX_ETCD_36 has its path. The calm trial needs KUBE_APISERVER.
#
# The package has the command of the tests' build, or the one in ETCD_PLAYBOOK. The trials of the chart use the image of
# `make image`, or the archive in ETCD_PLAYBOOK_IMAGE.
#
# Without root or micromamba, the kubeadm trials are left out, with exit code 77. They use etcd 3.5, or the program in
# ETCD_PLAYBOOK_TEST_ETCD. HOST_SCRIPT names a file to use instead of the built-in copy of hosts/kubeadm.sh.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

export LAB=$PWD/.tools/hosts LAB_SCRIPT=$PWD/Tests/Suites/Hosts/lab.sh FILES
trials=Hosts/main etcd=${ETCD_SANDBOX_ETCD_35:-.tools/etcd-3.5/etcd}
if [[ ${1:-} =~ ^(kubeadm|pods)$ ]]; then
    trials=Hosts/$1
    shift
    leave_out() { echo "test-hosts: the kubeadm trials were left out, because they need $1" >&2 && exit 77; }
    [ "$(id -u)" = 0 ] || leave_out root
    command -v micromamba >/dev/null || leave_out "micromamba to install Kubernetes"
    LAB=$PWD/.tools/kubeadm LAB_SCRIPT=$PWD/Tests/Suites/Hosts/kubeadm-lab.sh
fi
[ "$(id -u)" = 0 ] || { echo "test-hosts: the test hosts need root; run sudo make test-hosts" >&2; exit 1; }
scripts/setup/install-dependencies.sh --servers debootstrap iproute2 binutils nftables
if [ -z "${ETCD_PLAYBOOK:-}" ]; then
    scripts/build.sh --product etcd-playbook
    ETCD_PLAYBOOK=$(scripts/build.sh --show-bin-path)/etcd-playbook
fi

FILES=$(mktemp -d)
trap '"$LAB_SCRIPT" down; rm -rf "$FILES"' EXIT
chmod 755 "$FILES"
scripts/package/package.sh --debian "$ETCD_PLAYBOOK" "$FILES" >/dev/null
if [ "$trials" != Hosts/main ]; then
    cp "${ETCD_PLAYBOOK_TEST_ETCD:-$etcd}" "$FILES/etcd"
    if [ -n "${HOST_SCRIPT:-}" ]; then cp "$HOST_SCRIPT" "$FILES/host-script"; fi
else
    cp "$etcd" "$FILES/etcd-3.5"
fi
if [[ $trials == Hosts/pods && ( $# == 0 || " $*" == *" ch"* ) ]]; then
    scripts/setup/install-helm.sh
    scripts/setup/install-stores.sh
    [ -n "${ETCD_PLAYBOOK_IMAGE:-}" ] || make image
    cp "${ETCD_PLAYBOOK_IMAGE:-.build/packages/etcd-playbook-$(scripts/package/version.sh)-image.tar}" "$FILES/image.tar"
    cp -rL packaging examples .tools/helm/bin/helm .tools/stores/bin/minio "$(command -v age-keygen)" "$FILES"
    mkdir "$FILES/released-chart"
    git archive "$(awk '!/^#/ { commit = $2 } END { print commit }' Tests/Suites/Releases/releases.txt):packaging/chart" |
        tar -xC "$FILES/released-chart"
fi
if [ "${1:-}" = reports ]; then
    shift
    trials=Diagnosis/reports
    cp "$ETCD_PLAYBOOK" "$FILES/etcd-playbook"
    cp Tests/Suites/Diagnosis/report_clients.py "$FILES"
    if ! newer=${ETCD_SANDBOX_ETCD_36:-$(scripts/setup/download-etcd.sh 3.6)}; then
        echo "test-hosts: the trials of etcd 3.6 use 3.5 instead" >&2
        newer=$etcd
    fi
    cp "$newer" "$FILES/etcd-3.6"
    if [ -n "${KUBE_APISERVER:-}" ]; then cp "$KUBE_APISERVER" "$FILES/kube-apiserver"; fi
fi
# Only the optimised command has Swift's runtime linked in.
mkdir "$FILES/lib"
ldd "$ETCD_PLAYBOOK" | awk '$3 ~ /\/swift\// { print $3 }' | xargs -r cp -t "$FILES/lib"

"$LAB_SCRIPT" down
"$LAB_SCRIPT" up
PYTHONPATH=Tests/Suites/Hosts python3 -B "Tests/Suites/$trials.py" "$@"
