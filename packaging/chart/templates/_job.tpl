{{/* The spec of a Job, for a CronJob or a hook. It gets a dict with the job and the root. */}}
{{- define "etcd-playbook.jobSpec" -}}
{{- $job := .job -}}
{{- $values := .root.Values -}}
{{- /* The command waits for an outage itself. A second pod could repeat a change, or miss what the first has found. */ -}}
backoffLimit: 0
{{- /* `snapshot fetch` finds the volume of a hook's backups through its Job. */}}
{{- if not (and $job.isHook $job.folder (not $values.backups.bucket)) }}
ttlSecondsAfterFinished: {{ $values.ttlSecondsAfterFinished | default 604800 | int64 }}
{{- end }}
activeDeadlineSeconds: {{ include "etcd-playbook.seconds" $job.timeout }}
template:
  metadata:
    labels: {{- merge (include "etcd-playbook.labels" .root | fromYaml) $values.podLabels | toYaml | nindent 6 }}
    annotations: {{ toJson $values.podAnnotations }}
  spec:
    restartPolicy: Never
    {{- /* Time for the current call if the node is drained. */}}
    terminationGracePeriodSeconds: 600
    serviceAccountName: {{ $values.serviceAccount.name | default (include "etcd-playbook.fullname" .root) | quote }}
    automountServiceAccountToken: false
    enableServiceLinks: false
    {{- with $values.priorityClassName }}
    priorityClassName: {{ quote . }}
    {{- end }}
    {{- with $values.image.pullSecrets }}
    imagePullSecrets:
      {{- range . }}
      - name: {{ quote . }}
      {{- end }}
    {{- end }}
    {{- include "etcd-playbook.placement" . | nindent 4 }}
    containers:
      - name: etcd-playbook
        image: {{ printf "%s:%s" $values.image.repository ($values.image.tag | default .root.Chart.AppVersion) | quote }}
        imagePullPolicy: {{ $values.image.pullPolicy }}
        {{- /* It is read-only, so a file with a relative path fails instead of vanishing with the pod. */}}
        workingDir: {{ $job.workingDir }}
        args: {{- include "etcd-playbook.args" . | trim | nindent 10 }}
        env: {{- include "etcd-playbook.env" . | trim | nindent 10 }}
        {{- with list (ternary "" $values.backups.secret (empty $job.folder)) $job.secret | compact | uniq }}
        envFrom:
          {{- range . }}
          - secretRef: {name: {{ quote . }}}
          {{- end }}
        {{- end }}
        resources: {{ toJson $values.resources }}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        volumeMounts: {{- include "etcd-playbook.volumeMounts" . | nindent 10 }}
    volumes: {{- include "etcd-playbook.volumes" . | nindent 6 }}
{{- end -}}
