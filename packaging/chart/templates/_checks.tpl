{{/* Refuses the values that cannot work, or that would scatter, lose or expose backups. values.schema.json checks the types. */}}
{{- define "etcd-playbook.check" -}}
{{- if not .Values.image.repository -}}
  {{- fail "This copy of the chart names no image. Set image.repository to the repository that has your image." -}}
{{- end -}}
{{- include "etcd-playbook.checkCluster" .Values.etcd -}}
{{- include "etcd-playbook.checkPlace" .Values -}}
{{- range $name, $_ := .Values.env -}}
  {{- if regexMatch "^(ETCD_PLAYBOOK_INPUT_.*|ETCDCTL_(USER|PASSWORD|AUTH_JWT_TOKEN)|AWS_(SECRET_ACCESS_KEY|SESSION_TOKEN))$" $name -}}
    {{- fail (printf "env.%s would be readable in the CronJob. Put credentials and URLs into a Secret, and other inputs into the inputs of a job." $name) -}}
  {{- end -}}
{{- end -}}
{{- $jobs := include "etcd-playbook.jobs" . | fromJson -}}
{{- if not $jobs -}}
  {{- fail "No job is enabled, so the release would do nothing. Add one to jobs." -}}
{{- end -}}
{{- $heartbeats := dict -}}
{{- range $job := $jobs -}}
  {{- include "etcd-playbook.checkPlaybook" (dict "job" $job "root" $) -}}
  {{- include "etcd-playbook.checkJob" (dict "job" $job "root" $) -}}
  {{- with $job.heartbeat -}}
    {{- $source := printf "%s/%s" .secret .key -}}
    {{- if hasKey $heartbeats $source -}}
      {{- fail (printf "The jobs %s and %s have the same heartbeat, so the success of one would hide the failure of the other. Give each job its own URL." (get $heartbeats $source) $job.id) -}}
    {{- end -}}
    {{- $_ := set $heartbeats $source $job.id -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{- define "etcd-playbook.checkCluster" -}}
{{- if not (or .controlPlane .endpoints) -}}
  {{- fail "The values name no cluster. Set etcd.controlPlane=true for the etcd of kubeadm, or etcd.endpoints for an application's etcd." -}}
{{- end -}}
{{- if and .controlPlane .tls.secret -}}
  {{- fail "With etcd.controlPlane, the certificates come from the node. Remove etcd.tls.secret, or use etcd.endpoints without etcd.controlPlane." -}}
{{- end -}}
{{- if ne (empty .tls.cert) (empty .tls.key) -}}
  {{- fail "A client certificate needs its key. Set both etcd.tls.cert and etcd.tls.key, or neither." -}}
{{- end -}}
{{- end -}}

{{- define "etcd-playbook.checkPlace" -}}
{{- if gt (len (compact (list .backups.bucket .backups.claim .backups.node))) 1 -}}
  {{- fail "The backups have more than one place, and a restore reads only one. Set only one of backups.bucket, backups.claim and backups.node." -}}
{{- end -}}
{{- if and .backups.node (not .etcd.controlPlane) -}}
  {{- fail "backups.node needs a directory of the host, which the restricted pods of an application's etcd cannot use. Set backups.claim instead; its volume can be a local one." -}}
{{- end -}}
{{- range .backups.encryptFor -}}
  {{- if not (regexMatch "^age1[0-9a-z]{58}$" .) -}}
    {{- fail "An entry of backups.encryptFor is not an age public key. Pass the output of age-keygen -y FILE, which begins with age1, and never the secret key." -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{- define "etcd-playbook.checkPlaybook" -}}
{{- $job := .job -}}
{{- $builtIn := .root.Files.Get "built-in-playbooks.yaml" | fromYaml -}}
{{- if not $job.playbookText -}}
  {{- if not (hasKey $builtIn $job.playbook) -}}
    {{- fail (printf "The chart cannot schedule a built-in playbook %q. Set jobs.%s.playbook to one of %s, or pass your own as playbookText." $job.playbook $job.id (keys $builtIn | sortAlpha | join ", ")) -}}
  {{- end -}}
{{- else if $job.playbook -}}
  {{- fail (printf "jobs.%s has both playbook and playbookText. Remove one of them." $job.id) -}}
{{- else -}}
  {{- $playbook := fromYaml $job.playbookText -}}
  {{- if not $playbook.steps -}}
    {{- fail (printf "jobs.%s.playbookText is not a playbook with steps. Check the file with etcd-playbook validate, and pass it with --set-file." $job.id) -}}
  {{- end -}}
  {{- if and (kindIs "map" $playbook.notify) (regexMatch "://" (toJson (pick $playbook.notify "url" "heartbeat"))) -}}
    {{- fail (printf "jobs.%s.playbookText has a URL under notify, which would be readable in a ConfigMap. Declare the inputs notify and heartbeat, which the chart sets from Secrets." $job.id) -}}
  {{- end -}}
  {{- include "etcd-playbook.checkSteps" (dict "steps" $playbook.steps "job" $job "builtIn" $builtIn "encrypts" .root.Values.backups.encryptFor) -}}
{{- end -}}
{{- end -}}

{{/* Each step of the operator's playbook that saves a backup must use the job's folder and the release's keys. */}}
{{- define "etcd-playbook.checkSteps" -}}
{{- range $step := .steps -}}
  {{- $arguments := dict -}}
  {{- if has $step.action (list "snapshot" "export") -}}
    {{- $arguments = dict "folder" "to" "keys" "encrypt-for" -}}
  {{- else if $step.include -}}
    {{- $called := trimPrefix "built-in:" $step.include -}}
    {{- if not (hasKey $.builtIn $called) -}}
      {{- fail (printf "jobs.%s.playbookText includes %s, but a job has only one file, and can call only these built-in playbooks: %s. Copy the steps into the playbook." $.job.id $step.include (keys $.builtIn | sortAlpha | join ", ")) -}}
    {{- end -}}
    {{- $arguments = dict "folder" (get $.builtIn $called).folder "keys" "encrypt_for" -}}
  {{- end -}}
  {{- if $arguments.folder -}}
    {{- $with := $step.with | default dict -}}
    {{- $target := get $with $arguments.folder | toString -}}
    {{- if or (not $.job.folder) (not (regexMatch "^\\$\\{\\{ *inputs\\.(second_)?folder *\\}\\}(/|$)" $target)) (contains "/.." $target) -}}
      {{- fail (printf "A step of jobs.%s.playbookText saves a backup outside the job's folder. Declare the input folder, and begin the step's argument %q with ${{ inputs.folder }}." $.job.id $arguments.folder) -}}
    {{- end -}}
    {{- if and $.encrypts (not (regexMatch "^\\$\\{\\{ *inputs\\.encrypt_for *\\}\\}$" (get $with $arguments.keys | toString))) -}}
      {{- fail (printf "A step of jobs.%s.playbookText would ignore backups.encryptFor. Declare the input encrypt_for, and set the step's argument %q to ${{ inputs.encrypt_for }}." $.job.id $arguments.keys) -}}
    {{- end -}}
  {{- end -}}
  {{- range $group := list $step.block $step.rescue $step.always -}}
    {{- if kindIs "map" $group -}}
      {{- $group = $group.steps -}}
    {{- end -}}
    {{- include "etcd-playbook.checkSteps" (set (omit $ "steps") "steps" $group) -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{- define "etcd-playbook.checkJob" -}}
{{- $job := .job -}}
{{- $backups := .root.Values.backups -}}
{{- if not $job.schedule -}}
  {{- fail (printf "The job %s has no schedule. Set jobs.%s.schedule, as in \"30 2 * * 0\"." $job.id $job.id) -}}
{{- end -}}
{{- if gt (len $job.name) 52 -}}
  {{- fail (printf "The name of the CronJob %s has more than 52 characters. Shorten the name of the release or of the job." $job.name) -}}
{{- end -}}
{{- if $job.folder -}}
  {{- if not (or $backups.bucket $backups.claim $backups.node) -}}
    {{- fail (printf "The backups of the job %s have no place, so they would be lost with its pod. Set backups.bucket, backups.claim or backups.node." $job.id) -}}
  {{- end -}}
  {{- if and $backups.encryptFor (not $job.takes.encrypt_for) -}}
    {{- fail (printf "The playbook of the job %s has no input encrypt_for, so its backups would not be encrypted. Pass a playbook with that input as playbookText." $job.id) -}}
  {{- end -}}
{{- end -}}
{{- if and $job.heartbeat (not $job.takes.heartbeat) -}}
  {{- fail (printf "The playbook of the job %s has no input heartbeat, so it would never call the URL. Use alert.enabled, or pass a playbook with that input as playbookText." $job.id) -}}
{{- end -}}
{{- range $name, $_ := $job.inputs -}}
  {{- if and $job.folder (has $name (list "folder" $job.takes.folder)) -}}
    {{- fail (printf "jobs.%s.inputs.%s would scatter the backups, and two jobs in one folder would delete each other's files. Remove it: each job gets its own folder of the place in backups." $job.id $name) -}}
  {{- else if eq $name "encrypt_for" -}}
    {{- fail (printf "jobs.%s.inputs.encrypt_for would replace the release's encryption. Set backups.encryptFor instead." $job.id) -}}
  {{- else if has $name (list "notify" "heartbeat") -}}
    {{- fail (printf "jobs.%s.inputs.%s would be readable in the CronJob. Put the URL into a Secret, and set %s.secret." $job.id $name (ternary "webhook" (printf "jobs.%s.heartbeat" $job.id) (eq $name "notify"))) -}}
  {{- else if not (or $job.playbookText (has $name $job.takes.others)) -}}
    {{- fail (printf "The playbook %s has no input %q, so each run would fail. In jobs.%s.inputs, you can set %s." $job.playbook $name $job.id (join ", " $job.takes.others)) -}}
  {{- end -}}
{{- end -}}
{{- range $job.args -}}
  {{- if regexMatch "^--(set|inputs|user)(=|$)" . -}}
    {{- fail (printf "jobs.%s.args has %s, which would bypass the checks of the chart. Set jobs.%s.inputs, or etcd.user and etcd.password." $job.id (regexFind "^--[a-z]+" .) $job.id) -}}
  {{- end -}}
{{- end -}}
{{- end -}}
