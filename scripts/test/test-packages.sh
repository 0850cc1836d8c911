#!/usr/bin/env bash
# Installs what `make package` and `make image` wrote as users do, and runs a playbook with each on a cluster on loopback:
#   the Debian package in Debian 12 and 13, the archive in Debian 11, which has glibc 2.31, and the image in a root of its
#   own, also as the pod of packaging/kubernetes. Then a new project uses the package from a git URL.
#
#   scripts/test/test-packages.sh [release|bookworm|trixie|archive|image|git …]   only some of them
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

[ "$(id -u)" = 0 ] || { echo "This makes file systems for other users: run it as root." >&2; exit 1; }
scripts/setup/install-dependencies.sh --servers debootstrap bubblewrap python3-yaml
command=$PWD/.build/release/etcd-playbook
packages=.build/packages
roots=.tools/roots
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# A new minimal Debian of a suite, in $work/SUITE. The first one of a suite is kept for later tests.
make_debian() {
    local suite=$1 archive
    mkdir -p "$roots"
    if [ ! -f "$roots/$suite.tar" ]; then
        archive=$(scripts/setup/download-packages.sh --mirror "$suite")
        rm -rf "$roots/$suite"
        debootstrap --variant=minbase "$suite" "$roots/$suite" "$archive" >"$work/log" 2>&1 ||
            { tail -n 20 "$work/log" >&2; exit 1; }
        tar -C "$roots/$suite" --numeric-owner -cf "$roots/$suite.tar" .
        rm -rf "${roots:?}/$suite"
    fi
    mkdir "$work/$suite"
    tar -C "$work/$suite" --numeric-owner -xf "$roots/$suite.tar"
}

# Runs a command in a root, as a user with this id. Programs read their arguments from /proc, and shells need a terminal.
#   enter ROOT USER COMMAND…
enter() {
    mkdir -p "$1/proc"
    # shellcheck disable=SC2016
    unshare --mount bash -euc '
        mount --bind /proc "$1/proc"
        if [ -d "$1/dev/pts" ]; then mount --bind /dev/pts "$1/dev/pts"; fi
        exec chroot --userspec="$2:$2" "$1" "${@:3}"
    ' enter "$@"
}

# Checks a cluster with TLS and takes a backup of it, with the command in a root.
#   run_job ROOT USER COMMAND PLAYBOOK
run_job() {
    install -d -o "$2" "$1/tmp/job"
    # In the sandbox, which sets ETCDCTL_….
    # shellcheck disable=SC2016
    "$command" sandbox --members 1 --tls -- bash -euc "$(declare -f enter)"'
        root=$1 user=$2 program=$3 playbook=$4
        export HOME=/tmp/job XDG_STATE_HOME=/tmp/job
        # A busy machine is no reason to fail.
        export ETCDCTL_DIAL_TIMEOUT=30s ETCDCTL_COMMAND_TIMEOUT=60s
        for name in ETCDCTL_CACERT ETCDCTL_CERT ETCDCTL_KEY; do
            install -o "$user" -m 600 "${!name}" "$root/tmp/job/$name"
            export "$name=/tmp/job/$name"
        done
        enter "$root" "$user" "$program" health
        enter "$root" "$user" "$program" run "$playbook" --yes --set folder=/tmp/job/backups
        enter "$root" "$user" "$program" snapshot verify /tmp/job/backups
    ' job "$@"
}

# Presses Tab in each shell of a Debian with the package, after run_job.
expect_completion() {
    local root=$1 shell line words text
    enter "$root" 0 apt-get install -y -q --no-install-recommends bash-completion zsh fish </dev/null >"$work/log" 2>&1 ||
        { tail -n 40 "$work/log" >&2; exit 1; }
    cp scripts/test/press-tab.zsh "$root/tmp"
    while IFS='|' read -r line words; do
        for shell in bash zsh fish; do
            text=$(enter "$root" 65534 env HOME=/tmp/job XDG_STATE_HOME=/tmp/job timeout 60 \
                /tmp/press-tab.zsh "$shell" "etcd-playbook $line" </dev/null) || true
            # shellcheck disable=SC2053
            [[ $text == $words ]] || { echo "$shell completes \"$line\" to \"$text\"" >&2; exit 1; }
        done
    done <<'END'
val|<validate><9>
run --paral|<run><--parallel><9>
explain defr|<explain><defragment><9>
explain EP0306|<explain><EP0306><9>
history 2|<history><2*Z-*><9>
plan /usr/share/etcd-playbook/playbooks/back|<plan><*/backup.yaml><9>
run '/usr/share/etcd-playbook/playbooks/backup.yaml' --set fol|<run><*/backup.yaml><--set><folder=9>
END
}

expect_version() {
    local text
    text=$("$@" --version)
    [ "$text" = "$("$command" --version)" ] || { echo "--version says: $text" >&2; exit 1; }
}

test_debian() {
    local suite=$1 root=$work/$1
    make_debian "$suite"
    cp "$packages"/*.deb "$root/tmp/etcd-playbook.deb"
    enter "$root" 0 bash -euc '
        export DEBIAN_FRONTEND=noninteractive
        apt-get update -q
        apt-get install -y -q --no-install-recommends /tmp/etcd-playbook.deb
        etcd-playbook --version
        # Where there is systemd, the package creates the user of the service.
        apt-get install -y -q --no-install-recommends systemd
        apt-get install -y -q --no-install-recommends --reinstall /tmp/etcd-playbook.deb
        id etcd-playbook
        systemd-analyze verify --man=no /usr/lib/systemd/system/etcd-playbook*@.*
        test -f /usr/share/man/man1/etcd-playbook-run.1.gz || grep -q man /etc/dpkg/dpkg.cfg.d/*
        test -f /usr/share/bash-completion/completions/etcd-playbook
        test -f /usr/share/etcd-playbook/schemas/playbook.schema.json
        test -f /usr/share/etcd-playbook/docs/tasks/quorum-lost.md
        test -f "/usr/lib/systemd/system/etcd-playbook@.timer"
        # Nothing is enabled.
        test -z "$(find /etc/systemd -name "etcd-playbook*")"
        etcd-playbook validate /usr/share/etcd-playbook/playbooks
    ' </dev/null >"$work/log" 2>&1 || { tail -n 40 "$work/log" >&2; exit 1; }
    expect_version enter "$root" 65534 /usr/bin/etcd-playbook
    run_job "$root" 65534 /usr/bin/etcd-playbook /usr/share/etcd-playbook/playbooks/backup.yaml
    expect_completion "$root"
    enter "$root" 0 apt-get remove -y -q etcd-playbook </dev/null >/dev/null 2>&1
}

test_archive() {
    local root=$work/bullseye
    make_debian bullseye
    tar -xzf "$packages"/*.tar.gz -C "$root/usr/local/bin" --strip-components=1 --wildcards '*/etcd-playbook'
    tar -xzOf "$packages"/*.tar.gz --wildcards '*/systemd/etcd-playbook@.service' | grep '^ExecStart=/usr/local/bin/'
    cp playbooks/backup.yaml "$root/tmp"
    expect_version enter "$root" 65534 /usr/local/bin/etcd-playbook
    run_job "$root" 65534 /usr/local/bin/etcd-playbook /tmp/backup.yaml
}

# Runs the container of the CronJob in the root of the image, with the arguments and mounts of the manifest. As in the
# pod, it is root without capabilities, and can write only to its volumes. $work/node stands for the node.
run_pod() {
    cat >"$work/pod.py" <<'END'
import json, os, shutil, sys, yaml

root, layout, node = sys.argv[1:]
image = json.load(open(f"{layout}/" + json.load(open(f"{layout}/manifest.json"))[0]["Config"]))["config"]
*_, job = yaml.safe_load_all(open("packaging/kubernetes/weekly.yaml"))
pod = job["spec"]["jobTemplate"]["spec"]["template"]["spec"]
[container] = pod["containers"]
assert pod["securityContext"]["runAsUser"] == 0, "only root can read the keys of kubeadm"

pki = f"{node}/etc/kubernetes/pki"
os.makedirs(f"{pki}/etcd")
for name, file in {"CACERT": "etcd/ca.crt", "CERT": "apiserver-etcd-client.crt", "KEY": "apiserver-etcd-client.key"}.items():
    shutil.copy(os.environ[f"ETCDCTL_{name}"], f"{pki}/{file}")

command = ["bwrap", "--bind", root, "/", "--proc", "/proc", "--dev", "/dev"]
volumes = {volume["name"]: volume["hostPath"] for volume in pod["volumes"]}
for mount in container["volumeMounts"]:
    volume = volumes[mount["name"]]
    if volume["type"] == "DirectoryOrCreate":
        os.makedirs(node + volume["path"], 0o755)
    command += ["--ro-bind" if mount.get("readOnly") else "--bind", node + volume["path"], mount["mountPath"]]
command += ["--remount-ro", "/", "--cap-drop", "ALL", "--chdir", image["WorkingDir"], *image["Entrypoint"]]
command += [word.replace("https://[$(NODE_IP)]:2379", os.environ["ETCDCTL_ENDPOINTS"]) for word in container["args"]]
os.execvpe("bwrap", command, dict(variable.split("=", 1) for variable in image["Env"]))
END
    "$command" sandbox --members 1 --tls -- /usr/bin/python3 "$work/pod.py" "$1" "$work/layout" "$work/node"
    "$command" snapshot verify "$work/node/var/backups/etcd"
}

test_image() {
    local root=$work/image layer
    mkdir -p "$work/layout" "$root"
    tar -xf "$packages"/*-image.tar -C "$work/layout"
    (cd "$work/layout/blobs/sha256" && for blob in *; do echo "$blob  $blob"; done | sha256sum --check --quiet)
    grep -q '"io.containerd.image.name": "docker.io/library/etcd-playbook:' "$work/layout/index.json" ||
        { echo 'docker would not find the image by its name after docker load' >&2; exit 1; }
    layer=$(python3 -c 'import json, sys; print(json.load(open(sys.argv[1]))[0]["Layers"][0])' "$work/layout/manifest.json")
    tar -xzf "$work/layout/$layer" -C "$root" --numeric-owner
    expect_version enter "$root" 10001 /usr/bin/etcd-playbook
    run_job "$root" 10001 /usr/bin/etcd-playbook /playbooks/backup.yaml
    run_pod "$root"
}

# Only what README.md says: its lines for Package.swift and its example.
test_git() {
    local project=$work/project text
    git clone -q . "$work/etcd-playbook"
    mkdir -p "$project/Sources/shop"
    scripts/test/readme-project.py Sources/Client/EtcdClient/EtcdClient.docc/EtcdClient.md "$project" "file://$work/etcd-playbook" "$(git -C "$work/etcd-playbook" rev-parse HEAD)"
    swift build --package-path "$project" >"$work/log" 2>&1 || { tail -n 40 "$work/log" >&2; exit 1; }
    # The example names the port of an etcd with default settings; here it is another one.
    text=$("$command" sandbox --members 1 -- "$project/.build/debug/shop")
    [ "$text" = $'green\nconfig/mode green' ] || { echo "The example prints: $text" >&2; exit 1; }
}

for name in "${@:-release bookworm trixie archive image git}"; do
    for test in $name; do
        echo "==== $test"
        case "$test" in
            bookworm | trixie) test_debian "$test" ;;
            archive | image | git) "test_$test" ;;
            release) scripts/package/try-release.sh "$packages" ;;
            *) echo "unknown test: $test" >&2 && exit 64 ;;
        esac
        echo "$test: passed"
    done
done
