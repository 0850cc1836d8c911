#!/usr/bin/env bash
# Prepares what the portable command is linked with, in .tools/portable:
#   sysroot/  glibc 2.31 of Debian 11, so that the command runs wherever glibc is that old or newer
#   debian/   the static libraries of Debian 12, with today's security updates; those of the host may be older
#   lib/      libcurl without the protocols that the command does not use; Debian's own needs many more libraries
#   versions  the versions of these libraries
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."

target=.tools/portable
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

make_sysroot() {
    local package link path
    echo "Fetching glibc 2.31 from Debian 11"
    scripts/setup/download-packages.sh bullseye "$work/packages" libc6 libc6-dev libgcc-10-dev
    for package in "$work"/packages/*.deb; do dpkg-deb -x "$package" "$work/sysroot"; done
    # The linker stays within this folder, so the links must too.
    find "$work/sysroot" -type l | while read -r link; do
        path=$(readlink "$link")
        case "$path" in /*) ln -sfrn "$work/sysroot$path" "$link" ;; esac
    done
    mkdir -p "$target"
    mv "$work/sysroot" "$target/sysroot"
}

fetch_libraries() {
    local package
    scripts/setup/download-packages.sh bookworm "$work/libraries" libyaml-dev libssl-dev libnghttp2-dev \
        libzstd-dev zlib1g-dev
    rm -rf "$target/debian"
    for package in "$work"/libraries/*.deb; do
        dpkg-deb -x "$package" "$target/debian"
        dpkg-deb --show "$package"
    done >"$target/versions"
}

make_curl() {
    echo "Building libcurl $1 from Debian's source package"
    dpkg-source --extract "$work"/source/*.dsc "$work/curl" >"$work/log" 2>&1
    (
        cd "$work/curl"
        # The command reads its own list of certificates, see start.c. arc4random is newer than glibc 2.31.
        ac_cv_func_arc4random=no ./configure --quiet --disable-shared --with-openssl --with-ca-fallback \
            --without-ca-bundle --without-ca-path --without-zlib --without-brotli --without-zstd --without-nghttp2 \
            --without-libidn2 --without-libpsl --without-librtmp --without-libssh2 --disable-ldap --disable-manual \
            --disable-ftp --disable-file --disable-dict --disable-gopher --disable-imap --disable-mqtt --disable-pop3 \
            --disable-rtsp --disable-smb --disable-smtp --disable-telnet --disable-tftp --disable-alt-svc \
            --disable-hsts --disable-ntlm
        make -s -C lib -j"$(nproc)"
    ) >>"$work/log" 2>&1 || {
        tail -n 40 "$work/log" >&2
        echo "libcurl cannot be built" >&2
        exit 1
    }
    mkdir -p "$target/lib"
    cp "$work/curl/COPYING" "$target/lib/libcurl.copyright"
    mv "$work/curl/lib/.libs/libcurl.a" "$target/lib/libcurl.a"
    echo "$1" >"$target/lib/libcurl.version"
}

scripts/setup/install-dependencies.sh dpkg-dev gcc make python3
if [ ! -d "$target/sysroot" ]; then make_sysroot; fi
fetch_libraries
scripts/setup/download-packages.sh --source bookworm "$work/source" curl
curl=$(sed -n 's/^Version: //p' "$work"/source/*.dsc | sed -n 1p)
grep -qsxF "$curl" "$target/lib/libcurl.version" || make_curl "$curl"
echo "libcurl $curl" >>"$target/versions"
