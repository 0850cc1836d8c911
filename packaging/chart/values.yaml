image:
  # The repository of the image. The published chart has it already.
  repository: ""
  # By default, the version of the chart.
  tag: ""
  pullPolicy: IfNotPresent
  # The names of Secrets for a private registry.
  pullSecrets: []

# The cluster. Set controlPlane, or endpoints.
etcd:
  # Use the etcd of a kubeadm control plane. The pods then run on its nodes, as root without capabilities, and mount the
  # etcd CA and the API server's client certificate from /etc/kubernetes/pki.
  controlPlane: false
  # The client URLs of the members. For a control plane, the default is the member of the pod's node, so a job fails
  # while that member is down. List all members to avoid that.
  endpoints: []
  # For an application's etcd: an existing Secret with the TLS files, and their keys in it. If etcd requires no client
  # certificate, set cert and key to "". If the members' CA is a public one, set ca to "".
  tls:
    secret: ""
    ca: ca.crt
    cert: tls.crt
    key: tls.key
  # An existing Secret with the password of the user. Snapshots and maintenance need a user with the role root.
  user: root
  password:
    secret: ""
    key: password

# Where all jobs keep their backups. Set one of bucket, claim and node. Each job gets the folder NAMESPACE/CRONJOB there.
# Removing the release deletes no backup.
backups:
  # s3://BUCKET, or s3://BUCKET/PREFIX.
  bucket: ""
  # An existing Secret with the variables for the bucket: AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION, and
  # AWS_ENDPOINT_URL for a store other than Amazon S3. Leave it out to use the identity of the service account.
  secret: ""
  # An existing PersistentVolumeClaim.
  claim: ""
  # The name of one control plane node, and the directory on it. The jobs that save backups run only on that node.
  node: ""
  path: /var/backups/etcd
  # The age public keys for which every backup is encrypted.
  encryptFor: []

# An existing Secret with the URL of a webhook. It hears of the runs that fail or need attention.
webhook:
  secret: ""
  key: webhook

# A PrometheusRule that alerts when a job is overdue, or its metrics have gone. It needs the Prometheus Operator and
# kube-state-metrics.
alert:
  enabled: false
  # The labels by which your Prometheus selects rules. For kube-prometheus-stack, that is release: ITS-RELEASE-NAME.
  ruleLabels: {}
  # The labels of the alerts.
  labels:
    severity: warning

# Each job is a CronJob with the name RELEASE-JOB, and has these values:
#
#   enabled       false leaves the job out.
#   schedule      A cron schedule. It is required.
#   playbook      The name of a built-in playbook; by default, the name of the job.
#   playbookText  Your own playbook instead, as in --set-file jobs.NAME.playbookText=FILE. If it declares the inputs
#                 folder, encrypt_for, notify and heartbeat, the chart sets them.
#   inputs        The other inputs of the playbook, such as {keep: 14}.
#   args          More flags for `etcd-playbook run`, such as [--confirm, NAME].
#   secret        An existing Secret whose keys become environment variables, for the secrets of a playbook.
#   heartbeat     {secret: NAME, key: KEY} of a URL that is called after each successful run. The default key is heartbeat.
#   timeout       When Kubernetes stops a run, as in 90m; 2h by default.
#   overdueAfter  How long after the last success the alert fires, as in 36h or 8d. By default, that is the schedule's
#                 period, plus the timeout, plus an hour.
jobs:
  backup:
    schedule: "30 2 * * *"
timeZone: Etc/UTC

# The pods get no token for the Kubernetes API. The service account matters only as an identity for the bucket.
serviceAccount:
  # An existing service account. By default, the chart creates one with the name of the release.
  name: ""
  # For that new one, such as eks.amazonaws.com/role-arn.
  annotations: {}

# Environment variables that are no secrets, such as AWS_REGION, AWS_CA_BUNDLE or HTTPS_PROXY.
env: {}
resources:
  requests: {cpu: 100m, memory: 128Mi}
podLabels: {}
podAnnotations: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
# For further files, such as the CA certificate of the bucket's server.
extraVolumes: []
extraVolumeMounts: []
