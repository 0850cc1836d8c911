{{/*
The enabled jobs as JSON, by their names in the values. Beside its values, each job has:

  id       its name in the values
  name     the name of its CronJob
  takes    the inputs that the chart sets, as in built-in-playbooks.yaml
  folder   where it keeps its backups; empty if it saves none
*/}}
{{- define "etcd-playbook.jobs" -}}
{{- $jobs := dict -}}
{{- range $id, $values := .Values.jobs -}}
  {{- if and (not (kindIs "invalid" $values)) (dig "enabled" true ($values | default dict)) -}}
    {{- $job := merge (deepCopy $values) (dict "id" $id "name" (printf "%s-%s" $.Release.Name $id) "timeout" "2h") -}}
    {{- if $job.playbookText -}}
      {{- $_ := set $job "takes" (include "etcd-playbook.ownInputs" $job | fromJson) -}}
    {{- else -}}
      {{- $_ := set $job "playbook" ($job.playbook | default $id) -}}
      {{- $_ := set $job "takes" (get ($.Files.Get "built-in-playbooks.yaml" | fromYaml) $job.playbook | default dict) -}}
    {{- end -}}
    {{- $_ := set $job "folder" "" -}}
    {{- if $job.takes.folder -}}
      {{- $place := $.Values.backups.bucket | default (include "etcd-playbook.backupsMount" $.Values.backups) | trimSuffix "/" -}}
      {{- $_ := set $job "folder" (printf "%s/%s/%s" $place $.Release.Namespace $job.name) -}}
    {{- end -}}
    {{- if $job.heartbeat -}}
      {{- $_ := merge $job.heartbeat (dict "key" "heartbeat") -}}
    {{- end -}}
    {{- $_ := set $jobs $id $job -}}
  {{- end -}}
{{- end -}}
{{- toJson $jobs -}}
{{- end -}}

{{/* Where a pod has the claim or the node's directory. The latter keeps its path, so that the log names real files. */}}
{{- define "etcd-playbook.backupsMount" -}}
{{- ternary "/backups" .path (empty .node) -}}
{{- end -}}

{{/* Which of the chart's inputs the playbookText of a job declares, as JSON. */}}
{{- define "etcd-playbook.ownInputs" -}}
{{- $declared := (fromYaml .playbookText).inputs | default dict -}}
{{- $takes := dict "folder" (ternary "folder" "" (hasKey $declared "folder")) -}}
{{- range list "encrypt_for" "notify" "heartbeat" -}}
  {{- $_ := set $takes . (hasKey $declared .) -}}
{{- end -}}
{{- toJson $takes -}}
{{- end -}}

{{/* The seconds of a duration such as 90m, 2h or 8d. */}}
{{- define "etcd-playbook.seconds" -}}
{{- mul (regexFind "[0-9]+" . | atoi) (get (dict "m" 60 "h" 3600 "d" 86400) (regexFind "[mhd]" .)) -}}
{{- end -}}

{{/*
The seconds after its last success at which a job is overdue. The period is never shorter than the longest pause of the
schedule, so that a job which runs on time raises no alert. A run may start an hour late, and then take its timeout.
*/}}
{{- define "etcd-playbook.overdueSeconds" -}}
{{- if .overdueAfter -}}
  {{- include "etcd-playbook.seconds" .overdueAfter -}}
{{- else -}}
  {{- $macros := dict "@hourly" "0 * * * *" "@daily" "0 0 * * *" "@midnight" "0 0 * * *" "@weekly" "0 0 * * 0" "@monthly" "0 0 1 * *" -}}
  {{- $fields := regexSplit "\\s+" (get $macros .schedule | default .schedule | trim | replace "?" "*") -1 -}}
  {{- $period := "" -}}
  {{- if and (eq (len $fields) 5) (eq (index $fields 3) "*") -}}
    {{- $hour := index $fields 1 -}}
    {{- $day := index $fields 2 -}}
    {{- $weekday := index $fields 4 -}}
    {{- if regexMatch "^(\\*/[0-9]+|0?[1-9]|1[0-9]|2[0-8])([,-].*)?$" $day -}}
      {{- $period = "31d" -}}
    {{- else if ne $day "*" -}}
      {{- /* Not every month has this day. */ -}}
    {{- else if ne $weekday "*" -}}
      {{- $period = "7d" -}}
    {{- else if eq $hour "*" -}}
      {{- $period = "1h" -}}
    {{- else if regexMatch "^\\*/[0-9]+$" $hour -}}
      {{- $period = printf "%sh" (trimPrefix "*/" $hour) -}}
    {{- else -}}
      {{- $period = "1d" -}}
    {{- end -}}
  {{- end -}}
  {{- if not $period -}}
    {{- fail (printf "The alert cannot tell the period of the schedule %q. Set jobs.%s.overdueAfter, as in 40d." .schedule .id) -}}
  {{- end -}}
  {{- add (include "etcd-playbook.seconds" $period) (include "etcd-playbook.seconds" .timeout) 3600 -}}
{{- end -}}
{{- end -}}

{{- define "etcd-playbook.labels" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}
