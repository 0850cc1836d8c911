#!/usr/bin/env bash
# Runs the demo's playbook with the binaries of the archive and of the Debian package, exactly as they are published.
# Then restores backups inside the image, which needs root or sudo. It needs no Swift, and installs none of them.
#
#   scripts/package/try-release.sh DIRECTORY    with the files of `make image`
set -euo pipefail
packages=$(realpath -e "${1:?name the directory with the packages}")
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

version=$(scripts/package/version.sh)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

(cd "$packages" && sha256sum --check --strict SHA256SUMS)
tar -xzf "$packages/etcd-playbook-$version-linux-$(uname -m).tar.gz" -C "$work" --strip-components=1
dpkg-deb --extract "$packages/etcd-playbook_${version}_$(dpkg --print-architecture).deb" "$work/debian"

for command in "$work/etcd-playbook" "$work/debian/usr/bin/etcd-playbook"; do
    reported=$("$command" --version)
    if [[ "$reported " != "etcd-playbook $version "* || $reported == *dirty* ]]; then
        echo "The binary reports \"$reported\". Build version $version from a checkout without changes." >&2
        exit 1
    fi
    ETCD_PLAYBOOK=$command scripts/demo.sh "$work/demo"
    "$command" snapshot verify "$work/demo/before.db"
done
echo "Both binaries of $version have run the playbook."
scripts/package/try-image.sh "$packages/etcd-playbook-$version-image.tar"
