{{- range $job := include "etcd-playbook.jobs" . | fromJson }}
{{- if $job.playbookText }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $job.name }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "etcd-playbook.labels" $ | nindent 4 }}
data:
  playbook.yaml: {{ toRawJson $job.playbookText }}
{{- end }}
{{- end }}
