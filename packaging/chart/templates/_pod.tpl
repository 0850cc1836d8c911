{{/* The parts of a job's pod. Each gets a dict with the job and the root. */}}

{{- define "etcd-playbook.args" -}}
{{- $job := .job -}}
{{- $inputs := deepCopy ($job.inputs | default dict) -}}
{{- if $job.folder -}}
  {{- $_ := set $inputs $job.takes.folder $job.folder -}}
{{- end -}}
{{- if and $job.takes.encrypt_for .root.Values.backups.encryptFor -}}
  {{- $_ := set $inputs "encrypt_for" .root.Values.backups.encryptFor -}}
{{- end -}}
{{- $args := list "run" (ternary (printf "/playbooks/%s.yaml" $job.playbook) (printf "/own/%s.yaml" $job.id) (empty $job.playbookText)) -}}
{{- range $name, $value := $inputs -}}
  {{- $args = concat $args (list "--set" (printf "%s=%s" $name (ternary $value (toRawJson $value) (kindIs "string" $value)))) -}}
{{- end -}}
{{- /* Kubernetes would replace $(NAME) by a variable, which may be a secret. */ -}}
{{- range concat $args (list "--yes" "--progress" "plain") ($job.args | default list) }}
- {{ replace "$" "$$" . | quote }}
{{- end }}
{{- end -}}

{{- define "etcd-playbook.env" -}}
{{- $etcd := .root.Values.etcd -}}
{{- if $etcd.endpoints }}
- {name: ETCDCTL_ENDPOINTS, value: {{ join "," $etcd.endpoints | quote }}}
{{- else }}
- {name: NODE_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
{{- /* The brackets are for IPv6, and do no harm with IPv4. */}}
- {name: ETCDCTL_ENDPOINTS, value: "https://[$(NODE_IP)]:2379"}
{{- end }}
{{- if or $etcd.controlPlane (and $etcd.tls.secret $etcd.tls.ca) }}
- {name: ETCDCTL_CACERT, value: /tls/ca.crt}
{{- end }}
{{- if or $etcd.controlPlane (and $etcd.tls.secret $etcd.tls.cert) }}
- {name: ETCDCTL_CERT, value: /tls/tls.crt}
- {name: ETCDCTL_KEY, value: /tls/tls.key}
{{- end }}
{{- if $etcd.password.secret }}
- {name: ETCDCTL_USER, value: {{ $etcd.user | quote }}}
{{ include "etcd-playbook.fromSecret" (list "ETCDCTL_PASSWORD" $etcd.password) }}
{{- end }}
{{- if and .root.Values.webhook.secret .job.takes.notify }}
{{ include "etcd-playbook.fromSecret" (list "ETCD_PLAYBOOK_INPUT_NOTIFY" .root.Values.webhook) }}
{{- end }}
{{- with .job.heartbeat }}
{{ include "etcd-playbook.fromSecret" (list "ETCD_PLAYBOOK_INPUT_HEARTBEAT" .) }}
{{- end }}
{{- range $name, $value := .root.Values.env }}
- {name: {{ $name | quote }}, value: {{ $value | quote }}}
{{- end }}
{{- end -}}

{{/* A variable from a key of a Secret. It gets the variable's name, and the values with secret and key. */}}
{{- define "etcd-playbook.fromSecret" -}}
- {name: {{ first . }}, valueFrom: {secretKeyRef: {name: {{ (last .).secret | quote }}, key: {{ (last .).key | quote }}}}}
{{- end -}}

{{- define "etcd-playbook.volumeMounts" -}}
- {name: journals, mountPath: /var/lib/etcd-playbook}
- {name: temporary, mountPath: /tmp}
{{- if .root.Values.etcd.controlPlane }}
- {name: ca, mountPath: /tls/ca.crt, readOnly: true}
- {name: certificate, mountPath: /tls/tls.crt, readOnly: true}
- {name: key, mountPath: /tls/tls.key, readOnly: true}
{{- else if .root.Values.etcd.tls.secret }}
- {name: tls, mountPath: /tls, readOnly: true}
{{- end }}
{{- if and .job.folder (not .root.Values.backups.bucket) }}
- {name: backups, mountPath: {{ include "etcd-playbook.backupsMount" .root.Values.backups | quote }}}
{{- end }}
{{- if .job.playbookText }}
- {name: playbook, mountPath: /own/{{ .job.id }}.yaml, subPath: playbook.yaml, readOnly: true}
{{- end }}
{{- with .root.Values.extraVolumeMounts }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{- define "etcd-playbook.volumes" -}}
{{- $values := .root.Values -}}
- {name: journals, emptyDir: {}}
- {name: temporary, emptyDir: {}}
{{- if $values.etcd.controlPlane }}
- {name: ca, hostPath: {path: /etc/kubernetes/pki/etcd/ca.crt, type: File}}
{{- /* The certificate of the API server, so that a run notices when that one expires. */}}
- {name: certificate, hostPath: {path: /etc/kubernetes/pki/apiserver-etcd-client.crt, type: File}}
- {name: key, hostPath: {path: /etc/kubernetes/pki/apiserver-etcd-client.key, type: File}}
{{- else if $values.etcd.tls.secret }}
- name: tls
  secret:
    secretName: {{ $values.etcd.tls.secret | quote }}
    defaultMode: {{ 0440 }}
    items:
      {{- range $path, $key := dict "ca.crt" $values.etcd.tls.ca "tls.crt" $values.etcd.tls.cert "tls.key" $values.etcd.tls.key }}
      {{- if $key }}
      - {key: {{ $key | quote }}, path: {{ $path }}}
      {{- end }}
      {{- end }}
{{- end }}
{{- if and .job.folder $values.backups.claim }}
- {name: backups, persistentVolumeClaim: {claimName: {{ $values.backups.claim | quote }}}}
{{- else if and .job.folder $values.backups.node }}
- {name: backups, hostPath: {path: {{ $values.backups.path | quote }}, type: DirectoryOrCreate}}
{{- end }}
{{- if .job.playbookText }}
- {name: playbook, configMap: {name: {{ .job.name }}}}
{{- end }}
{{- with $values.extraVolumes }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{/* Where the pod runs, and as which user. */}}
{{- define "etcd-playbook.placement" -}}
{{- $values := .root.Values -}}
{{- $selector := deepCopy $values.nodeSelector -}}
{{- $tolerations := $values.tolerations -}}
securityContext:
  seccompProfile: {type: RuntimeDefault}
  {{- if $values.etcd.controlPlane }}
  {{- $role := "node-role.kubernetes.io/control-plane" }}
  {{- $_ := set $selector $role "" }}
  {{- $tolerations = append $tolerations (dict "key" $role "operator" "Exists" "effect" "NoSchedule") }}
  {{- /* Only root can read etcd's keys. It has no capabilities, so it can read and write only its own files. */}}
  runAsUser: 0
  runAsGroup: 0
  {{- else }}
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  {{- /* Otherwise each start would let the group read and write the earlier backups. */}}
  fsGroupChangePolicy: OnRootMismatch
  {{- end }}
nodeSelector: {{ toJson $selector }}
tolerations: {{ toJson $tolerations }}
{{- if and .job.folder $values.backups.node }}
affinity:
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      nodeSelectorTerms:
        - matchFields: [{key: metadata.name, operator: In, values: [{{ $values.backups.node | quote }}]}]
{{- end }}
{{- end -}}
