{{- define "lockstep.labels" -}}
labels:
  app.kubernetes.io/name: {{ .Values.name | quote }}
  app.kubernetes.io/instance: {{ .Release.Namespace | quote }}
{{- end }}

{{- define "lockstep.metadata" -}}
name: {{ .Values.name | quote }}
namespace: {{ .Release.Namespace | quote }}
{{ include "lockstep.labels" . }}
{{- end }}

{{- define "lockstep.hasHooks" -}}
{{ if dig "agent" "hooks" false (fromYaml .Values.config) }}true{{ end }}
{{- end }}

{{- define "lockstep.hasAuth" -}}
{{ if kindIs "map" (dig "agent" "auth" false (fromYaml .Values.config)) }}true{{ end }}
{{- end }}
