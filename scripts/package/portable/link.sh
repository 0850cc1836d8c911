#!/usr/bin/env bash
# Links the objects of `make build` again, to one file that needs nothing but glibc 2.31 or newer. libraries.sh has
# prepared what it is linked with.
#
#   scripts/package/portable/link.sh FILE [OBJECT…]
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."

tools=.tools/portable
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Only static libraries are here, so the linker finds no others.
toolchain=$(scripts/setup/toolchain.sh)
for library in "$("$toolchain/clang" -print-file-name=libstdc++.a)" "$tools/lib/libcurl.a" \
    "$tools/debian/usr/lib/$(uname -m)-linux-gnu"/lib{yaml,ssl,crypto,nghttp2,zstd,z}.a; do
    path=$(realpath -e "$library")
    ln -s "$path" "$work/${library##*/}"
done

grep -ohE 'DO\([A-Za-z0-9_]+\)' Sources/System/CLib{SSL,Crypto,Curl}/*.c |
    sed -nE 's/^DO\((.+_.+)\)$/FUNCTION(\1)/p' | sort -u >"$work/functions.inc"
"$toolchain/clang" -O2 -fPIC -I"$work" -c scripts/package/portable/start.c -o "$work/start.o"

objects=()
for object in "$work/start.o" "${@:2}"; do objects+=(-Xlinker "$object"); done
swiftc -o "$1" -module-name etcd_playbook -static-stdlib -emit-executable -use-ld=lld \
    -L "$work" -lyaml -lcurl -lssl -lcrypto -lnghttp2 -lzstd -lz \
    @.build/release/etcd-playbook.product/Objects.LinkFileList \
    -Xclang-linker -static-libgcc -Xclang-linker --sysroot="$(realpath "$tools/sysroot")" \
    -Xlinker --defsym -Xlinker main=etcd_playbook_main -Xlinker --gc-sections -Xlinker --no-export-dynamic \
    -Xlinker --strip-all "${objects[@]}"

newest=$(objdump -T "$1" | grep -oE 'GLIBC_[0-9.]+' | sort -uV | tail -n 1)
if [ "$(printf '%s\n' "$newest" GLIBC_2.31 | sort -V | tail -n 1)" != GLIBC_2.31 ]; then
    echo "The portable command needs $newest, which is newer than 2.31." >&2
    exit 1
fi
