#!/bin/sh
# Stands in for etcd in the unit lane, so that a test that starts a cluster there fails on every machine.
[ "${1:-}" = --version ] ||
    echo 'The unit lane has no etcd. Put this test into a top-level suite whose name ends in Clusters;' \
        'see "Lanes of tests" in docs/contributing/testing.md.' >&2
exit 1
