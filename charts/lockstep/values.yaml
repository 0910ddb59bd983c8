# `lockstep install --output helm-values` generates name, image, config, credentials and rbac.

# Name of the ServiceAccount, Deployment and Service. `lockstep check` expects it to equal agent.name.
name: lockstep
# Required. There is no published image.
image: ""
# Required: the text of agent.config.yaml, as rewritten for the pod.
config: ""

credentials:
  # An existing Secret, mounted at /var/run/secrets/lockstep.
  secretName: ""
  # Keys of that Secret that become environment variables.
  env: []

rbac:
  # Grants everything in the whole cluster, as `lockstep install --rbac cluster` does, instead of the rules below.
  clusterWide: false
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

# The volume of agent.workDir, such as a persistentVolumeClaim or an ephemeral volume. If empty, an emptyDir of 2Gi.
workVolume: {}

# If unset, one replica, and `kubectl scale` survives an upgrade.
replicas: null
resources:
  requests:
    cpu: 50m
    memory: 128Mi
  limits:
    memory: 1Gi
# More environment variables, such as HTTPS_PROXY.
env: []
serviceAccountAnnotations: {}
podAnnotations: {}
imagePullSecrets: []
nodeSelector: {}
tolerations: []
affinity: {}
