#!/usr/bin/env bash
# Runs what `make test-all` adds to `make test`, the most valuable part first. A part that fails does not stop the others.
#
#   scripts/test-all.sh [--within MINUTES] [--without PART]…
#
# With --within, a part is left out unless its usual time still fits. ETCD_PLAYBOOK_TEST_OTHERS has the paths of further
# etcd programs, such as 3.6 and 3.7, with spaces between them.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

limit='' without=' '
while [ "$#" -gt 0 ]; do
    case "$1" in
        --within) limit=$(($2 * 60)) ;;
        --without) without+="$2 " ;;
        *) echo "unknown argument $1" >&2; exit 2 ;;
    esac
    shift 2
done

summary=() status=0

# part NAME MINUTES COMMAND…: MINUTES is its usual time on two processors.
part() {
    local name=$1 minutes=$2 start=$SECONDS verdict=passed
    shift 2
    if [[ $without == *" $name "* ]]; then
        summary+=("Left out: $name")
    elif [ -n "$limit" ] && ((SECONDS + minutes * 60 > limit)); then
        summary+=("Left out: $name, because it takes about $minutes minutes")
    else
        echo "== $name"
        "$@" || { verdict=FAILED; status=1; }
        summary+=("Part $name $verdict after $((SECONDS - start)) s")
    fi
}

long_lane() { scripts/install-stores.sh && scripts/test.sh long; }
servers_on() { ETCD_PLAYBOOK_TEST_ETCD=$1 scripts/test.sh servers; }
examples() { ETCD_SANDBOX_ETCD=${ETCD_SANDBOX_ETCD_35:-$PWD/.tools/etcd-3.5/etcd} scripts/outside-package.sh; }
diagnosis() {
    ETCD_SANDBOX_ETCD=${ETCD_SANDBOX_ETCD_35:-$PWD/.tools/etcd-3.5/etcd} python3 -B Tests/Diagnosis/main.py
}

part api 4 scripts/check-api.sh
part releases 7 scripts/test-releases.sh
part long 19 long_lane
# The system's etcd is 3.4 on Debian 12. Only this part has upgrades from 3.4 to 3.5, and mirrors between them.
part system-etcd 12 servers_on "$(command -v etcd || echo /usr/bin/etcd)"
part examples 5 examples
part diagnosis 16 diagnosis
for etcd in ${ETCD_PLAYBOOK_TEST_OTHERS:-}; do part "$etcd" 12 servers_on "$etcd"; done
if [ -z "${ETCD_PLAYBOOK_TEST_OTHERS:-}" ]; then
    summary+=("Left out: other releases of etcd, because ETCD_PLAYBOOK_TEST_OTHERS names none")
fi

printf '%s\n' '' "${summary[@]}"
exit "$status"
