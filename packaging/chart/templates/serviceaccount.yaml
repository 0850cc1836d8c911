{{- if and (include "etcd-playbook.jobs" . | fromJson) (not .Values.serviceAccount.name) }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "etcd-playbook.fullname" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "etcd-playbook.labels" . | nindent 4 }}
  annotations: {{ toJson .Values.serviceAccount.annotations }}
automountServiceAccountToken: false
{{- end }}
