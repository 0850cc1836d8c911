#!/usr/bin/env bash
# Runs `swift build` for the demo, the tests and the checks, which share one build. Arguments go to `swift build`.
#
#   scripts/build.sh --product etcd-playbook
#   scripts/build.sh --show-bin-path
#
# The build is in .build/quick. It compiles each module as a whole, without optimisation, debug information or an index,
# which takes a third of the time of a debug build. After a change, it compiles the changed modules again.
#
# ETCD_PLAYBOOK_BUILD=debug uses the usual debug build instead, which compiles single files again and suits a debugger.
# ETCD_PLAYBOOK_BUILD_FLAGS has further flags, with spaces between them.
set -euo pipefail

read -ra flags <<<"${ETCD_PLAYBOOK_BUILD_FLAGS:-}"
case "${ETCD_PLAYBOOK_BUILD:-quick}" in
    quick)
        flags+=(
            --scratch-path .build/quick -c release -debug-info-format none --disable-index-store
            -Xswiftc -Onone -Xswiftc -enable-testing -Xswiftc -use-ld=lld
            # Otherwise a second process checks the declarations of each module again.
            -Xswiftc -no-emit-module-separately-wmo
        )
        ;;
    debug) ;;
    *)
        echo "There is no build \"$ETCD_PLAYBOOK_BUILD\". Use quick or debug." >&2
        exit 2
        ;;
esac
exec swift build "${flags[@]}" "$@"
