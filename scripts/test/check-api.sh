#!/usr/bin/env bash
# Fails if code that uses the library products of the last release would no longer compile, unless
# scripts/test/api-breaks.txt lists the change with its upgrade step.
#   scripts/test/check-api.sh [COMMIT]    compares with that commit instead
# Today's API is read from the build of scripts/build.sh. That of the release is built once, and kept in .build/api.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

sources=$(scripts/test/release-sources.sh "$@")
release=$(basename "$sources")
work=$PWD/.build/api
build=$PWD/scripts/build.sh
# Another compiler describes the same API differently.
baseline=$work/$release-$(swift --version 2>&1 | cksum | cut -d ' ' -f 1)
digester=$(dirname "$(realpath "$(command -v swiftc)")")/swift-api-digester
[ -x "$digester" ] || digester=swift-api-digester

# library_modules PACKAGE: the modules of its library products. EtcdClientConfiguration is empty without its trait, so
# only the examples of `make examples` check its API.
library_modules() {
    swift package --package-path "$1" dump-package | python3 -c '
import json, sys
for product in json.load(sys.stdin)["products"]:
    if "library" in product["type"] and product["name"] != "EtcdClientConfiguration":
        print(*product["targets"], sep="\n")'
}

# keep_public MODULE FILE: the digester also describes imports, what is `package` or stored in a public type, and how
# the types of other modules conform to the protocols of other modules.
keep_public() {
    python3 -c '
import json, pathlib, sys
def public(node):
    if "children" in node:
        node["children"] = [one for one in node["children"] if not one.get("isInternal") and one["kind"] != "Import"]
    if "accessors" in node:
        node["accessors"] = [one for one in node["accessors"] if not one.get("isInternal")]
    if node.get("isExternal") and "conformances" in node:
        node["conformances"] = [one for one in node["conformances"] if one["usr"].startswith(ours)]
    return node
module, file = sys.argv[1], pathlib.Path(sys.argv[2])
ours = f"s:{len(module)}{module}"
file.write_text(json.dumps(json.loads(file.read_text(), object_hook=public)))' "$1" "$2"
}

# dump PACKAGE MODULE FILE: writes the public API of a module that was built.
dump() {
    local map maps=() built
    built=$(cd "$1" && "$build" --show-bin-path)
    for map in "$1"/Sources/{,System/}*/{,include/}module.modulemap \
        "$built"/*.build/module.modulemap; do
        if [ -e "$map" ]; then maps+=(-Xcc "-fmodule-map-file=$map"); fi
    done
    "$digester" -dump-sdk -module "$2" -o "$3" -I "$built/Modules" "${maps[@]}" \
        -module-cache-path "$work/module-cache" -abort-on-module-fail -avoid-location -avoid-tool-args
    keep_public "$2" "$3"
    # An empty description would agree with every other one.
    grep -q '"declKind"' "$3" || { echo "check-api: found no public symbol in $2" >&2; exit 1; }
}

build_baseline() {
    local module modules
    echo "Building the libraries of $release. This takes some minutes, once."
    rm -rf "$baseline.part"
    mkdir -p "$baseline.part"
    modules=$(library_modules "$sources")
    for module in $modules; do
        (cd "$sources" && "$build" --target "$module" --quiet)
        dump "$sources" "$module" "$baseline.part/$module.json"
    done
    mv "$baseline.part" "$baseline"
}

"$build" --tests
[ -d "$baseline" ] || build_baseline

today=$(library_modules .)
checked=0
: >"$work/breaks.txt"
for described in "$baseline"/*.json; do
    module=$(basename "$described" .json)
    if grep -qx "$module" <<<"$today"; then
        dump "$PWD" "$module" "$work/today.json"
        rm -f "$work/changes.txt"
        "$digester" -diagnose-sdk -input-paths "$described" -input-paths "$work/today.json" -o "$work/changes.txt"
        # The digester prints a heading for each kind of change, also if there is none.
        changes=$(sed -E '/^(\/\*.*\*\/)?$/d' "$work/changes.txt")
    else
        changes="it is no longer a library product"
    fi
    checked=$((checked + 1))
    if [ -n "$changes" ]; then sed "s/^/$module: /" <<<"$changes" >>"$work/breaks.txt"; fi
done
if ! diff <(sed -E '/^(#|$)/d' scripts/test/api-breaks.txt | sort -u) <(sort -u "$work/breaks.txt"); then
    echo "check-api: the changes since $release (>) differ from those in scripts/test/api-breaks.txt (<)." >&2
    echo "Undo a change, or list it there with its upgrade step in CHANGELOG.md." >&2
    exit 1
fi
echo "check-api: $checked modules keep the public API of $release, apart from the listed changes"
