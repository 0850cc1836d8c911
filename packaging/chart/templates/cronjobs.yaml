{{- include "etcd-playbook.check" . }}
{{- range $job := include "etcd-playbook.jobs" . | fromJson }}
{{- $pod := dict "job" $job "root" $ }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $job.name }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "etcd-playbook.labels" $ | nindent 4 }}
spec:
  schedule: {{ $job.schedule | quote }}
  timeZone: {{ $.Values.timeZone | quote }}
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 3600
  successfulJobsHistoryLimit: 3
  failedJobsHistoryLimit: 3
  jobTemplate:
    spec:
      backoffLimit: 0
      activeDeadlineSeconds: {{ include "etcd-playbook.seconds" $job.timeout }}
      template:
        metadata:
          labels: {{- merge (include "etcd-playbook.labels" $ | fromYaml) $.Values.podLabels | toYaml | nindent 12 }}
          annotations: {{ toJson $.Values.podAnnotations }}
        spec:
          restartPolicy: Never
          {{- /* Time for the current call if the node is drained. */}}
          terminationGracePeriodSeconds: 600
          serviceAccountName: {{ $.Values.serviceAccount.name | default $.Release.Name | quote }}
          automountServiceAccountToken: false
          enableServiceLinks: false
          {{- with $.Values.priorityClassName }}
          priorityClassName: {{ quote . }}
          {{- end }}
          {{- with $.Values.image.pullSecrets }}
          imagePullSecrets:
            {{- range . }}
            - name: {{ quote . }}
            {{- end }}
          {{- end }}
          {{- include "etcd-playbook.placement" $pod | nindent 10 }}
          containers:
            - name: etcd-playbook
              image: {{ printf "%s:%s" $.Values.image.repository ($.Values.image.tag | default $.Chart.AppVersion) | quote }}
              imagePullPolicy: {{ $.Values.image.pullPolicy }}
              {{- /* It is read-only, so a file with a relative path fails instead of vanishing with the pod. */}}
              workingDir: /
              args: {{- include "etcd-playbook.args" $pod | trim | nindent 16 }}
              env: {{- include "etcd-playbook.env" $pod | trim | nindent 16 }}
              {{- with list (ternary "" $.Values.backups.secret (empty $job.folder)) $job.secret | compact | uniq }}
              envFrom:
                {{- range . }}
                - secretRef: {name: {{ quote . }}}
                {{- end }}
              {{- end }}
              resources: {{ toJson $.Values.resources }}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              volumeMounts: {{- include "etcd-playbook.volumeMounts" $pod | nindent 16 }}
          volumes: {{- include "etcd-playbook.volumes" $pod | nindent 12 }}
{{- end }}
