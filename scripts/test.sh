#!/usr/bin/env bash
# Builds and runs the tests.
#
#   scripts/test.sh [unit] [smoke] [servers] [long] [--list] [--filter REGEX] [--skip REGEX] [--repetitions COUNT]
#
# Without a lane it runs all tests. Servers are the etcd of scripts/setup/install-etcd.sh, unless ETCD_PLAYBOOK_TEST_ETCD has a
# version such as 3.7, or the path of an etcd with etcdctl next to it. If that is 3.4, tests that need a newer release
# too still get 3.5.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

choose_etcd() {
    local etcd version usual
    case "${ETCD_PLAYBOOK_TEST_ETCD:-}" in
        '') etcd=$(scripts/setup/install-etcd.sh) ;;
        */* | etcd) etcd=$(realpath -e "$ETCD_PLAYBOOK_TEST_ETCD") ;;
        *) etcd=$(scripts/setup/download-etcd.sh "$ETCD_PLAYBOOK_TEST_ETCD") ;;
    esac
    # Without it, etcd 3.4 does not even print its version there.
    if [ "$(uname -m)" = aarch64 ]; then export ETCD_UNSUPPORTED_ARCH=arm64; fi
    version=$("$etcd" --version | sed -n 's/^etcd Version: //p')
    echo "The servers are etcd $version." >&2
    usual=$etcd
    if [[ $version != 3.5.* && -n ${ETCD_PLAYBOOK_TEST_ETCD:-} ]]; then usual=$(scripts/setup/install-etcd.sh); fi
    if [[ $version == 3.4.* ]]; then ETCD_SANDBOX_ETCD_35=$usual; else ETCD_SANDBOX_ETCD_35=$etcd; fi
    export ETCD_SANDBOX_ETCD=$etcd ETCD_SANDBOX_ETCD_35 ETCD_PLAYBOOK_TEST_ETCDCTL_35=${usual%/*}/etcdctl
    # For the documented commands that call etcd or etcdctl.
    PATH=$(dirname "$etcd"):$PATH
}

# The unit lane alone needs no etcd, and must install nothing.
if [[ ${1:-} != unit || " $* " =~ \ (smoke|servers|long)\  ]]; then choose_etcd; fi
# A login allows 1,024 open files at first, and one process of tests runs many clusters and proxies.
if [ "$(ulimit -Sn)" -lt 8192 ]; then ulimit -Sn 8192 2>/dev/null || ulimit -Sn hard; fi

# If each filter begins with the name of a test target, only those targets are built.
targets=() previous=''
for argument in "$@"; do
    if [ "$previous" = --filter ]; then
        name=${argument%%[./]*}
        if [[ $argument != *'|'* && $name =~ ^[A-Za-z0-9]+Tests$ ]] && compgen -G "Tests/*/$name/" >/dev/null; then
            targets+=("$name")
        else
            targets=()
            break
        fi
    fi
    previous=$argument
done
if [ "${#targets[@]}" -gt 0 ]; then export ETCD_PLAYBOOK_TEST_TARGETS=${ETCD_PLAYBOOK_TEST_TARGETS:-$(IFS=,; echo "${targets[*]}")}; fi

scripts/build.sh --tests >&2
programs=("$(scripts/build.sh --show-bin-path)"/*PackageTests.xctest)
exec python3 scripts/test/test-lanes.py "${programs[0]}" "$@"
