#!/usr/bin/env bash
# Prints the path of a directory with the sources of a commit, by default of the last release. The API check and the
# jobs of that release share it, and the build in it.
#
#   scripts/test/release-sources.sh [COMMIT]
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

release=${1:-$(awk '/^[^#]/ { commit = $2 } END { print commit }' Tests/Suites/Releases/releases.txt)}
if ! commit=$(git rev-parse --verify --quiet --short=12 "$release^{commit}" 2>/dev/null); then
    echo "This check compares with commit $release, which this checkout does not have." >&2
    echo "In a shallow clone, run: git fetch --unshallow. In place of a source archive, use git clone." >&2
    exit 1
fi
sources=$PWD/.build/releases/$commit
if [ ! -d "$sources" ]; then
    mkdir -p "$sources.part"
    git archive "$commit" | tar -x -C "$sources.part"
    # With today's versions of the dependencies.
    if [ -f Package.resolved ]; then cp Package.resolved "$sources.part"; fi
    mv "$sources.part" "$sources"
fi
echo "$sources"
