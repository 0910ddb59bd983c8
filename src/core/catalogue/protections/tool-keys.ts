// Sources: docs/user-guide/annotations-and-labels.md in github.com/argoproj/argo-cd, v3.7.0-rc1, and the `api` folders of
// the controllers of Flux 2.10 and of github.com/controlplaneio-fluxcd/flux-operator.

export const IGNORE_FIELDS_KEY = "argocd.argoproj.io/ignore-differences";

/** The annotations of Argo CD, Flux and the Flux Operator. */
const ANNOTATION = /^(?:[^/]*\.)?(?:argocd\.argoproj\.io|fluxcd\.io|fluxcd\.controlplane\.io)\//;

/** Only these controllers take instructions from labels. People make up others for their own selectors. */
const LABEL = /^(?:kustomize|helm)\.toolkit\.fluxcd\.io\//;

/**
 * By prefix, the names that need no warning: Lockstep follows them, the tool writes them, or they change
 * nothing that it deploys. `*` stands for all names.
 */
const KNOWN_NAMES: ReadonlyMap<string, readonly string[]> = new Map(
  Object.entries({
    "argocd.argoproj.io": `hook hook-delete-policy skip-reconcile sync-wave
      application-set-refresh deletion-approved hydrate hydrate-timestamp installation-id instance
      kubernetes-version refresh refresh-timestamp secret-type tracking-id
      auto-label-cluster-info client-side-apply-migration-manager ignore-default-links
      ignore-resource-updates managed-by managed-by-url manifest-generate-paths`,
    "link.argocd.argoproj.io": "*",
    "notice.argocd.argoproj.io": "*",
    "pref.argocd.argoproj.io": "*",
    "kustomize.toolkit.fluxcd.io": "substitute checksum name namespace revision",
    "helm.toolkit.fluxcd.io": "app-version name namespace oci-digest revision",
    "source.toolkit.fluxcd.io": "originRevision revision",
    "source.extensions.fluxcd.io": "externalFinalizer generator reconcileEvery",
    "reconcile.fluxcd.io": "forceAt requestedAt resetAt watch",
    "event.toolkit.fluxcd.io": "*",
    "sharding.fluxcd.io": "*",
    "toolkit.fluxcd.io": "tenant",
    "fluxcd.io": "reconcileAt sync-checksum",
    "helm.fluxcd.io": "antecedent",
    // These set up a cloud identity, and the field that uses one gives a warning itself.
    "credential.auth.fluxcd.io": "*",
    "transit-engine.auth.fluxcd.io": "*",
    "fluxcd.controlplane.io": `checksumFrom copyFrom force reconcile reconcileTimeout
      checksum createdBy name namespace revision suspendedBy reconcileArtifactEvery reconcileEvery`,
    "resourceset.fluxcd.controlplane.io": "name namespace",
  }).map(([prefix, names]) => [prefix, names.split(/\s+/)]),
);

/** Whether Argo CD or Flux may take an instruction from this key, even in a version that Lockstep does not know. */
export function mayInstructTool(field: "annotations" | "labels", key: string): boolean {
  if (!(field === "labels" ? LABEL : ANNOTATION).test(key)) return false;
  const [prefix = "", name = ""] = key.split("/");
  return KNOWN_NAMES.get(prefix)?.some((each) => each === "*" || each === name) !== true;
}
