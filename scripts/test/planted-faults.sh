#!/usr/bin/env bash
# Plants one fault after the other into a copy of the sources, and demands that the tests named for it fail: tests that
# cannot fail prove nothing. Each fault is a patch of Tests/PlantedFaults; its head says what is wrong and which tests
# are to notice, as patterns that begin with their target.
#
# All patches are compiled together, once. A patch changes the behaviour only while isPlanted("NAME") is true.
#
#   scripts/test/planted-faults.sh               all of them
#   scripts/test/planted-faults.sh NAME…         some, by the names of their files without .patch
#   scripts/test/planted-faults.sh --check       whether each still fits the sources, and no more
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
# Only the command that is built here can show the faults.
unset ETCD_PLAYBOOK

copy=$PWD/.build/planted-faults
staged=$copy.new
# The name of the only file in this directory is the fault that is in effect.
switches=$copy/.build/switches
# A copy inside the repository is none of git's business.
export GIT_CEILING_DIRECTORIES="$PWD/.build"

check() {
    local patch call
    for patch in Tests/PlantedFaults/*.patch; do
        call="isPlanted(\"$(basename "$patch" .patch)\")"
        git apply --check "$patch" || { echo "$patch no longer fits the sources: update it" >&2; exit 1; }
        grep -q '^Tests: .' "$patch" || { echo "$patch names no tests" >&2; exit 1; }
        grep -qF "$call" "$patch" || { echo "$patch must depend on $call" >&2; exit 1; }
    done
}

# Writes the sources with all patches to $staged.
stage() {
    local patch module
    rm -rf "$staged"
    mkdir -p "$staged"
    scripts/lint/list-files.sh -z | tar --null --files-from=- -cf - | tar -xf - -C "$staged"
    for patch in "$PWD"/Tests/PlantedFaults/*.patch; do git -C "$staged" apply "$patch"; done
    sed -n 's|^+++ b/||p' Tests/PlantedFaults/*.patch | cut -d / -f 1-3 | sort -u | while read -r module; do
        cat >"$staged/$module/IsPlanted.swift" <<END
import Glibc

func isPlanted(_ name: String) -> Bool { access(#"$switches/"# + name, F_OK) == 0 }
END
    done
}

# Files that have not changed keep their times, so that they are not compiled again.
refresh() {
    stage
    rsync --recursive --links --perms --checksum --delete --exclude /.build "$staged/" "$copy"
    rm -rf "$staged" "$switches"
    mkdir -p "$switches"
    if [ -d .tools ]; then ln -s "$PWD/.tools" "$copy/.tools"; fi
}

# Runs tests in the copy, with the samples of the gate. Returns 0 if they pass, and 1 if they fail, crash or hang.
run() {
    if "$copy/scripts/test.sh" unit servers "$@" >"$copy/test.log" 2>&1 </dev/null; then return 0; fi
    if grep -qE '^FAILED: [0-9]+ tests passed' "$copy/test.log"; then return 1; fi
    tail -n 20 "$copy/test.log" >&2
    echo "The tests did not run: $*" >&2
    exit 1
}

tests_of() { sed -n 's/^Tests: //p' "$copy/Tests/PlantedFaults/$1.patch"; }

check
if [ "${1:-}" = --check ]; then exit 0; fi
scripts/setup/install-dependencies.sh rsync
[ -x .tools/etcd-3.5.1/etcd ] || { echo "One fault shows only on etcd 3.5.1. Run make tools to install it." >&2; exit 1; }

names=("$@")
if [ "${#names[@]}" = 0 ]; then
    for patch in Tests/PlantedFaults/*.patch; do names+=("$(basename "$patch" .patch)"); done
fi

refresh
# Only the targets of these tests are compiled.
ETCD_PLAYBOOK_TEST_TARGETS=$(sed -n 's/^Tests: //p' Tests/PlantedFaults/*.patch | tr '|' '\n' | cut -d . -f 1 | paste -sd ,)
export ETCD_PLAYBOOK_TEST_TARGETS
filters=()
for name in "${names[@]}"; do filters+=(--filter "$(tests_of "$name")"); done
echo "Building the tests in $copy, and running them without a fault."
if ! run "${filters[@]}"; then
    tail -n 40 "$copy/test.log" >&2
    echo "These tests fail without a planted fault." >&2
    exit 1
fi
missed=()
for name in "${names[@]}"; do
    tests=$(tests_of "$name")
    touch "$switches/$name"
    # After its first failure, a test may wait many minutes for a cluster that the fault has broken.
    if run --filter "$tests" --until-failure; then
        missed+=("$name")
        echo "$name: NOT noticed by $tests"
    else
        echo "$name: noticed by $tests; $(sed -n '$s/^FAILED: //p' "$copy/test.log")"
    fi
    rm "$switches/$name"
done
if [ "${#missed[@]}" -gt 0 ]; then
    echo "Nobody noticed: ${missed[*]}" >&2
    exit 1
fi
echo "Each of ${#names[@]} planted faults is noticed."
