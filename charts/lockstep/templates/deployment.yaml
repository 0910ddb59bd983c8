{{- $secret := .Values.credentials.secretName }}
{{- $readinessPort := .Values.readinessPort | default "probes" }}
{{- if not (or (eq $readinessPort "probes") (and (eq $readinessPort "page") (include "lockstep.hasAuth" .))) }}
{{- fail "readinessPort must be probes or, with agent.auth in config, page" }}
{{- end }}
{{- range $key, $_ := pick (.Values.podLabels | default dict) "app.kubernetes.io/name" "app.kubernetes.io/instance" }}
{{- fail (printf "podLabels cannot set %s, which the chart sets" $key) }}
{{- end }}
{{- $env := .Values.env | default list }}
{{- if not (or .Values.workVolume (contains "\"LOCKSTEP_CLONE_DISK_MIB\"" (toJson $env))) }}
{{- $env = append $env (dict "name" "LOCKSTEP_CLONE_DISK_MIB" "value" "1536") }}
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "lockstep.metadata" . | nindent 2 }}
spec:
  {{- if not (kindIs "invalid" .Values.replicas) }}
  replicas: {{ .Values.replicas }}
  {{- end }}
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ .Values.name | quote }}
  template:
    metadata:
      {{- include "lockstep.labels" . | nindent 6 }}
        {{- with fromYaml (include "lockstep.strings" .Values.podLabels) }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.podAnnotations }}
      annotations: {{- include "lockstep.strings" . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ .Values.name | quote }}
      {{- range $key, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "affinity" }}
      {{- with $value }}
      {{ $key }}: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . | quote }}
      {{- end }}
      securityContext: {{- include "lockstep.podSecurityContext" . | nindent 8 }}
      containers:
        - name: lockstep
          image: {{ required "image is required: generate the values with `lockstep install --output helm-values`" .Values.image | quote }}
          args: [run, --config, /etc/lockstep/agent.config.yaml, --log-format, json]
          {{- if or .Values.credentials.env $env }}
          env:
            {{- range .Values.credentials.env }}
            - name: {{ . | quote }}
              valueFrom:
                secretKeyRef:
                  name: {{ $secret | quote }}
                  key: {{ . | quote }}
            {{- end }}
            {{- with $env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- end }}
          ports:
            - name: probes
              containerPort: 8081
            {{- if include "lockstep.hasHooks" . }}
            - name: hooks
              containerPort: 8082
            {{- end }}
            {{- if include "lockstep.hasAuth" . }}
            - name: page
              containerPort: 8080
            {{- end }}
          startupProbe:
            httpGet: { path: /healthz, port: probes }
            timeoutSeconds: 10
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: { path: /healthz, port: probes }
            timeoutSeconds: 10
          readinessProbe:
            httpGet: { path: /readyz, port: {{ $readinessPort }} }
            timeoutSeconds: 10
          lifecycle:
            preStop:
              exec: { command: [sleep, "3"] }
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: config
              mountPath: /etc/lockstep
            - name: work
              mountPath: /work
            {{- if $secret }}
            - name: credentials
              mountPath: /var/run/secrets/lockstep
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: config
          configMap:
            name: {{ .Values.name }}-agent.config
        - name: work
          {{- toYaml (.Values.workVolume | default (dict "emptyDir" (dict "sizeLimit" "2Gi"))) | nindent 10 }}
        {{- if $secret }}
        - name: credentials
          secret:
            secretName: {{ $secret | quote }}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
