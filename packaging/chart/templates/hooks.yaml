{{- range $job := include "etcd-playbook.jobs" . | fromJson }}
{{- if and $job.afterDeploy (not $job.suspend) }}
{{- $hook := include "etcd-playbook.hook" $job | fromJson }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $hook.name }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "etcd-playbook.labels" $ | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    {{- /* The log of the last run stays. */}}
    helm.sh/hook-delete-policy: before-hook-creation
spec: {{- include "etcd-playbook.jobSpec" (dict "job" $hook "root" $) | nindent 2 }}
{{- end }}
{{- end }}
