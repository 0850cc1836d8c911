#!/usr/bin/env bash
# Deploys each environment to a temporary cluster, with new passwords, and checks the result.
set -euo pipefail

check() {
    local context=$1 name
    local flags=(--context "$context" --inputs env/common.yaml --inputs "env/$context.yaml")
    mkdir -p "secrets/$context" etcd-playbook
    for name in root database.password $(sed -n 's/^  - name: //p' "env/$context.yaml"); do
        od -An -N16 -tx1 /dev/urandom | tr -d ' ' >"secrets/$context/$name"
    done
    cat >etcd-playbook/contexts.yaml <<END
contexts:
  $context:
    endpoints: [$ETCDCTL_ENDPOINTS]
    username: root
    password: {file: $PWD/secrets/$context/root}
END
    unset ETCDCTL_ENDPOINTS

    etcd-playbook plan playbooks/deploy.yaml "${flags[@]}" --out reviewed.plan
    etcd-playbook run reviewed.plan --context "$context" --confirm deploy
    etcd-playbook run playbooks/nightly.yaml "${flags[@]}" --confirm nightly
    # Exits with 2 if a second deployment would change anything.
    etcd-playbook plan playbooks/deploy.yaml "${flags[@]}" --detailed-exitcode
}
export -f check

# A copy keeps the test away from real secrets, contexts and journals.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp -r "$(dirname "$0")"/{config,env,lib,migrations,playbooks,templates} "$work"
cd "$work"
export XDG_CONFIG_HOME=$work XDG_STATE_HOME=$work
umask 077

etcd-playbook validate --strict playbooks/
for context in staging production; do
    etcd-playbook sandbox -- bash -euc "check $context"
done
