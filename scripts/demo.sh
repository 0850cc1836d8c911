#!/usr/bin/env bash
# Plans and runs demo.yaml on a temporary cluster of three etcd processes on loopback. The cluster ends with the demo.
# The playbook, its snapshot, its journal and an HTML report stay in a folder.
#
#   scripts/demo.sh [FOLDER]    by default .build/demo
#
# ETCD_PLAYBOOK names the command, if that is not the one of scripts/build.sh.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

folder=${1:-.build/demo}
command=$(realpath -e "${ETCD_PLAYBOOK:-$(scripts/build.sh --show-bin-path)/etcd-playbook}")
etcd=$(scripts/setup/install-etcd.sh)

mkdir -p "$folder"
rm -f "$folder/before.db" "$folder/report.html"
cp scripts/demo.yaml "$folder"
(
    cd "$folder"
    # The settings for your real clusters must not reach the demo.
    unset "${!ETCDCTL_@}" "${!ETCD_PLAYBOOK_@}"
    export XDG_CONFIG_HOME=$PWD/config XDG_STATE_HOME=$PWD/state SHOP_PASSWORD=$SRANDOM$SRANDOM
    echo "Starting three members of etcd $("$etcd" --version | sed -n 's/^etcd Version: //p')."
    echo "Plans warn about the known bugs of your etcd version. Here they do no harm: the demo's data is temporary."
    # shellcheck disable=SC2016
    "$command" sandbox --etcd "$etcd" --members 3 --fill 20MiB -- bash -ec '
        show() { printf "\n$ etcd-playbook %s\n" "$*"; "$0" "$@"; }
        show plan demo.yaml
        show run demo.yaml --yes --report html=report.html' "$command"
)
cat <<END

The temporary cluster is gone. The playbook and the report of its run are here:
  $folder/demo.yaml
  $folder/report.html

To write your own playbook, follow docs/tutorial/getting-started.md. To use the
binary and the etcd of this demo for that, run this in each terminal:
  export PATH=$(printf '%q:%q' "${command%/*}" "${etcd%/*}"):\$PATH
END
