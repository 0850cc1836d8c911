#!/usr/bin/env bash
# Makes the pages of the libraries' documentation, and fails where a link in them leads nowhere.
#
#   scripts/generate/docs.sh [FOLDER]   writes an archive for each library there; without one the pages are only checked
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
output=${1:-$work}

scripts/build.sh --tests
modules=$(scripts/build.sh --show-bin-path)/Modules
triple="$(uname -m)-unknown-linux-gnu"
includes=()
for map in Sources/System/*/module.modulemap; do includes+=(-I "$(dirname "$map")"); done
for map in "$modules"/../C*.build/module.modulemap; do includes+=(-Xcc "-fmodule-map-file=$map"); done

# EtcdClientConfiguration has no symbols in this build, which leaves its trait off.
status=0
for library in EtcdClient EtcdClientLifecycle EtcdClientLogging EtcdClientMetrics EtcdClientTracing EtcdClientYAML EtcdConcurrency \
    EtcdRecipes EtcdSandbox EtcdSnapshot EtcdV2Client; do
    mkdir -p "$work/$library"
    swift symbolgraph-extract -module-name "$library" -I "$modules" "${includes[@]}" -target "$triple" \
        -minimum-access-level public -skip-inherited-docs -output-dir "$work/$library"
    catalogue=()
    for found in Sources/*/"$library/$library.docc"; do if [ -d "$found" ]; then catalogue=("$found"); fi; done
    docc convert "${catalogue[@]}" --additional-symbol-graph-dir "$work/$library" \
        --fallback-display-name "$library" --fallback-bundle-identifier "$library" \
        --output-path "$output/$library.doccarchive" >"$work/$library.log" 2>&1 || status=1
    # A comment need not describe every parameter.
    if grep -E '^(warning|error):' "$work/$library.log" | grep -v 'is missing documentation'; then
        grep -E '^ *-->' "$work/$library.log"
        status=1
    fi
done
[ "$status" -ne 0 ] || echo "docs: every link leads somewhere"
exit "$status"
