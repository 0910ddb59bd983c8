import { escapePathComponent } from "fast-json-patch";
import { CONTROL_KEYS, CONTROL_PREFIXES, RESTARTED_AT } from "../../../model/base/control-keys.ts";
import { kindKey, type ObjectId } from "../../../model/object/object-id.ts";
import { matchesPattern } from "../fields/pattern.ts";

/** The user's adjustments to the list of paths that are never reverted. */
export interface PreservedPathOptions {
  /** `ownership.revert`: path patterns that are reverted even though they are in the list. */
  readonly revert: readonly string[];
  /** `skipLabels`: extra labels that users set on live objects to pause reconciliation. */
  readonly labels: readonly string[];
  /**
   * Path patterns for the labels and annotations by which Flux or Argo CD tracks its objects. They
   * are preserved so that it can manage the object again.
   */
  readonly toolTrackingPaths?: readonly string[] | undefined;
}

export function preservedPathOptionsOf(rules: {
  readonly revertPaths: readonly string[];
  readonly skipLabels: readonly string[];
  readonly tools?: Pick<PreservedPathOptions, "toolTrackingPaths">;
}): PreservedPathOptions {
  return {
    revert: rules.revertPaths,
    labels: rules.skipLabels,
    toolTrackingPaths: rules.tools?.toolTrackingPaths,
  };
}

/** Lockstep's own restart is never reverted, whatever `ownership.revert` says. */
const RESTARTED_AT_PATH = `/spec/template/metadata/annotations/${escapePathComponent(RESTARTED_AT)}`;

/**
 * Whether a path is preserved when Git does not set it. The server allocates such a field, a
 * controller depends on it, or reverting it would break something.
 */
export function isPreservedPath(
  id: ObjectId,
  path: string,
  options: PreservedPathOptions,
): boolean {
  if (path === RESTARTED_AT_PATH) return true;
  if (options.revert.some((pattern) => matchesPattern(pattern, path))) return false;
  const patterns = (PATTERNS_BY_KIND.get(kindKey(id)) ?? COMMON_PATTERNS).get(rootOf(path)) ?? [];
  return (
    patterns.some((pattern) => matchesPattern(pattern, path)) ||
    options.toolTrackingPaths?.some((pattern) => matchesPattern(pattern, path)) === true ||
    options.labels.some((label) => path === `/metadata/labels/${escapePathComponent(label)}`)
  );
}

/**
 * The first segment of a path, such as `spec`. No pattern in `PRESERVED_PATHS` has a wildcard there.
 */
function rootOf(path: string): string {
  const end = path.indexOf("/", 1);
  return path.slice(1, end < 0 ? path.length : end);
}

interface PreservedPathEntry {
  /** The kinds that the paths apply to. The default is every kind. */
  readonly kinds?: readonly string[];
  readonly paths: readonly string[];
}

/** The path of the CA bundle, by kind. */
export const CA_BUNDLE_PATHS: ReadonlyMap<string, string> = new Map([
  ["APIService.apiregistration.k8s.io", "/spec/caBundle"],
  [
    "CustomResourceDefinition.apiextensions.k8s.io",
    "/spec/conversion/webhook/clientConfig/caBundle",
  ],
  [
    "MutatingWebhookConfiguration.admissionregistration.k8s.io",
    "/webhooks/*/clientConfig/caBundle",
  ],
  [
    "ValidatingWebhookConfiguration.admissionregistration.k8s.io",
    "/webhooks/*/clientConfig/caBundle",
  ],
]);

/** The paths of the pod template in workloads and in a CronJob. */
const POD_TEMPLATE_PATHS = ["/spec/template", "/spec/jobTemplate/spec/template"];

/**
 * The paths that are preserved when Git does not set them.
 *
 * The tracking keys of Argo CD and Flux, such as `argocd.argoproj.io/tracking-id` and
 * `app.kubernetes.io/instance`, are omitted on purpose. Those tools delete objects that have their
 * keys but are not in their repository. So the first sync removes the keys, and the status names
 * the other tool. The exception is a stack that syncs a Flux or Argo CD repository as it is. Its
 * objects are still in the tool's repository, so the keys are preserved through
 * `PreservedPathOptions.toolTrackingPaths`.
 *
 * Service mesh sidecars and VerticalPodAutoscaler resources need no entry. They are either set on
 * pods, or set by a webhook, whose changes have no field manager.
 *
 * @see https://istio.io/latest/docs/setup/additional-setup/sidecar-injection/
 * @see https://kubernetes.io/docs/concepts/workloads/autoscaling/vertical-pod-autoscale/
 */
const PRESERVED_PATHS: readonly PreservedPathEntry[] = [
  // Identity fields. The server never tracks them, so only a forged entry can own one.
  // https://github.com/kubernetes/apimachinery/blob/master/pkg/util/managedfields/internal/stripmeta.go
  {
    paths: [
      "/apiVersion",
      "/kind",
      ...[
        "name",
        "namespace",
        "uid",
        "generation",
        "creationTimestamp",
        "resourceVersion",
        "selfLink",
        "clusterName",
        "managedFields",
      ].map((name) => `/metadata/${name}`),
    ],
  },
  // Set by the server, or through a subresource.
  {
    paths: [
      "/status",
      "/metadata/generateName",
      "/metadata/deletionTimestamp",
      "/metadata/deletionGracePeriodSeconds",
    ],
  },
  // Removing a finalizer skips a controller's cleanup, and removing an owner changes garbage
  // collection. Examples are service.kubernetes.io/load-balancer-cleanup, service.k8s.aws/resources
  // and finalizer.keda.sh.
  // https://kubernetes.io/docs/concepts/overview/working-with-objects/finalizers/
  // https://github.com/kubernetes/enhancements/tree/master/keps/sig-network/980-load-balancer-finalizers
  { paths: ["/metadata/finalizers", "/metadata/ownerReferences"] },
  // Lockstep's control keys, which users and Lockstep set on live objects.
  {
    paths: Object.values(CONTROL_KEYS).flatMap((key) => [
      `/metadata/labels/${escapePathComponent(key)}`,
      `/metadata/annotations/${escapePathComponent(key)}`,
    ]),
  },
  // Helm's record of the release. Without it, Helm refuses to manage the object again.
  // https://github.com/helm/helm/blob/main/pkg/action/validate.go
  { paths: ["/metadata/annotations/meta.helm.sh~1release-*"] },
  // Lockstep's restart annotations, left on a workload after `lockstep release`. Removing them would
  // restart its pods.
  {
    paths: inPodTemplates(
      `/metadata/annotations/${escapePathComponent(CONTROL_PREFIXES.content)}*`,
    ),
  },
  // Set by `kubectl rollout restart`. Reverting it would start another rollout (k9s#3285).
  { paths: inPodTemplates("/metadata/annotations/kubectl.kubernetes.io~1restartedAt") },
  // The rollout history of the Deployment controller, and the DaemonSet's old template generation.
  {
    paths: [
      "/metadata/annotations/deployment.kubernetes.io~1*",
      "/metadata/annotations/deprecated.daemonset.template.generation",
    ],
  },
  // Reloader's restart markers. Removing them would restart every pod.
  // https://github.com/stakater/Reloader
  {
    paths: [
      "/metadata/annotations/reloader.stakater.com~1last-reloaded-from",
      ...inPodTemplates("/metadata/annotations/reloader.stakater.com~1*"),
      ...inPodTemplates("/spec/*/*/env/[name=STAKATER_*]"),
    ],
  },
  // Wave's restart marker. https://github.com/wave-k8s/wave
  { paths: inPodTemplates("/metadata/annotations/wave.pusher.com~1config-hash") },
  // Allocated by the server. They are immutable, or could be given to another Service if removed.
  // https://kubernetes.io/docs/concepts/services-networking/service/
  {
    kinds: ["Service"],
    paths: [
      "/spec/clusterIP",
      "/spec/clusterIPs",
      "/spec/ipFamilies",
      "/spec/ipFamilyPolicy",
      "/spec/healthCheckNodePort",
      "/spec/ports/*/nodePort",
    ],
  },
  // The status that GKE's network endpoint group controller writes.
  // https://cloud.google.com/kubernetes-engine/docs/how-to/standalone-neg
  { kinds: ["Service"], paths: ["/metadata/annotations/cloud.google.com~1neg-status"] },
  // KEDA finds a ScaledObject's metrics by this label, and restores it whenever it is missing.
  // https://github.com/kedacore/keda/blob/main/controllers/keda/scaledobject_controller.go
  // (ensureScaledObjectLabel)
  // KEDA also copies the label to the HPA. Git may declare that HPA, if KEDA took it over.
  // https://github.com/kedacore/keda/blob/main/controllers/keda/hpa.go (updateHPAIfNeeded)
  {
    kinds: ["ScaledObject.keda.sh", "HorizontalPodAutoscaler.autoscaling"],
    paths: ["/metadata/labels/scaledobject.keda.sh~1name"],
  },
  // Requests to Argo CD, which removes them when it is done. Reverting one would cancel it.
  // https://argo-cd.readthedocs.io/en/stable/user-guide/annotations-and-labels/
  // https://github.com/argoproj/argo-cd/blob/master/pkg/apis/application/v1alpha1/types.go
  // (Application.Operation)
  {
    kinds: ["Application.argoproj.io"],
    paths: ["/operation", "/metadata/annotations/argocd.argoproj.io~1refresh"],
  },
  {
    kinds: ["ApplicationSet.argoproj.io"],
    paths: ["/metadata/annotations/argocd.argoproj.io~1application-set-refresh"],
  },
  // The Argo Rollouts controller's annotations, and the request of `kubectl argo rollouts restart`,
  // which stops halfway if it is removed.
  // https://github.com/argoproj/argo-rollouts/blob/master/utils/annotations/annotations.go
  // https://github.com/argoproj/argo-rollouts/blob/master/rollout/restart.go
  {
    kinds: ["Rollout.argoproj.io"],
    paths: [
      "/metadata/annotations/rollout.argoproj.io~1revision",
      "/metadata/annotations/rollout.argoproj.io~1workload-generation",
      "/metadata/annotations/notified.notifications.argoproj.io",
      "/spec/restartAt",
    ],
  },
  // The scheduled node, containers from `kubectl debug`, and the injected service account token.
  // None can be changed or removed.
  // https://kubernetes.io/docs/reference/access-authn-authz/service-accounts-admin/#bound-service-account-token-volume
  {
    kinds: ["Pod"],
    paths: [
      "/spec/nodeName",
      "/spec/ephemeralContainers",
      "/spec/volumes/[name=kube-api-access-*]",
      "/spec/*/*/volumeMounts/[mountPath=~1var~1run~1secrets~1kubernetes.io~1serviceaccount]",
    ],
  },
  // Set by the server on every Namespace. The label holds the name, so a dry-run create under
  // another name would not reveal it as a default.
  // https://kubernetes.io/docs/concepts/overview/working-with-objects/namespaces/#automatic-labelling
  {
    kinds: ["Namespace"],
    paths: ["/metadata/labels/kubernetes.io~1metadata.name", "/spec/finalizers"],
  },
  // The binding of claim and volume. https://kubernetes.io/docs/concepts/storage/persistent-volumes/#binding
  {
    kinds: ["PersistentVolumeClaim"],
    paths: ["/spec/volumeName", "/metadata/annotations/volume.*kubernetes.io~1*"],
  },
  // A restore from a snapshot sets these. They are immutable, so a revert could never succeed.
  { kinds: ["PersistentVolumeClaim"], paths: ["/spec/dataSource", "/spec/dataSourceRef"] },
  { kinds: ["PersistentVolume"], paths: ["/spec/claimRef"] },
  {
    kinds: ["PersistentVolumeClaim", "PersistentVolume"],
    paths: ["/metadata/annotations/pv.kubernetes.io~1*"],
  },
  // The selector and labels that the server generates for a Job.
  // https://kubernetes.io/docs/concepts/workloads/controllers/job/#pod-selector
  {
    kinds: ["Job.batch"],
    paths: [
      "/spec/selector",
      ...["", "/spec/template"].flatMap((prefix) =>
        [
          "controller-uid",
          "job-name",
          "batch.kubernetes.io~1controller-uid",
          "batch.kubernetes.io~1job-name",
        ].map((label) => `${prefix}/metadata/labels/${label}`),
      ),
    ],
  },
  // CA bundles, injected by cert-manager, service meshes and others. Without one, the webhook or
  // API is unreachable. They are matched by path, because the injector's manager name varies and
  // can be forged.
  // https://cert-manager.io/docs/concepts/ca-injector/
  ...[...CA_BUNDLE_PATHS].map(([kind, path]) => ({ kinds: [kind], paths: [path] })),
];

function inPodTemplates(path: string): readonly string[] {
  return POD_TEMPLATE_PATHS.map((template) => `${template}${path}`);
}

/**
 * `PRESERVED_PATHS` indexed by kind and first path segment, because every path of every object is
 * looked up.
 */
const PATTERNS_BY_KIND = new Map(
  PRESERVED_PATHS.flatMap(({ kinds = [] }) => kinds).map((kind) => [kind, patternsByRoot(kind)]),
);
const COMMON_PATTERNS = patternsByRoot("");

function patternsByRoot(kind: string): ReadonlyMap<string, readonly string[]> {
  const patterns = PRESERVED_PATHS.flatMap(({ kinds, paths }) =>
    kinds === undefined || kinds.includes(kind) ? paths : [],
  );
  return Map.groupBy(patterns, rootOf);
}
