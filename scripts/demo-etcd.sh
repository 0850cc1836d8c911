#!/usr/bin/env bash
# Provides the etcd of the demo: 3.5 in .tools, or the system's etcd if that release cannot be fetched.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

if problem=$(scripts/install-etcd.sh 3.5 2>&1); then exit 0; fi
echo "etcd 3.5 could not be fetched, so the demo uses the system's etcd." >&2
grep -m 1 'is not installed' <<<"$problem" >&2 || true
command -v etcd >/dev/null || scripts/install-dependencies.sh --build etcd-server
