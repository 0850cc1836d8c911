#!/bin/bash
# For etcd as a systemd unit. ETCD_UNIT selects another unit than etcd.service. steps.sh calls these three functions.
# shellcheck disable=SC2034 # steps.sh reads data, wal, owner and peers
unit=${ETCD_UNIT:-etcd.service}

# property NAME: prints a property of the unit. locate reads them all at once, because each systemctl call is slow.
property() { sed -n "s/^$1=//p" <<<"$properties"; }

# Prints the unit's environment variables as NAME=VALUE. Later lines take precedence, as in systemd.
variables() {
    local file
    property Environment | xargs -r printf '%s\n'
    property EnvironmentFiles | sed 's/ (ignore_errors=.*//' | while read -r file; do
        if [ -r "$file" ]; then sed -E "s/^\s+//; s/\s+$//; s/=[\"'](.*)[\"']$/=\1/" "$file" && echo; fi
    done
}

# setting NAME: prints the value of a setting of etcd, from its configuration file, its flags or its environment.
setting() {
    local name=${1^^} value
    if [ -n "${config:-}" ]; then
        sed -nE "s/^$1:\s*[\"']?([^\"'#]*[^\"'# ]).*/\1/p" "$config"
        return
    fi
    value=$(sed -nE "s/.* --?$1[= ]([^ ]+).*/\1/p" <<<"$flags")
    if [[ $value =~ ^\$\{?([A-Za-z0-9_]+)\}?$ ]]; then
        name=${BASH_REMATCH[1]} value=
    else
        name=ETCD_${name//-/_}
    fi
    if [ -n "$value" ]; then echo "$value"; else sed -n "s/^$name=//p" <<<"$environment" | tail -n 1; fi
}

locate() {
    local word flags='' config='' properties environment
    properties=$(systemctl show -p LoadState,Environment,EnvironmentFiles,ExecStart,User,Group "$unit")
    [ "$(property LoadState)" = loaded ] ||
        fail "this host has no systemd unit $unit; add ETCD_UNIT=NAME after sudo, or set script=kubeadm"
    environment=$(variables)
    while read -r word; do
        if [[ $word =~ ^\$([A-Za-z0-9_]+)$ ]]; then
            word=$(sed -n "s/^${BASH_REMATCH[1]}=//p" <<<"$environment" | tail -n 1)
        fi
        flags+=" $word"
    done < <(property ExecStart | sed -E 's/.*argv\[\]=//; s/ ; ignore_errors.*//' | tr ' ' '\n')
    config=$(setting config-file)
    if [[ $(setting force-new-cluster) =~ ^(true|1)$ || "$flags " == *-force-new-cluster\ * ]]; then
        fail "$unit sets force-new-cluster, which would remove the other members; remove that setting"
    fi
    data=$(setting data-dir) wal=$(setting wal-dir) owner=$(property User)
    peers=$(setting initial-advertise-peer-urls),$(setting listen-peer-urls)
    owner=${owner:-root}:$(property Group)
}

# Without a quorum, etcd can hang until systemd kills it after 90 seconds. All that it has acknowledged is on its disk.
stop_etcd() {
    timeout 5 systemctl stop "$unit" && return
    systemctl kill --kill-who=main --signal=KILL "$unit" || true
    systemctl stop "$unit"
}

# Without --no-block, the first member would wait here until a second one has started.
start_etcd() {
    systemctl reset-failed "$unit" 2>/dev/null || true
    systemctl start --no-block "$unit"
}
