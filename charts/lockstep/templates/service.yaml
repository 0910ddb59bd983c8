apiVersion: v1
kind: Service
metadata:
  {{- include "lockstep.metadata" . | nindent 2 }}
  {{- with (.Values.service | default dict).annotations }}
  annotations: {{- include "lockstep.strings" . | nindent 4 }}
  {{- end }}
spec:
  {{- if include "lockstep.isDualStack" . }}
  ipFamilyPolicy: PreferDualStack
  {{- end }}
  selector:
    app.kubernetes.io/name: {{ .Values.name | quote }}
  ports:
    - name: probes
      port: 8081
    {{- if include "lockstep.hasHooks" . }}
    - name: hooks
      port: 8082
    {{- end }}
    {{- if include "lockstep.hasAuth" . }}
    - name: page
      port: 8080
    {{- end }}
