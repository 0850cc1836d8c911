#!/usr/bin/env bash
# Restores each kind of backup inside the image, as its user, and with no library of this host. It needs root or sudo.
#
#   scripts/package/try-image.sh IMAGE.tar
set -euo pipefail
image=$(realpath -e "${1:?name the archive of the image}")
[ "$(id -u)" = 0 ] || exec sudo "$0" "$image"
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

stored=Tests/StoredFiles/version-7
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT

layer=$(tar -xOf "$image" manifest.json | python3 -c 'import json, sys; print(json.load(sys.stdin)[0]["Layers"][0])')
tar -xOf "$image" "$layer" | tar -xz -C "$root" --numeric-owner
chmod 755 "$root"
mkdir -p "$root"/{proc,backups}
cp -r "$stored"/{backup.db.zst.age,place} Tests/StoredFiles/age.key "$root/backups"
chown -R 10001:10001 "$root/backups"

inside() {
    unshare --net --pid --fork --mount-proc="$root/proc" env -i HOME=/var/lib/etcd-playbook \
        "$(command -v chroot)" --userspec 10001:10001 "$root" /usr/bin/etcd-playbook "$@"
}

inside snapshot restore /backups/backup.db.zst.age --decrypt-with /backups/age.key --data-dir /tmp/encrypted
inside snapshot restore /backups/place --data-dir /tmp/continuous
gzip <"$root/tmp/encrypted/member/snap/db" >"$root/backups/copy.db.gz"
chmod 644 "$root/backups/copy.db.gz"
inside snapshot verify /tmp/encrypted /tmp/continuous /backups/copy.db.gz
echo "The image has restored a compressed, encrypted backup and a continuous backup."
