import { uniqueBy } from "../../../../src/core/model/base/collections.ts";
import { type JsonObject, listAt, objectAt } from "../../../../src/core/model/object/json.ts";
import { idOf, isTerminating } from "../../../../src/core/model/object/live-object.ts";
import { applyConditionUpdates, type ConditionUpdate } from "../../base/conditions.ts";
import {
  CONFIG_MAPS,
  isInCollection,
  NAMESPACES,
  SERVICE_ACCOUNTS,
} from "../../kinds/model/collections.ts";
import type { Change, ObjectLocation } from "../../store/object-store.ts";
import {
  type ClusterView,
  type Controller,
  NO_WRITES,
  type ReconcileResult,
} from "../runtime/controller.ts";
import { create, remove, type Write, writeStatus } from "../runtime/writes.ts";

const ROOT_CA_CONFIG_MAP = "kube-root-ca.crt";
/**
 * The most objects deleted in one reconcile. Those deletions trigger another reconcile for the
 * rest.
 */
const BURST_MAX = 200;

/**
 * Gives each namespace its default ServiceAccount and `kube-root-ca.crt`, and deletes all objects in a
 * terminating namespace.
 * @see https://kubernetes.io/docs/concepts/overview/working-with-objects/namespaces/
 */
export function namespaceController(rootCa: string): Controller {
  return {
    name: "namespace-controller",
    userAgent: "kube-controller-manager",
    affectedObjects,
    reconcile: (location, view) => {
      const namespace = view.get(location);
      if (namespace === undefined) return NO_WRITES;
      if (isTerminating(namespace)) return deleteContent(namespace, view);
      return { writes: createDefaultObjects(location.name, rootCa, view) };
    },
  };
}

function affectedObjects({ location, kind }: Change, view: ClusterView): readonly ObjectLocation[] {
  if (isInCollection(location, NAMESPACES)) return [location];
  if (location.namespace === "" || kind === "added") return [];
  const namespaceLocation: ObjectLocation = {
    ...NAMESPACES,
    namespace: "",
    name: location.namespace,
  };
  if (kind === "deleted" && isDefaultObject(location)) return [namespaceLocation];
  const namespace = view.get(namespaceLocation);
  return namespace !== undefined && isTerminating(namespace) ? [namespaceLocation] : [];
}

function isDefaultObject(location: ObjectLocation): boolean {
  return (
    (isInCollection(location, CONFIG_MAPS) && location.name === ROOT_CA_CONFIG_MAP) ||
    (isInCollection(location, SERVICE_ACCOUNTS) && location.name === "default")
  );
}

function createDefaultObjects(
  namespace: string,
  rootCa: string,
  view: ClusterView,
): readonly Write[] {
  const account = {
    apiVersion: "v1",
    kind: "ServiceAccount",
    metadata: { name: "default", namespace },
  };
  const description =
    "Contains a CA bundle that can be used to verify the kube-apiserver when using internal endpoints such as the internal service IP or kubernetes.default.svc. No other usage is guaranteed across distributions of Kubernetes clusters.";
  const rootCaConfigMap = {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: {
      name: ROOT_CA_CONFIG_MAP,
      namespace,
      annotations: { "kubernetes.io/description": description },
    },
    data: { "ca.crt": rootCa },
  };
  return [
    ...(view.get({ ...SERVICE_ACCOUNTS, namespace, name: "default" }) ? [] : [create(account)]),
    ...(view.get({ ...CONFIG_MAPS, namespace, name: ROOT_CA_CONFIG_MAP })
      ? []
      : [create(rootCaConfigMap)]),
  ];
}

function deleteContent(namespace: JsonObject, view: ClusterView): ReconcileResult {
  const remainingContent = contentOf(idOf(namespace).name, view);
  const objects = remainingContent.flatMap((each) => each.objects);
  const objectsToDelete = objects.filter((each) => !isTerminating(each)).slice(0, BURST_MAX);
  if (objectsToDelete.length > 0) {
    return {
      writes: objectsToDelete.map((each) => remove(each, { propagationPolicy: "Background" })),
    };
  }
  if (objects.length > 0) {
    const conditions = contentConditions(namespace, remainingContent, view.now);
    return { writes: writeStatus(namespace, { ...objectAt(namespace, "status"), conditions }) };
  }
  const finalizers = listAt(namespace, "spec", "finalizers").filter(
    (each) => each !== "kubernetes",
  );
  if (finalizers.length === listAt(namespace, "spec", "finalizers").length) return NO_WRITES;
  const object = { ...namespace, spec: { finalizers } };
  return { writes: [{ kind: "update", object, subresource: "finalize" }] };
}

function contentOf(namespace: string, view: ClusterView): readonly RemainingContent[] {
  return uniqueBy(view.resources(), (each) => `${each.group}/${each.plural}`)
    .filter((each) => each.isNamespaced && each.verbs.includes("delete"))
    .map(({ group, plural }) => ({
      group,
      plural,
      objects: view.list({ group, plural }, namespace),
    }))
    .filter(({ objects }) => objects.length > 0);
}

/** The objects of one kind that are still in a namespace. */
interface RemainingContent {
  readonly group: string;
  readonly plural: string;
  readonly objects: readonly JsonObject[];
}

/** The conditions that report what a terminating namespace still contains. */
function contentConditions(
  namespace: JsonObject,
  remainingContent: readonly RemainingContent[],
  now: number,
): readonly JsonObject[] {
  const updates = [
    HEALTHY_CONDITIONS.discovery,
    HEALTHY_CONDITIONS.versions,
    HEALTHY_CONDITIONS.deletion,
    contentRemainingCondition(remainingContent),
    finalizerCondition(remainingContent),
  ];
  return applyConditionUpdates(namespace, updates, now);
}

/** Each of these condition types names a problem, so its healthy status is `False`. */
const HEALTHY_CONDITIONS = {
  discovery: healthyCondition("NamespaceDeletionDiscoveryFailure", {
    reason: "ResourcesDiscovered",
    message: "All resources successfully discovered",
  }),
  versions: healthyCondition("NamespaceDeletionGroupVersionParsingFailure", {
    reason: "ParsedGroupVersions",
    message: "All legacy kube types successfully parsed",
  }),
  deletion: healthyCondition("NamespaceDeletionContentFailure", {
    reason: "ContentDeleted",
    message: "All content successfully deleted, may be waiting on finalization",
  }),
  finalizers: healthyCondition("NamespaceFinalizersRemaining", {
    reason: "ContentHasNoFinalizers",
    message: "All content-preserving finalizers finished",
  }),
};

function healthyCondition(
  type: string,
  reasonAndMessage: { readonly reason: string; readonly message: string },
): ConditionUpdate {
  return { type, status: "False", ...reasonAndMessage };
}

function contentRemainingCondition(remainingContent: readonly RemainingContent[]): ConditionUpdate {
  const counts = remainingContent
    .map((each) => `${each.plural}.${each.group} has ${each.objects.length} resource instances`)
    .toSorted();
  return {
    type: "NamespaceContentRemaining",
    status: "True",
    reason: "SomeResourcesRemain",
    message: `Some resources are remaining: ${counts.join(", ")}`,
  };
}

function finalizerCondition(remainingContent: readonly RemainingContent[]): ConditionUpdate {
  const counts = new Map<string, number>();
  for (const object of remainingContent.flatMap((each) => each.objects)) {
    for (const finalizer of listAt(object, "metadata", "finalizers")) {
      if (typeof finalizer === "string") counts.set(finalizer, (counts.get(finalizer) ?? 0) + 1);
    }
  }
  if (counts.size === 0) return HEALTHY_CONDITIONS.finalizers;
  const descriptions = [...counts].map(([name, count]) => `${name} in ${count} resource instances`);
  return {
    type: "NamespaceFinalizersRemaining",
    status: "True",
    reason: "SomeFinalizersRemain",
    message: `Some content in the namespace has finalizers remaining: ${descriptions.toSorted().join(", ")}`,
  };
}
