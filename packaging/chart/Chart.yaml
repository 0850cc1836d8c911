apiVersion: v2
name: etcd-playbook
description: Scheduled backups and maintenance of etcd, with alerts, and playbooks after each deployment
type: application
# Both are the version of the command.
version: 0.11.0
appVersion: 0.11.0
# The time zone of a CronJob is stable from this version on.
kubeVersion: ">=1.27.0-0"
keywords: [etcd, backup, defragmentation]
