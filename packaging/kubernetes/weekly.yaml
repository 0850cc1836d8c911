# Runs the playbook kubeadm-weekly every Sunday on one of the control plane nodes that kubeadm installed. The snapshots
# and journals are on that node.
apiVersion: v1
kind: Namespace
metadata:
  name: etcd-playbook
  labels:
    # Files of the host require this. A user who may create pods here can read all Secrets of the cluster.
    pod-security.kubernetes.io/enforce: privileged
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: etcd-weekly, namespace: etcd-playbook}
spec:
  schedule: "30 2 * * 0"
  timeZone: UTC
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 3600
  successfulJobsHistoryLimit: 3
  failedJobsHistoryLimit: 3
  jobTemplate:
    spec:
      backoffLimit: 0
      activeDeadlineSeconds: 7200
      template:
        spec:
          restartPolicy: Never
          # Time for the current call if the node is drained.
          terminationGracePeriodSeconds: 600
          automountServiceAccountToken: false
          enableServiceLinks: false
          nodeSelector: {node-role.kubernetes.io/control-plane: ""}
          tolerations:
            - {key: node-role.kubernetes.io/control-plane, operator: Exists, effect: NoSchedule}
          # Only root can read etcd's keys. It has no capabilities, so it can read and write only its own files.
          securityContext: {runAsUser: 0, runAsGroup: 0, seccompProfile: {type: RuntimeDefault}}
          containers:
            - name: etcd-playbook
              image: etcd-playbook
              args:
                - run
                - /playbooks/kubeadm-weekly.yaml
                - --set
                - min_reclaim_share=10%
                - --set
                # The brackets are for IPv6, and do no harm with IPv4.
                - endpoints=https://[$(NODE_IP)]:2379
                - --wait-reachable
                - 3m
                - --yes
                - --progress
                - plain
              env:
                - {name: NODE_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
                - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
                - {name: ETCD_PLAYBOOK_POD_JOB, value: $(NAMESPACE)/etcd-weekly}
              resources:
                requests: {cpu: 100m, memory: 128Mi}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              volumeMounts:
                - {name: ca, mountPath: /etc/kubernetes/pki/etcd/ca.crt, readOnly: true}
                - {name: certificate, mountPath: /etc/kubernetes/pki/etcd/healthcheck-client.crt, readOnly: true}
                - {name: key, mountPath: /etc/kubernetes/pki/etcd/healthcheck-client.key, readOnly: true}
                - {name: backups, mountPath: /var/backups/etcd}
                - {name: journals, mountPath: /var/lib/etcd-playbook}
          volumes:
            - {name: ca, hostPath: {path: /etc/kubernetes/pki/etcd/ca.crt, type: File}}
            # The certificate of the API server, so that the run notices when that one expires.
            - {name: certificate, hostPath: {path: /etc/kubernetes/pki/apiserver-etcd-client.crt, type: File}}
            - {name: key, hostPath: {path: /etc/kubernetes/pki/apiserver-etcd-client.key, type: File}}
            - {name: backups, hostPath: {path: /var/backups/etcd, type: DirectoryOrCreate}}
            # Not /var/lib/etcd-playbook, which belongs to the user of the systemd units.
            - {name: journals, hostPath: {path: /var/lib/etcd-playbook-cronjob, type: DirectoryOrCreate}}
