#!/usr/bin/env bash
# Writes an image for docker, podman and registries to .build/packages, from the archive of `make package`. It has the
# command, glibc and CA certificates of Debian, the playbooks, and a user without rights. No container engine is needed.
# Its files stay in .build/image, where the Dockerfile takes them from.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

output=.build/packages
version=$(scripts/package/version.sh)
archive=$output/etcd-playbook-$version-linux-$(uname -m).tar.gz
libraries=lib/$(uname -m)-linux-gnu
loader=lib64/ld-linux-x86-64.so.2
if [ "$(uname -m)" = aarch64 ]; then loader=lib/ld-linux-aarch64.so.1; fi
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=.build/image
rm -rf "$root"

scripts/setup/download-packages.sh bookworm "$work/packages" libc6 ca-certificates
for package in "$work"/packages/*.deb; do
    dpkg-deb -x "$package" "$work/debian"
    dpkg-deb --show "$package" >>"$work/versions"
done

doc=$root/usr/share/doc
install -d "$root"/{usr/bin,"$libraries","${loader%/*}",etc/ssl/certs,playbooks,var/lib} \
    "$doc"/{etcd-playbook,libc6,ca-certificates}
install -d -m 1777 "$root/tmp"
install -d -m 700 "$root/var/lib/etcd-playbook"
tar -xzf "$archive" -C "$doc/etcd-playbook" --strip-components=1 --exclude='*/docs' --exclude='*/playbooks' \
    --exclude='*/packaging'
mv "$doc/etcd-playbook/etcd-playbook" "$root/usr/bin"
cat "$work/versions" >>"$doc/etcd-playbook/VERSIONS-OF-LIBRARIES"
for library in libc libdl libm libnss_dns libnss_files libpthread libresolv libutil; do
    install -m 755 -t "$root/$libraries" "$work/debian/$libraries/$library".so.*
done
install -m 755 -t "$root/$libraries" "$work/debian/$libraries/${loader##*/}"
ln -s "../$libraries/${loader##*/}" "$root/$loader"
for package in libc6 ca-certificates; do
    install -m 644 -t "$doc/$package" "$work/debian/usr/share/doc/$package/copyright"
done
cat "$work"/debian/usr/share/ca-certificates/mozilla/*.crt >"$root/etc/ssl/certs/ca-certificates.crt"
install -m 644 playbooks/*.yaml "$root/playbooks"
printf 'root:x:0:0:root:/:/sbin/nologin\netcd-playbook:x:10001:10001::/var/lib/etcd-playbook:/sbin/nologin\n' >"$root/etc/passwd"
printf 'root:x:0:\netcd-playbook:x:10001:\n' >"$root/etc/group"
printf 'passwd: files\ngroup: files\nhosts: files dns\n' >"$root/etc/nsswitch.conf"

scripts/package/image.py "$root" "$output/etcd-playbook-$version-image.tar" "$version" \
    "$(git rev-parse HEAD 2>/dev/null || true)" "$(git log -1 --format=%ct 2>/dev/null || date +%s)" \
    "$(dpkg --print-architecture)"
(cd "$output" && rm -f SHA256SUMS && sha256sum -- * >SHA256SUMS)
ls -l "$output"/*-image.tar
