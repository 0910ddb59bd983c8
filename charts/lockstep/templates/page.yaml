{{- if include "lockstep.hasAuth" . }}
{{- range $role, $verbs := dict "viewer" (list "get") "operator" (list "get" "sync" "rollback" "suspend" "resume" "hotfix" "restart" "retry" "fetch") }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $.Values.name }}-{{ $role }}
  {{- include "lockstep.labels" $ | nindent 2 }}
rules:
  - apiGroups: [lockstep.dev]
    resources: [stacks]
    verbs: {{ toJson $verbs }}
{{- end }}
{{- end }}
{{- $ingress := .Values.ingress | default dict }}
{{- if $ingress.enabled }}
{{- $url := dig "agent" "pageUrl" "" (fromYaml .Values.config) }}
{{- if not (and (include "lockstep.hasAuth" .) (hasPrefix "https://" $url)) }}
{{- fail "ingress.enabled needs agent.auth and an https:// agent.pageUrl in config" }}
{{- end }}
{{- $host := (urlParse $url).hostname | lower }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  {{- include "lockstep.metadata" . | nindent 2 }}
  {{- with $ingress.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with $ingress.className }}
  ingressClassName: {{ . | quote }}
  {{- end }}
  tls:
    - hosts: [{{ $host | quote }}]
      secretName: {{ $ingress.tlsSecretName | default (printf "%s-tls" .Values.name) | quote }}
  rules:
    - host: {{ $host | quote }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: {{ .Values.name | quote }}
                port:
                  name: page
{{- end }}
