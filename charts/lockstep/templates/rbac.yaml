apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "lockstep.metadata" . | nindent 2 }}
  {{- with .Values.serviceAccountAnnotations }}
  annotations: {{- include "lockstep.strings" . | nindent 4 }}
  {{- end }}
{{- $name := printf "%s-agent:%s" .Values.name .Release.Namespace }}
{{- $roles := merge (dict "" .Values.rbac.cluster) .Values.rbac.namespaces }}
{{- if eq (toString .Values.rbac.clusterWide) "true" }}
{{- $roles = dict "" (list (dict "apiGroups" (list "*") "resources" (list "*") "verbs" (list "*"))) }}
{{- end }}
{{- range $namespace, $rules := $roles }}
{{- if $rules }}
{{- $kind := ternary "ClusterRole" "Role" (empty $namespace) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}
metadata:
  name: {{ $name | quote }}
  {{- with $namespace }}
  namespace: {{ . | quote }}
  {{- end }}
  {{- include "lockstep.labels" $ | nindent 2 }}
    {{- if and (empty $namespace) (eq (toString $.Values.rbac.namespaceWide) "true") }}
    install.lockstep.dev/rbac: namespaces
    {{- end }}
rules: {{- toYaml $rules | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}Binding
metadata:
  name: {{ $name | quote }}
  {{- with $namespace }}
  namespace: {{ . | quote }}
  {{- end }}
  {{- include "lockstep.labels" $ | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ $kind }}
  name: {{ $name | quote }}
subjects:
  - kind: ServiceAccount
    name: {{ $.Values.name | quote }}
    namespace: {{ $.Release.Namespace | quote }}
{{- end }}
{{- end }}
