# The built-in playbooks that suit a schedule, each with those of its inputs that the chart sets. `folder` is the name of
# the input for the folder of the backups. A test compares this file with the playbooks.
application-users: {}
backup: {folder: folder, encrypt_for: true, notify: true, heartbeat: true}
check-control-plane: {}
health-check: {}
kubeadm-weekly: {folder: backups, encrypt_for: true, notify: true, heartbeat: true}
rolling-defragmentation: {notify: true, heartbeat: true}
space-recovery: {folder: backup}
