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

{{/* Labels or annotations. `--set` turns "true" and numbers into types that the API server refuses there. */}}
{{- define "lockstep.strings" -}}
{{- $strings := dict }}
{{- range $key, $value := . }}
{{- if not (kindIs "invalid" $value) }}
{{- $_ := set $strings $key (ternary $value (toJson $value) (kindIs "string" $value)) }}
{{- end }}
{{- end }}
{{- toYaml $strings }}
{{- end }}

{{/* Whether every port of the Service also listens on IPv6. */}}
{{- define "lockstep.isDualStack" -}}
{{- $agent := dig "agent" dict (fromYaml .Values.config) }}
{{- $addresses := list $agent.probes }}
{{- if include "lockstep.hasHooks" . }}{{ $addresses = append $addresses $agent.hooks.listen }}{{ end }}
{{- if include "lockstep.hasAuth" . }}{{ $addresses = append $addresses $agent.page }}{{ end }}
{{- if regexMatch `^(\[::\]:\d+,?)+$` (join "," (toStrings $addresses)) }}true{{ end }}
{{- end }}

{{- define "lockstep.podSecurityContext" -}}
{{- $context := dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- /* `helm upgrade --reuse-values` keeps the defaults of an earlier chart, which had neither key. */}}
{{- if not (or (hasKey .Values "podSecurityContext") (hasKey .Values "extraVolumeMounts")) }}
{{- $context = merge $context (dict "runAsUser" 65532 "fsGroup" 65532) }}
{{- end }}
{{- range $key, $value := .Values.podSecurityContext }}
{{- if not (kindIs "invalid" $value) }}{{ $_ := set $context $key $value }}{{ end }}
{{- end }}
{{- toYaml $context }}
{{- end }}
