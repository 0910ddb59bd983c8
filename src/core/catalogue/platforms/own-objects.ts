/** Objects that a platform creates and maintains. An object must meet every condition of an entry. */
export interface PlatformObjects {
  readonly platform: string;
  readonly kinds?: readonly string[];
  readonly namespace?: string;
  readonly names?: readonly string[];
  /** A field manager that has written the object. */
  readonly manager?: string;
  /** A label of the live object that does not come from Git. */
  readonly label?: string;
  /** A Helm chart may install an object of the same name, which is then an ordinary one. */
  readonly isAddOn?: true;
  /** What others add stays even under `ownership.strict`. */
  readonly overridesStrict?: true;
  /** An atomic list to which others add items, and the fields that identify an item. */
  readonly sharedList?: { readonly path: readonly string[]; readonly keys: readonly string[] };
}

const RBAC_KINDS = ["ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding"].map(
  (kind) => `${kind}.rbac.authorization.k8s.io`,
);
const ADD_ON = {
  kinds: ["ConfigMap", "DaemonSet.apps", "Deployment.apps", "Service", "ServiceAccount"],
  namespace: "kube-system",
  isAddOn: true,
} as const;
const ADD_ON_MANAGER = { platform: "the add-on manager", label: "addonmanager.kubernetes.io/mode" };
const K3S_ADD_ON = { platform: "K3s", label: "objectset.rio.cattle.io/hash" };
const platform = "Kubernetes";

export const PLATFORM_OBJECTS: readonly PlatformObjects[] = [
  // https://github.com/kubernetes/api/blob/HEAD/core/v1/types.go
  {
    platform,
    kinds: ["Node"],
    overridesStrict: true,
    sharedList: { path: ["spec", "taints"], keys: ["key", "effect"] },
  },
  // https://github.com/kubernetes/kubernetes/tree/HEAD/pkg/controller
  {
    platform,
    kinds: ["ServiceAccount"],
    names: ["default"],
    sharedList: { path: ["imagePullSecrets"], keys: ["name"] },
  },
  { platform, kinds: ["ConfigMap"], names: ["kube-root-ca.crt"] },
  // https://github.com/kubernetes/kubernetes/tree/HEAD/pkg/controlplane/controller
  {
    platform,
    kinds: ["Namespace"],
    names: ["default", "kube-node-lease", "kube-public", "kube-system"],
  },
  { platform, kinds: ["Service"], namespace: "default", names: ["kubernetes"] },
  {
    platform,
    kinds: [...RBAC_KINDS, "ConfigMap", "PriorityClass.scheduling.k8s.io"],
    manager: "kube-apiserver",
  },
  { platform, manager: "api-priority-and-fairness-config-producer-v1" },
  // https://github.com/kubernetes/kubernetes/tree/HEAD/cmd/kubeadm/app/phases/addons
  { platform, ...ADD_ON, names: ["coredns", "kube-dns", "kube-proxy"] },
  { platform: "kubeadm", manager: "kubeadm" },
  // https://docs.aws.amazon.com/eks/latest/userguide/kubernetes-field-management.html
  { platform: "Amazon EKS", ...ADD_ON, names: ["aws-auth", "aws-node"] },
  { platform: "Amazon EKS", manager: "eks" },
  // https://github.com/openshift/cluster-version-operator
  { platform: "OpenShift", manager: "cluster-version-operator" },
  // https://github.com/kubernetes/kubernetes/tree/HEAD/cluster/addons/addon-manager
  // https://github.com/k3s-io/k3s/blob/HEAD/pkg/deploy/controller.go
  ...[ADD_ON_MANAGER, K3S_ADD_ON].flatMap((installer) => [
    { ...installer, namespace: "kube-system", isAddOn: true as const },
    { ...installer, kinds: ["StorageClass.storage.k8s.io"], isAddOn: true as const },
  ]),
];
