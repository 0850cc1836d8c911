{{- if .Values.alert.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ .Release.Name | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- merge (deepCopy .Values.alert.ruleLabels) (include "etcd-playbook.labels" . | fromYaml) | toYaml | nindent 4 }}
spec:
  groups:
    - name: etcd-playbook
      rules:
        {{- range $job := include "etcd-playbook.jobs" . | fromJson }}
        {{- if $job.schedule }}
        {{- $namespace := $.Release.Namespace }}
        {{- $selector := printf "{namespace=%q, cronjob=%q}" $namespace $job.name }}
        {{- /* A job that has never succeeded counts from its creation. */}}
        {{- $since := printf "max(kube_cronjob_status_last_successful_time%s) or max(kube_cronjob_created%s)" $selector $selector }}
        {{- $labels := merge (dict "namespace" $namespace "cronjob" $job.name) $.Values.alert.labels }}
        - alert: EtcdPlaybookJobOverdue
          expr: {{ printf "time() - (%s) > %s" $since (include "etcd-playbook.overdueSeconds" $job) | quote }}
          for: 5m
          labels: {{ toJson $labels }}
          annotations:
            summary: The etcd job {{ $namespace }}/{{ $job.name }} is overdue.
            description: >-
              It has not succeeded for {{ "{{ $value | humanizeDuration }}" }}. Read the log of its last pod. If there is
              none, run "kubectl -n {{ $namespace }} describe cronjob {{ $job.name }}". Kubernetes cannot create a job
              while its own etcd is out of space, so also run "etcd-playbook health" on a control plane node.
        - alert: EtcdPlaybookJobMetricsMissing
          expr: {{ printf "absent(%s)" $since | quote }}
          for: 30m
          labels: {{ toJson $labels }}
          annotations:
            summary: It is unknown whether the etcd job {{ $namespace }}/{{ $job.name }} runs.
            description: >-
              Prometheus has no metrics of this CronJob. Check that the CronJob exists, and that Prometheus scrapes
              kube-state-metrics.
        {{- end }}
        {{- end }}
{{- end }}
