# Copy this file to .gitlab-ci.yml. docs/tasks/ci.md explains how to protect the passwords.
# It needs the masked project variables ETCD_READER_PASSWORD and ETCD_ROOT_PASSWORD.
stages: [check, run]

# A new commit does not cancel a run that waits.
workflow: {auto_cancel: {on_new_commit: none}}

validate:
  stage: check
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
  script:
    - etcd-playbook validate --strict playbooks/ --report junit=validate.xml
  artifacts:
    when: always
    reports: {junit: validate.xml}

plan:
  stage: check
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
  variables: {ETCDCTL_USER: reader, ETCDCTL_PASSWORD: $ETCD_READER_PASSWORD}
  script:
    - etcd-playbook plan playbooks/rolling-defragmentation.yaml --cluster /etc/etcd-playbook/production.yaml --skip hashes --report junit=plan.xml --report html=plan.html
  artifacts:
    when: always
    reports: {junit: plan.xml}
    paths: [plan.html]

defragment:
  stage: run
  # Started by hand on the default branch, with "New pipeline".
  rules:
    - if: $CI_PIPELINE_SOURCE == "web" && $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
  # One run at a time; the others wait.
  resource_group: etcd
  # Longer than --max-duration, after which a run stops at a safe point.
  timeout: 1h
  variables: {ETCDCTL_USER: root, ETCDCTL_PASSWORD: $ETCD_ROOT_PASSWORD}
  script:
    - etcd-playbook run playbooks/rolling-defragmentation.yaml --cluster /etc/etcd-playbook/production.yaml --yes --max-duration 50m --report junit=run.xml --report html=run.html
  artifacts:
    when: always
    reports: {junit: run.xml}
    paths: [run.html]
