{{- $secret := .Values.credentials.secretName }}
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
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ .Values.name | quote }}
      {{- range $key, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "affinity" }}
      {{- with $value }}
      {{ $key }}: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: lockstep
          image: {{ required "image is required: generate the values with `lockstep install --output helm-values`" .Values.image | quote }}
          args: [run, --config, /etc/lockstep/agent.config.yaml, --log-format, json]
          {{- if or .Values.credentials.env .Values.env }}
          env:
            {{- range .Values.credentials.env }}
            - name: {{ . | quote }}
              valueFrom:
                secretKeyRef:
                  name: {{ $secret | quote }}
                  key: {{ . | quote }}
            {{- end }}
            {{- with .Values.env }}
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
          livenessProbe:
            httpGet: { path: /healthz, port: probes }
            timeoutSeconds: 10
          readinessProbe:
            httpGet: { path: /readyz, port: probes }
            timeoutSeconds: 10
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
