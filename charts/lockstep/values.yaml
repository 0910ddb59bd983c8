# `lockstep install --output helm-values` generates name, image, config, credentials, rbac and readinessPort.

# Name of the ServiceAccount, Deployment and Service. `lockstep check` expects it to equal agent.name.
name: lockstep
# Required. There is no published image.
image: ""
# Required: the text of agent.config.yaml, as rewritten for the pod.
config: ""

credentials:
  # An existing Secret, mounted at /var/run/secrets/lockstep.
  secretName: ""
  # Keys of that Secret that become environment variables. Unlike its files, they change only with a new pod.
  env: []

rbac:
  # Grants everything in the whole cluster, as `lockstep install --rbac cluster` does, instead of the rules below.
  clusterWide: false
  # Records that the rules below come from `lockstep install --rbac namespaces`, so that the next `install` keeps that choice.
  namespaceWide: false
  # Rules of the ClusterRole.
  cluster: []
  # Rules of the Role in each namespace. The namespaces must exist.
  namespaces: {}

# An Ingress for the host of agent.pageUrl. It needs agent.auth.
ingress:
  enabled: false
  className: ""
  annotations: {}
  # The Secret with the certificate. If empty, <name>-tls.
  tlsSecretName: ""

# Adds an admission policy, so that drift names the person who made it. The cluster must serve MutatingAdmissionPolicy.
recordUsers: false

service:
  annotations: {}

# The port of the readiness probe: probes, or page. GKE's Ingress takes its health check only from a probe on the page's
# port. That needs agent.auth, and an image that serves /readyz there.
readinessPort: probes

# The volume of agent.workDir, such as a persistentVolumeClaim or an ephemeral volume. If empty, an emptyDir of 2Gi.
# For a volume of your own, set LOCKSTEP_CLONE_DISK_MIB in env to three quarters of its size.
workVolume: {}
# More volumes of the pod, and their mounts in the agent's container.
extraVolumes: []
extraVolumeMounts: []

# If unset, one replica, and `kubectl scale` survives an upgrade.
replicas: null
resources:
  requests:
    cpu: 50m
    memory: 256Mi
  limits:
    memory: 1Gi
# More environment variables, such as HTTPS_PROXY.
env: []
serviceAccountAnnotations: {}
podAnnotations: {}
podLabels: {}
# On OpenShift, which assigns the ids, set runAsUser and fsGroup to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  fsGroup: 65532
  seccompProfile:
    type: RuntimeDefault
priorityClassName: ""
imagePullSecrets: []
nodeSelector: {}
tolerations: []
affinity: {}
