#!/bin/bash
# Test hosts with systemd as PID 1, sshd, sudo, and Debian's etcd.service with TLS.
#
#   lab.sh up                     boots op (the operator's host), the members m1 to m3, and the spare host m4
#   lab.sh exec HOST COMMAND...   runs a command there as root, with the ETCDCTL_ variables set
#   lab.sh write SECONDS          writes until then or SIGTERM; prints the longest pause, and fails if a write is lost
#   lab.sh down                   ends and deletes the hosts; the Debian folder stays for the next time
#
#   LAB       the folder of the lab
#   FILES     a folder that all hosts get as /opt/files (up)
#
# mN is 10.0.0.N and op is 10.0.0.9, as in the docs, on a bridge with no way out. `ssh HOST` logs in as "admin", who may
# use sudo. After `reboot`, a host is silent for five seconds. The hosts share this kernel, its clock and its page
# cache, so they show no loss of power. Needs root, overlayfs, cgroup2, debootstrap, iproute2, openssl and python3.
# The first `up` installs Debian into LAB, which takes some minutes.
set -euo pipefail
LAB=$(realpath -m "${LAB:?name a folder for the lab}")
export LAB
self=$(realpath "$0") base=$LAB/base live=$LAB/live
id=hosts-$(cksum <<<"$LAB" | cut -d' ' -f1)
hosts=(op m1 m2 m3 m4)
endpoints=https://10.0.0.1:2379,https://10.0.0.2:2379,https://10.0.0.3:2379
packages=systemd,systemd-sysv,dbus,libpam-systemd,openssh-server,openssh-client,sudo,etcd-server,etcd-client,iproute2
packages+=,procps,libyaml-0-2,libcurl4,libnghttp2-14,libzstd1,ca-certificates,rclone,age,curl,jq,ansible-core,python3-cffi-backend

die() { echo "lab: $*" >&2 && exit 1; }
address() { if [ "$1" = op ]; then echo 10.0.0.9; else echo "10.0.0.${1#m}"; fi; }
await() {
    local end=$((SECONDS + 120))
    until ("$@") &>/dev/null; do
        ((SECONDS < end)) || die "timed out: $*"
        sleep 0.5
    done
}

# ---- Files

make_base() {
    local suite mirror
    suite=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
    # shellcheck disable=SC2016 # apt replaces it
    mirror=$(apt-get indextargets --format '$(REPO_URI)' "Release: $suite" 'Origin: Debian' | sed -n 1p)
    rm -rf --one-file-system "$base"
    unshare --mount debootstrap --variant=minbase --include="$packages" "$suite" "$base" \
        "${mirror:?run apt-get update}" >"$LAB/debootstrap.log" 2>&1 || die "see $LAB/debootstrap.log"
    echo "$packages" >"$base.done"
}

# certificate NAME [FLAG...]: writes NAME.pem and NAME.key.
certificate() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 400 -subj "/CN=${1//\//-}" \
        -keyout "$1.key" -out "$1.pem" "${@:2}" 2>/dev/null
}

# The layer that all hosts share. /opt/pki/new is a second CA, for replace-ca.
make_common() (
    root=$live/common
    mkdir -p "$root/opt"
    cp -rL "${FILES:?}" "$root/opt/files"
    cd "$root"
    mkdir -p etc/{sudoers.d,ssh,systemd/system} opt/pki/{old,new} root/.ssh
    # These would touch the shared kernel, or look for a network.
    for unit in systemd-{sysctl,binfmt,modules-load,random-seed,pstore}.service console-getty.service \
        proc-sys-fs-binfmt_misc.automount sys-kernel-{debug,tracing,config}.mount dev-hugepages.mount \
        sys-fs-fuse-connections.mount systemd-journald-audit.socket {apt-daily,apt-daily-upgrade,fstrim,e2scrub_all}.timer \
        e2scrub_reap.service etcd.service; do
        ln -s /dev/null "etc/systemd/system/$unit"
    done
    : >etc/resolv.conf
    echo 'admin ALL=(ALL) NOPASSWD: ALL' >etc/sudoers.d/admin
    echo 'User admin' >root/.ssh/config
    echo "* $(cat "$base/etc/ssh/ssh_host_ed25519_key.pub")" >etc/ssh/ssh_known_hosts
    chroot "$base" sh -c '[ -e /opt/lab ] || ssh-keygen -q -t ed25519 -N "" -C lab -f /opt/lab'
    cp -p "$base/opt/lab" root/.ssh/id_ed25519
    echo '127.0.0.1 localhost' >etc/hosts
    for host in "${hosts[@]}"; do echo "$(address "$host") $host"; done >>etc/hosts
    cd opt/pki
    for ca in old new; do
        certificate $ca/ca
        for host in "${hosts[@]}"; do
            certificate "$ca/$host" -CA $ca/ca.pem -CAkey $ca/ca.key -addext basicConstraints=CA:FALSE \
                -addext extendedKeyUsage=serverAuth,clientAuth \
                -addext "subjectAltName=DNS:$host,IP:$(address "$host"),IP:127.0.0.1"
        done
    done
)

configure() {
    local host=$1 ip
    ip=$(address "$host")
    on "$host" bash -e <<END
useradd -m -s /bin/bash -p '*' admin
install -D -m 644 /opt/lab.pub ~admin/.ssh/authorized_keys
systemctl -q unmask etcd && systemctl -q disable etcd 2>/dev/null
cd /opt/pki/old
install -D -m 644 ca.pem /etc/etcd/ca.pem
for kind in pem key; do
    install -m 600 op.\$kind /etc/etcd/client.\$kind
    install -m 600 -o etcd $host.\$kind /etc/etcd/member.\$kind
done
END
    [ "$host" != op ] || return 0
    on "$host" tee -a /etc/default/etcd >/dev/null <<END
ETCD_NAME=$host
ETCD_LISTEN_CLIENT_URLS=https://$ip:2379,https://127.0.0.1:2379
ETCD_ADVERTISE_CLIENT_URLS=https://$ip:2379
ETCD_LISTEN_PEER_URLS=https://$ip:2380
ETCD_INITIAL_ADVERTISE_PEER_URLS=https://$ip:2380
ETCD_INITIAL_CLUSTER=m1=https://10.0.0.1:2380,m2=https://10.0.0.2:2380,m3=https://10.0.0.3:2380
ETCD_INITIAL_CLUSTER_STATE=new
$(printf '%s\n' ETCD_{,PEER_}{CLIENT_CERT_AUTH=true,TRUSTED_CA_FILE=/etc/etcd/ca.pem})
$(printf '%s\n' ETCD_{,PEER_}{CERT_FILE=/etc/etcd/member.pem,KEY_FILE=/etc/etcd/member.key})
END
    [ "$host" = m4 ] || on "$host" systemctl -q enable --now --no-block etcd
}

# ---- One host

# Boots it again after each reboot, for which the kernel ends PID 1 with SIGHUP.
supervise() {
    local host=$1 group code=129
    group=$(<"$live/cgroup")/$host
    while ((code == 129)); do
        mkdir "$group"
        ip -n "$id" link set "$host" master bridge0
        code=0
        nsenter --net="/run/netns/$id-$host" unshare --mount --uts --ipc --pid --kill-child \
            "$self" _boot "$host" "$group" || code=$?
        ip -n "$id" link set "$host" nomaster
        find "$group" -depth -type d -delete
        sleep 5
    done
}

# PID 1 of a host, until it becomes systemd. It sees only its own cgroup, and the kernel's settings are read-only.
boot() {
    (($$ == 1)) || die "not in a host"
    local host=$1 dir=$live/$1
    echo 0 >"$2/cgroup.procs"
    mount -t overlay -o "lowerdir=$live/common:$base,upperdir=$dir/upper,workdir=$dir/work" overlay "$dir/root"
    cd "$dir/root"
    mount -t proc proc proc
    mount --bind -o ro proc/sys proc/sys
    mount -t sysfs -o ro sysfs sys
    mount -t tmpfs -o mode=755 tmpfs dev
    cp -a /dev/{null,zero,full,random,urandom,tty} dev
    mkdir -p dev/pts .old
    mount -t devpts -o newinstance,ptmxmode=666,gid=5,mode=620 devpts dev/pts
    ln -s pts/ptmx dev/ptmx
    pivot_root . .old
    exec /usr/bin/env -i container=lab PATH=/usr/sbin:/usr/bin unshare --cgroup sh -ec '
        umount -l /.old; mount -t cgroup2 cgroup2 /sys/fs/cgroup; mount --make-rshared /
        exec setpriv --bounding-set -sys_time,-sys_module,-sys_rawio,-syslog,-audit_control,-audit_read /sbin/init'
}

on() {
    local group pid
    group=$(<"$live/cgroup")/$1
    read -r pid 2>/dev/null <"$group/init.scope/cgroup.procs" || die "$1 is down"
    mkdir -p "$group/exec"
    (echo 0 >"$group/exec/cgroup.procs" && exec nsenter --target "$pid" --all --root --wd env -i -C /root HOME=/root \
        PATH=/usr/local/bin:/usr/sbin:/usr/bin LANG=C.UTF-8 TERM="${TERM:-dumb}" ETCDCTL_ENDPOINTS=$endpoints \
        ETCDCTL_CACERT=/etc/etcd/ca.pem ETCDCTL_CERT=/etc/etcd/client.pem ETCDCTL_KEY=/etc/etcd/client.key "${@:2}")
}

# ---- Commands

up() {
    local group host
    [ ! -e "$live" ] || die "it is up, or was not taken down"
    group=$(findmnt -fn -t cgroup2 -o TARGET)$(sed -n 's/^0:://p' /proc/self/cgroup)/$id
    umask 022
    mkdir -p "$live" "$group/supervisors"
    echo "$group" >"$live/cgroup"
    grep -qsxF "$packages" "$base.done" || make_base
    make_common
    ip netns add "$id"
    ip -n "$id" link add bridge0 up type bridge
    for host in "${hosts[@]}"; do
        ip netns add "$id-$host"
        ip -n "$id" link add "$host" up type veth peer name eth0 netns "$id-$host"
        ip -n "$id-$host" address add "$(address "$host")/24" dev eth0
        ip -n "$id-$host" link set eth0 up
        mkdir -p "$live/$host"/{upper/etc,work,root}
        echo "$host" >"$live/$host/upper/etc/hostname"
        openssl rand -hex 16 >"$live/$host/upper/etc/machine-id"
        (echo 0 >"$group/supervisors/cgroup.procs" && exec setsid -f env --default-signal "$self" _supervise "$host") \
            </dev/null &>"$live/$host/log"
    done
    for host in "${hosts[@]}"; do
        await on "$host" systemctl is-active multi-user.target
        configure "$host"
    done
    await on op etcdctl endpoint health
    echo "lab: up after $SECONDS s"
}

down() {
    local group name
    [ -e "$live/cgroup" ] || return 0
    group=$(<"$live/cgroup")
    if [ -d "$group" ]; then
        echo 1 >"$group/cgroup.kill"
        await find "$group" -depth -type d -delete
    fi
    for name in "${hosts[@]/#/$id-}" "$id"; do ip netns delete "$name" 2>/dev/null || true; done
    rm -rf --one-file-system "$live"
}

# One writer for each member, with the certificates that op has at the time.
write() {
    exec nsenter --net="/run/netns/$id-op" python3 - "$1" "$live/op/upper/etc/etcd" <<'END'
import base64, http.client, json, signal, ssl, sys, threading, time
prefix, acked, stop = f"/writer/{time.time_ns()}/", {}, threading.Event()
text = lambda key: base64.b64encode(key.encode()).decode()
def connect(member, timeout):
    tls = ssl.create_default_context(cafile=sys.argv[2] + "/ca.pem")
    tls.load_cert_chain(sys.argv[2] + "/client.pem", sys.argv[2] + "/client.key")
    return http.client.HTTPSConnection(f"10.0.0.{member}", 2379, timeout=timeout, context=tls)
def call(server, name, **body):
    server.request("POST", "/v3/kv/" + name, json.dumps(body))
    reply = json.load(server.getresponse())
    return reply["header"] and reply
def writer(member, server=None):
    while not stop.wait(0.1):
        try:
            key, server = text(f"{prefix}{member}-{time.time_ns()}"), server or connect(member, 1)
            call(server, "put", key=key)
            acked[key] = time.monotonic()
        except Exception:
            server = None
signal.signal(signal.SIGTERM, lambda *_: stop.set())
start, threads = time.monotonic(), [threading.Thread(target=writer, args=[m]) for m in (1, 2, 3)]
for thread in threads: thread.start()
stop.wait(float(sys.argv[1])), stop.set()
end = time.monotonic()
for thread in threads: thread.join()
times, lost = sorted([start, end, *acked.values()]), {}
for member in (1, 2, 3):
    try: found = call(connect(member, 3), "range", key=text(prefix), range_end=text(prefix + "~"))
    except Exception: continue
    lost[f"m{member}"] = len(acked.keys() - {pair["key"] for pair in found.get("kvs", [])})
print(f"{len(acked)} writes, longest pause {max(b - a for a, b in zip(times, times[1:])):.2f} s, lost {lost}")
sys.exit(not lost or any(lost.values()))
END
}

case ${1:-} in
up | down | write) "$@" ;;
exec) on "${@:2}" ;;
_supervise | _boot) "${1#_}" "${@:2}" ;;
*) die "use up, exec HOST COMMAND..., write SECONDS or down" ;;
esac
