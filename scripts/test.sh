#!/usr/bin/env bash
# Builds and runs the tests.
#
#   scripts/test.sh [unit] [servers] [long] [--list] [--filter REGEX] [--skip REGEX] [--repetitions COUNT]
#
# Without a lane it runs all three. Servers are etcd 3.5 (scripts/install-etcd.sh), or the etcd at the path in
# ETCD_PLAYBOOK_TEST_ETCD, with etcdctl next to it. If that is 3.4, tests that need a newer release too still get 3.5.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

scripts/build.sh --tests >&2
programs=("$(scripts/build.sh --show-bin-path)"/*PackageTests.xctest)

etcd=${ETCD_SANDBOX_ETCD_35:-$PWD/.tools/etcd-3.5/etcd}
if [ -n "${ETCD_PLAYBOOK_TEST_ETCD:-}" ]; then
    etcd=$(realpath -e "$ETCD_PLAYBOOK_TEST_ETCD")
    version=$("$etcd" --version | sed -n 1p)
    echo "$version" >&2
    case "$version" in *' 3.4.'*) ;; *) export ETCD_SANDBOX_ETCD_35=$etcd ;; esac
fi
export ETCD_SANDBOX_ETCD=$etcd
# For the documented commands that call etcd or etcdctl.
PATH=$(dirname "$etcd"):$PATH

exec python3 scripts/test-lanes.py "${programs[0]}" "$@"
