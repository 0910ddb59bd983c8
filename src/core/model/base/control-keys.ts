/** Lockstep's labels and annotations, and the membership label of ApplySet (KEP-3659). */
export const CONTROL_KEYS = {
  after: "lockstep.dev/after",
  version: "lockstep.dev/version",
  mode: "lockstep.dev/mode",
  recreate: "lockstep.dev/recreate",
  takeOver: "lockstep.dev/take-over",
  restart: "lockstep.dev/restart",
  prune: "lockstep.dev/prune",
  skip: "lockstep.dev/skip-reconciliation",
  skipUntil: "lockstep.dev/skip-until",
  revert: "lockstep.dev/revert",
  hotfix: "lockstep.dev/hotfix",
  watchedBy: "lockstep.dev/watched-by",
  /** Label on every applied object: the stack's name. */
  stack: "lockstep.dev/stack",
  /** Annotation on every applied object: the commit from which it was last applied. */
  revision: "lockstep.dev/revision",
  /**
   * Annotation on an object whose manifest depends on more than the commit: the digest of that
   * manifest.
   */
  rendered: "lockstep.dev/rendered",
  /** Annotation on an object of a stack whose `source.path` has changed: the path that it was applied from. */
  sourcePath: "lockstep.dev/source-path",
  /**
   * Annotation with a hash of the chart's inputs. It is set if the object holds a salted password
   * hash, and Lockstep does not know the password.
   */
  hashInputs: "lockstep.dev/hash-inputs",
  /**
   * Annotation on a Secret or ConfigMap: a JSON list of the field managers that wrote its data while its
   * manifest in Git had none.
   */
  filledBy: "lockstep.dev/filled-by",
  /**
   * Annotation on a chart's CRD that someone else installed. Lockstep never prunes such a CRD, or removes or
   * restricts any part of it.
   */
  shared: "lockstep.dev/shared",
  /** Label on every applied object: the ApplySet's id. */
  partOf: "applyset.kubernetes.io/part-of",
} as const;

/**
 * Prefixes of the keys that record a workload's Secrets and ConfigMaps. The suffix identifies one
 * of them.
 */
export const CONTROL_PREFIXES = {
  /**
   * Annotation with the digest of the Secret or ConfigMap that later changes are compared with. It
   * is on the workload, because an annotation on the pod template would restart the pods.
   */
  seen: "lockstep.dev/seen-",
  /** Annotation on the pod template. Changing it restarts the pods. */
  content: "lockstep.dev/content-",
  /** Label on the workload, with the uid of the Secret or ConfigMap as its suffix. */
  source: "source.lockstep.dev/",
} as const;

/**
 * Where a client-side `kubectl apply` keeps its copy of the manifest.
 * @see https://kubernetes.io/docs/reference/labels-annotations-taints/#kubectl-kubernetes-io-last-applied-configuration
 */
export const LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration";
