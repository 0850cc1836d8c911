#!/usr/bin/env bash
# Writes what people install, with checksums, to .build/packages:
#   etcd-playbook_VERSION_amd64.deb            for Debian 12 and newer
#   etcd-playbook-VERSION-linux-x86_64.tar.gz  one file for any Linux with glibc 2.31 or newer
#   Package.resolved                           the versions and commits of the Swift packages in both
# On arm64, their names have arm64 and aarch64. Expects what `make package` has built and fetched.
#
#   scripts/package/package.sh COMMIT-OBJECT
#   scripts/package/package.sh --debian COMMAND FOLDER    only the Debian package, of this command
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

command=.build/release/etcd-playbook
output=.build/packages
if [ "${1:-}" = --debian ]; then command=$2 output=$3; fi
version=$(scripts/package/version.sh)
# The files have the time of the commit. Their libraries are the newest ones, so two builds of a commit can differ.
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct 2>/dev/null || date +%s)
export SOURCE_DATE_EPOCH
architecture=$(dpkg --print-architecture)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$output"
rm -f "$output"/{etcd-playbook[_-]*,Package.resolved,SHA256SUMS}

# Everything but the command itself, below /usr/share.
put_shared_files() {
    local share=$1/usr/share
    install -d "$share"/{etcd-playbook/{docs,playbooks,schemas},man/man1,doc/etcd-playbook} \
        "$share"/{bash-completion/completions,zsh/vendor-completions,fish/vendor_completions.d}
    install -m 644 playbooks/*.yaml "$share/etcd-playbook/playbooks"
    # The command has these built in. They are models for the operator's own script.
    install -D -m 644 -t "$share/etcd-playbook/hosts" hosts/*.sh
    # Messages and playbooks name these pages. Small systems omit /usr/share/doc.
    scripts/package/copy-manual.py "$share/etcd-playbook"
    install -m 644 schemas/*.json "$share/etcd-playbook/schemas"
    "$command" --experimental-dump-help |
        scripts/package/man-pages.py "$share/man/man1" "$version" "$(date -u -d "@$SOURCE_DATE_EPOCH" +%F)"
    gzip -9n "$share"/man/man1/*.1
    "$command" --generate-completion-script bash >"$share/bash-completion/completions/etcd-playbook"
    "$command" --generate-completion-script zsh >"$share/zsh/vendor-completions/_etcd-playbook"
    "$command" --generate-completion-script fish >"$share/fish/vendor_completions.d/etcd-playbook.fish"
}

build_debian() {
    local root=$work/debian
    put_shared_files "$root"
    install -D -s -m 755 "$command" "$root/usr/bin/etcd-playbook"
    install -d "$root/usr/lib/systemd/system" "$root/etc/etcd-playbook" "$root/DEBIAN"
    # Nothing starts them: `systemctl enable --now etcd-playbook@NAME.timer` does.
    install -m 644 packaging/systemd/* "$root/usr/lib/systemd/system"
    install -D -m 644 packaging/sysusers.conf "$root/usr/lib/sysusers.d/etcd-playbook.conf"
    chmod 750 "$root/etc/etcd-playbook"
    install -m 755 packaging/{postinst,prerm,postrm} "$root/DEBIAN"
    {
        printf 'Format: https://www.debian.org/doc/packaging-manuals/copyright-format/1.0/\n\n'
        printf 'Files: *\nCopyright: the authors of etcd-playbook\nLicense: Apache-2.0\n'
        printf ' On Debian systems, the licence is in /usr/share/common-licenses/Apache-2.0.\n'
    } >"$root/usr/share/doc/etcd-playbook/copyright"
    # libcurl and OpenSSL are loaded when they are needed, so no tool finds them in the command.
    cat >"$root/DEBIAN/control" <<END
Package: etcd-playbook
Version: $version
Architecture: $architecture
Maintainer: etcd-playbook <etcd-playbook@localhost>
Section: admin
Priority: optional
Installed-Size: $(du -sk --exclude=DEBIAN "$root" | cut -f1)
Depends: libc6 (>= $(getconf GNU_LIBC_VERSION | cut -d' ' -f2)), libyaml-0-2, libcurl4, libnghttp2-14, libssl3, libzstd1, zlib1g
Recommends: ca-certificates
Suggests: etcd-server, rclone, age
Description: run etcd maintenance from YAML playbooks
 etcd-playbook checks a playbook, shows what it would change on the live
 cluster, makes the changes one at a time behind safety guards, and writes a
 report.
END
    (cd "$root" && find usr -type f -exec md5sum {} + | sort -k 2 >DEBIAN/md5sums)
    find "$root" -exec touch -h -d "@$SOURCE_DATE_EPOCH" {} +
    dpkg-deb --root-owner-group -Zzstd --build "$root" "$output/etcd-playbook_${version}_$architecture.deb"
}

# The libraries that are linked into the standalone binary.
list_versions() {
    swift --version 2>&1 | grep 'Swift version'
    python3 -c 'import json
for pin in json.load(open("Package.resolved"))["pins"]: print(pin["identity"], pin["state"]["version"])'
    cat .tools/portable/versions
}

build_archive() {
    local name
    name=etcd-playbook-$version-linux-$(uname -m)
    mkdir "$work/$name"
    scripts/package/portable/link.sh "$work/$name/etcd-playbook" "$@"
    install -m 644 LICENSE "$work/$name/LICENSE"
    scripts/package/copy-manual.py "$work/$name"
    install -D -m 644 -t "$work/$name/playbooks" playbooks/*.yaml
    install -D -m 644 -t "$work/$name/packaging/systemd" packaging/systemd/*
    install -m 644 packaging/sysusers.conf "$work/$name/packaging"
    sed -i 's|=/usr/bin/etcd-playbook|=/usr/local/bin/etcd-playbook|' "$work/$name"/packaging/systemd/*.service
    list_versions >"$work/$name/VERSIONS-OF-LIBRARIES"
    # Their licences ask for it.
    for library in libyaml-dev libssl-dev libnghttp2-dev libzstd-dev zlib1g-dev; do
        printf '==== %s ====\n\n' "$library" && cat ".tools/portable/debian/usr/share/doc/$library/copyright"
    done >"$work/$name/LICENSES-OF-LIBRARIES"
    { printf '==== libcurl ====\n\n' && cat .tools/portable/lib/libcurl.copyright; } >>"$work/$name/LICENSES-OF-LIBRARIES"
    tar -C "$work" --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" -c "$name" |
        gzip -n >"$output/$name.tar.gz"
}

build_debian
[ "${1:-}" != --debian ] || exit 0
build_archive "$@"
install -m 644 Package.resolved "$output"
(cd "$output" && sha256sum -- * >SHA256SUMS)
echo "In $output:"
ls -l "$output"
