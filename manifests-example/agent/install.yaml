# Runs Lockstep in the cluster; `lockstep install` generates this. Set your repository in the ConfigMap and your
# image in the Deployment, adapt rbac.yaml, then run:
#   kubectl apply --server-side -f manifests-example/agent/
apiVersion: v1
kind: Namespace
metadata:
  name: lockstep-system
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: lockstep
  namespace: lockstep-system
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: agent-config
  namespace: lockstep-system
data:
  agent.config.yaml: |
    cluster:
      name: production
      connect: in-cluster
    agent:
      namespace: lockstep-system
      workDir: /work
      page: 127.0.0.1:8080
      probes: "[::]:8081"
    stacks:
      - name: shop
        source:
          url: https://git.example/team/stack.git
          branch: main
          path: shop
          username: lockstep
          tokenFile: /var/run/secrets/git/token
          # caFile: /var/run/secrets/git/ca.crt   # for a server with a private CA
        namespace: shop
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: lockstep
  namespace: lockstep-system
  labels:
    app.kubernetes.io/name: lockstep
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: lockstep
  template:
    metadata:
      labels:
        app.kubernetes.io/name: lockstep
    spec:
      serviceAccountName: lockstep
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: lockstep
          image: lockstep:0.7.0
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
          ports:
            - name: probes
              containerPort: 8081
          startupProbe:
            httpGet:
              path: /healthz
              port: probes
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet:
              path: /healthz
              port: probes
          readinessProbe:
            httpGet:
              path: /readyz
              port: probes
          resources:
            requests:
              cpu: 50m
              memory: 128Mi
            limits:
              memory: 1Gi
          volumeMounts:
            - name: config
              mountPath: /etc/lockstep
            - name: work
              mountPath: /work
            - name: git
              mountPath: /var/run/secrets/git
              readOnly: true
      volumes:
        - name: config
          configMap:
            name: agent-config
        - name: work
          emptyDir:
            sizeLimit: 2Gi
        # kubectl -n lockstep-system create secret generic lockstep-git --from-file=token
        - name: git
          secret:
            secretName: lockstep-git
            optional: true
