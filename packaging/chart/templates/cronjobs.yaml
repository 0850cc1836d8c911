{{- if ne (toString .Values.enabled) "false" }}
{{- include "etcd-playbook.check" . }}
{{- end }}
{{- range $job := include "etcd-playbook.jobs" . | fromJson }}
{{- if $job.schedule }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $job.name }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "etcd-playbook.labels" $ | nindent 4 }}
spec:
  schedule: {{ $job.schedule | quote }}
  {{- /* Etc/UTC was the default. It can crash a kube-state-metrics without zone files, which UTC does not need. */}}
  timeZone: {{ $.Values.timeZone | replace "Etc/UTC" "UTC" | quote }}
  {{- /* Left out otherwise, so that a suspension with kubectl survives an upgrade. */}}
  {{- if $job.suspend }}
  suspend: true
  {{- end }}
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 3600
  successfulJobsHistoryLimit: 3
  failedJobsHistoryLimit: 3
  jobTemplate:
    spec: {{- include "etcd-playbook.jobSpec" (dict "job" $job "root" $) | nindent 6 }}
{{- end }}
{{- end }}
