{{- $config := required "config is required: generate the values with `lockstep install --output helm-values`" .Values.config }}
{{- $namespace := dig "agent" "namespace" "lockstep-system" (fromYaml $config) }}
{{- if ne $namespace .Release.Namespace }}
{{- fail (printf "agent.namespace is %s: install with --namespace %s" $namespace $namespace) }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Values.name }}-agent.config
  namespace: {{ .Release.Namespace | quote }}
  {{- include "lockstep.labels" . | nindent 2 }}
data:
  agent.config.yaml: {{ $config | quote }}
