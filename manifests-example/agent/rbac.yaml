# Permissions for the stack "shop" in install.yaml. There are no wildcards: add any other kinds to
# lockstep-read and lockstep-write, or in separate roles like ../agent-elastic/rbac.yaml.
#
# Read access is cluster-wide, because the agent lists its objects by label across all namespaces.
# RBAC cannot limit a list by label, so adding "secrets" exposes every Secret in the cluster. Add it
# only for a stack that contains Secrets. Restarts need only the Role lockstep-sources below.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: lockstep-read
rules:
  - apiGroups: [""]
    resources:
      - namespaces
      - configmaps
      - services
      - serviceaccounts
      - persistentvolumeclaims
      - pods # to read running versions
    verbs: ["get", "list", "watch"]
  - apiGroups: ["apps"]
    resources: ["deployments", "statefulsets", "daemonsets", "replicasets"]
    verbs: ["get", "list", "watch"]
  - apiGroups: [""]
    resources: ["events"] # to quote an operator's warning when a custom resource stalls
    verbs: ["list"]
  - apiGroups: ["batch"]
    resources: ["jobs", "cronjobs"]
    verbs: ["get", "list", "watch"]
  - apiGroups: ["storage.k8s.io"]
    resources: ["storageclasses"] # to see if a claim waits for its first pod
    verbs: ["list", "watch"]
  - apiGroups: ["autoscaling"]
    resources: ["horizontalpodautoscalers"] # to find autoscaled workloads
    verbs: ["get", "list", "watch"]
  - apiGroups: ["keda.sh"]
    resources: ["scaledobjects"] # likewise, if KEDA is installed
    verbs: ["list", "watch"]
  - apiGroups: ["networking.k8s.io"]
    resources: ["ingresses", "networkpolicies"]
    verbs: ["get", "list", "watch"]
  - apiGroups: ["policy"]
    resources: ["poddisruptionbudgets"]
    verbs: ["get", "list", "watch"]
  - apiGroups: [""]
    resources: ["limitranges", "resourcequotas"] # to report those that were made outside Git
    verbs: ["get", "list", "watch"]
  - apiGroups: ["rbac.authorization.k8s.io"]
    resources: ["rolebindings"] # likewise
    verbs: ["get", "list", "watch"]
  - apiGroups: ["apiextensions.k8s.io"]
    resources: ["customresourcedefinitions"] # to see if a kind reports observedGeneration
    verbs: ["get", "list", "watch"]
  - apiGroups: ["apiregistration.k8s.io"]
    resources: ["apiservices"] # to tell an unavailable API from a removed one
    verbs: ["list"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: lockstep-read
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: lockstep-read
subjects:
  - kind: ServiceAccount
    name: lockstep
    namespace: lockstep-system
---
# Each stack has a state ConfigMap and a Lease named lockstep-<stack>. The agent cannot change its own
# configuration. "delete" is for `lockstep release shop`. After renaming a stack, also allow "get" and
# "delete" on the old ConfigMap until it is gone, and "delete" on the old Lease.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: lockstep-own
  namespace: lockstep-system
rules:
  - apiGroups: [""]
    resources: ["configmaps"]
    resourceNames: ["lockstep-shop"]
    verbs: ["get", "create", "patch", "delete"]
  - apiGroups: ["coordination.k8s.io"]
    resources: ["leases"]
    verbs: ["get", "create", "patch"]
  - apiGroups: ["coordination.k8s.io"]
    resources: ["leases"]
    resourceNames: ["lockstep-shop", "lockstep-shop.controls"]
    verbs: ["delete"]
  # Digest keys for restarts. RBAC cannot limit "create" by name; to drop that rule, create the Secret
  # yourself, with 32 random bytes in the key k1.
  - apiGroups: [""]
    resources: ["secrets"]
    resourceNames: ["lockstep-digest-keys"]
    verbs: ["get", "list", "watch"]
  # One for each stack that uses Helm, variables or SOPS: the history of its inputs.
  - apiGroups: [""]
    resources: ["secrets"]
    resourceNames: ["lockstep-shop-inputs"]
    verbs: ["get", "patch", "delete"]
  # Optional, one for each stack: see `lockstep explain history.revisions`.
  - apiGroups: [""]
    resources: ["secrets"]
    resourceNames: ["lockstep-shop.revisions"]
    verbs: ["get", "patch", "delete"]
  - apiGroups: [""]
    resources: ["secrets"]
    verbs: ["create"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: lockstep-own
  namespace: lockstep-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: lockstep-own
subjects:
  - kind: ServiceAccount
    name: lockstep
    namespace: lockstep-system
---
# Write access in each namespace where this role is bound. Server-side apply needs "create" and
# "patch"; pruning needs "delete". To prune claims, add "delete" and list the kind in prune.allowKinds.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: lockstep-write
rules:
  - apiGroups: [""]
    resources: ["configmaps", "services", "serviceaccounts"]
    verbs: ["create", "patch", "delete"]
  - apiGroups: [""]
    resources: ["persistentvolumeclaims"]
    verbs: ["create", "patch"]
  - apiGroups: ["apps"]
    resources: ["deployments", "statefulsets", "daemonsets"]
    verbs: ["create", "patch", "delete"]
  - apiGroups: ["batch"]
    resources: ["jobs", "cronjobs"]
    verbs: ["create", "patch", "delete"]
  - apiGroups: ["autoscaling"]
    resources: ["horizontalpodautoscalers"]
    verbs: ["create", "patch", "delete"]
  - apiGroups: ["networking.k8s.io"]
    resources: ["ingresses", "networkpolicies"]
    verbs: ["create", "patch", "delete"]
  - apiGroups: ["policy"]
    resources: ["poddisruptionbudgets"]
    verbs: ["create", "patch", "delete"]
  - apiGroups: [""]
    resources: ["events"]
    verbs: ["create", "patch"]
---
# The namespace must exist before roles can be bound in it. It is also in Git, so the first sync
# takes it over.
apiVersion: v1
kind: Namespace
metadata:
  name: shop
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: lockstep-write
  namespace: shop
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: lockstep-write
subjects:
  - kind: ServiceAccount
    name: lockstep
    namespace: lockstep-system
---
# Optional: restarts pods when a watched Secret changes. This lets the agent read every Secret in the
# namespace. Without it, only ConfigMaps cause restarts. For no Secret access at all, also remove the
# Secret rules from lockstep-own, and set secrets.watch: off and history.revisions: 0.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: lockstep-sources
  namespace: shop
rules:
  - apiGroups: [""]
    resources: ["secrets"]
    verbs: ["get", "list", "watch"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: lockstep-sources
  namespace: shop
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: lockstep-sources
subjects:
  - kind: ServiceAccount
    name: lockstep
    namespace: lockstep-system
---
# Namespace/shop is in Git. The agent may update it, but cannot create namespaces.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: lockstep-namespaces
rules:
  - apiGroups: [""]
    resources: ["namespaces"]
    resourceNames: ["shop"]
    verbs: ["patch"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: lockstep-namespaces
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: lockstep-namespaces
subjects:
  - kind: ServiceAccount
    name: lockstep
    namespace: lockstep-system
