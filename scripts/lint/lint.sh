#!/usr/bin/env bash
# Checks how the files are written: Swift by swift-format, scripts by lint-scripts.sh. Generated files are left out. And
# whether the planted faults still fit the sources, and pages and comments are in plain English.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

mapfile -t existing < <(scripts/lint/list-files.sh -- Package.swift 'Sources/*.swift' 'Tests/*.swift' 'Benchmarks/*.swift' \
    'Fuzzing/*.swift' | grep -v '\.pb\.swift$')
if [ "${#existing[@]}" -lt 2 ]; then
    echo "lint: found no Swift files to check" >&2
    exit 1
fi

# The formatter is slow, so it reads only the files that have changed since it last found all of them clean.
mkdir -p .build/lint
clean=.build/lint/$({ swift format --version; swift -print-target-info; cat .swift-format; } | sha256sum | cut -c 1-16)
touch "$clean"
digests=$(sha256sum "${existing[@]}" | sort)
mapfile -t changed < <(comm -23 - <(sort "$clean") <<<"$digests" | cut -c 67-)
# It opens all of its files at once, and an ordinary user may have only 1,024 open.
printf '%s\n' "${changed[@]}" | xargs --no-run-if-empty --max-args 400 swift format lint --strict --parallel
printf '%s\n' "$digests" >"$clean"

for script in scripts/{,*/}*.sh .ci/run; do bash -n "$script"; done
scripts/lint/lint-scripts.sh
scripts/test/planted-faults.sh --check

if grep -rnE --include='*.swift' '^[^/]*\basync let\b' Sources; then
    echo 'lint: async let can crash; use alongside or both from Sources/System/SystemTools/ChildTasks.swift' >&2
    exit 1
fi

# A line does one thing. Only a swap needs both assignments at once.
name='[\w.$?\[\] +-]+'
assignment="(^ *|\{ | in |: )(?!\(($name), ($name)\) = \(\3, \2\))\([a-z_][\w.$?\[\] +-]*(, $name)+\) =( \(|$)"
declaration='\b(let|var) \([\w, ]+\)(: \(.*\))? = \(($|([^()]|(\(([^()]|(?-2))*\)))*,)'
if grep -nP "$assignment|$declaration" "${existing[@]}"; then
    echo 'lint: write one assignment in each statement' >&2
    exit 1
fi

# Phrases that readers do not search for, and do not understand at once. Generated pages are left out.
phrases='answers? nobody|gone on with|puts out|anew|nobody can tell|is wanted here|stands above|to go over|once more|mends?'
mapfile -t pages < <(scripts/lint/list-files.sh -- '*.md' | grep -vE '^docs/reference/(actions|commands|validation-errors)\.md$')
mapfile -t sources < <(printf '%s\n' "${existing[@]}" | grep -v '^Tests/')
found=0
grep -nEwi "$phrases" "${pages[@]}" && found=1
grep -nEwi "//.*($phrases)" "${sources[@]}" && found=1
if [ "$found" = 1 ]; then
    echo 'lint: say this in plain English; CONTRIBUTING.md has the rules' >&2
    exit 1
fi
echo "lint: ${#existing[@]} Swift files and the scripts are clean"
