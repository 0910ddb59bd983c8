import { type JsonObject, objectAt } from "../../../src/core/model/object/json.ts";
import { idOf } from "../../../src/core/model/object/live-object.ts";
import { admin } from "../cluster/real-cluster.ts";
import { kubectl } from "../kubectl/kubectl.ts";
import { withMetadata } from "../manifests/kube-manifests.ts";

/** A tool that managed the objects before Lockstep. */
export interface EarlierTool {
  readonly name: string;
  /** The tool's field manager. */
  readonly manager: string;
  /** Lockstep's display name for the tool. Empty if the tool is not a GitOps agent. */
  readonly displayName: string;
  /** The label and annotation keys by which the tool tracks its objects. */
  readonly trackingKeys: readonly string[];
  /** Writes one object as the tool does at each of its reconciliations. */
  install(namespace: string, manifest: JsonObject): Promise<void>;
}

const LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration";
const FLUX_LABELS = {
  "kustomize.toolkit.fluxcd.io/name": "apps",
  "kustomize.toolkit.fluxcd.io/namespace": "flux-system",
};
const HELM_LABELS = {
  "app.kubernetes.io/managed-by": "Helm",
  "helm.toolkit.fluxcd.io/name": "apps",
  "helm.toolkit.fluxcd.io/namespace": "flux-system",
};
const HELM_ANNOTATIONS = {
  "meta.helm.sh/release-name": "apps",
  "meta.helm.sh/release-namespace": "shop",
};
const TRACKING_ANNOTATION = "argocd.argoproj.io/tracking-id";

/**
 * The tools to take over from. kubectl really runs. Flux and Argo CD are imitated by their field
 * managers, requests, labels and annotations.
 * @see
 * https://fluxcd.io/flux/components/kustomize/kustomizations/#controlling-the-apply-behavior-of-resources
 * @see https://argo-cd.readthedocs.io/en/stable/user-guide/resource_tracking/
 */
export const EARLIER_TOOLS: readonly EarlierTool[] = [
  {
    name: "kubectl apply",
    manager: "kubectl-client-side-apply",
    displayName: "",
    trackingKeys: [LAST_APPLIED],
    install: async (namespace, manifest) => runKubectl(["apply"], namespace, manifest),
  },
  {
    name: "kubectl apply --server-side",
    manager: "kubectl",
    displayName: "",
    trackingKeys: [],
    install: async (namespace, manifest) =>
      runKubectl(["apply", "--server-side"], namespace, manifest),
  },
  {
    name: "Flux (Kustomization)",
    manager: "kustomize-controller",
    displayName: "Flux (Kustomization flux-system/apps)",
    trackingKeys: Object.keys(FLUX_LABELS),
    async install(namespace, manifest) {
      const body = inNamespace(namespace, withMetadata(manifest, { labels: FLUX_LABELS }));
      await admin().apply(body, { fieldManager: "kustomize-controller", force: true });
    },
  },
  {
    name: "Flux (HelmRelease)",
    manager: "helm-controller",
    displayName: "Flux (HelmRelease flux-system/apps)",
    // Helm's own label and annotations stay, because it refuses to manage the object again without them.
    trackingKeys: Object.keys(HELM_LABELS).filter((key) => key.startsWith("helm.toolkit.")),
    async install(namespace, manifest) {
      const trackingMetadata = { labels: HELM_LABELS, annotations: HELM_ANNOTATIONS };
      await admin().create(inNamespace(namespace, withMetadata(manifest, trackingMetadata)), {
        fieldManager: "helm-controller",
      });
    },
  },
  {
    name: "Argo CD (client-side apply)",
    manager: "argocd-controller",
    displayName: "Argo CD (Application apps)",
    trackingKeys: [TRACKING_ANNOTATION, LAST_APPLIED],
    async install(namespace, manifest) {
      const trackedManifest = inNamespace(
        namespace,
        withMetadata(manifest, { annotations: trackingAnnotationOf(namespace, manifest) }),
      );
      const annotations = { [LAST_APPLIED]: JSON.stringify(trackedManifest) };
      await admin().create(withMetadata(trackedManifest, { annotations }), {
        fieldManager: "argocd-controller",
      });
    },
  },
  {
    name: "Argo CD (server-side apply, label tracking)",
    manager: "argocd-controller",
    displayName: "Argo CD (Application apps)",
    trackingKeys: ["app.kubernetes.io/instance"],
    async install(namespace, manifest) {
      const labels = { "app.kubernetes.io/instance": "apps" };
      const body = inNamespace(namespace, withMetadata(manifest, { labels }));
      await admin().apply(body, { fieldManager: "argocd-controller", force: true });
    },
  },
];

function trackingAnnotationOf(namespace: string, manifest: JsonObject): JsonObject {
  const { group, kind, name } = idOf(manifest);
  return { [TRACKING_ANNOTATION]: `apps:${group}/${kind}:${namespace}/${name}` };
}

function inNamespace(namespace: string, manifest: JsonObject): JsonObject {
  return { ...manifest, metadata: { ...objectAt(manifest, "metadata"), namespace } };
}

async function runKubectl(
  command: readonly string[],
  namespace: string,
  manifest: JsonObject,
): Promise<void> {
  const input = JSON.stringify(manifest);
  const { code, stderr } = await kubectl([...command, "-n", namespace, "-f", "-"], { input });
  if (code !== 0) throw new Error(stderr);
}
