# A continuous backup, with the container image. The Secret etcd-client has ca.crt, tls.crt and tls.key.
# Without a persistent volume, each start begins a new history with a new snapshot.
apiVersion: apps/v1
kind: Deployment
metadata: {name: etcd-follower, namespace: etcd}
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector: {matchLabels: {app: etcd-follower}}
  template:
    metadata: {labels: {app: etcd-follower}}
    spec:
      automountServiceAccountToken: false
      securityContext: {runAsNonRoot: true, runAsUser: 10001, fsGroup: 10001, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: follow
          image: registry.example/etcd-playbook:VERSION
          args: [follow, --to, "s3://backups/etcd/prod", --moments, 7d]
          envFrom: [{secretRef: {name: etcd-backup-store}}]  # AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION
          env:
            - {name: ETCDCTL_ENDPOINTS, value: "https://etcd-0.etcd:2379,https://etcd-1.etcd:2379,https://etcd-2.etcd:2379"}
            - {name: ETCDCTL_CACERT, value: /tls/ca.crt}
            - {name: ETCDCTL_CERT, value: /tls/tls.crt}
            - {name: ETCDCTL_KEY, value: /tls/tls.key}
            - {name: XDG_STATE_HOME, value: /var/lib}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: tls, mountPath: /tls, readOnly: true}
            - {name: state, mountPath: /var/lib/etcd-playbook}
            - {name: temporary, mountPath: /tmp}
      volumes:
        - {name: tls, secret: {secretName: etcd-client, defaultMode: 0440}}
        - {name: state, persistentVolumeClaim: {claimName: etcd-follower}}
        - {name: temporary, emptyDir: {}}
