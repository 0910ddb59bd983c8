import { uniqueBy } from "../../../../src/core/base/collections.ts";
import { type JsonObject, listAt, objectAt } from "../../../../src/core/object/json.ts";
import { idOf, isTerminating } from "../../../../src/core/object/live-object.ts";
import { conditionsWith, type Finding } from "../../base/conditions.ts";
import { CONFIG_MAPS, isOf, NAMESPACES, SERVICE_ACCOUNTS } from "../../kinds/model/collections.ts";
import type { Change, Place } from "../../store/object-store.ts";
import {
  type ClusterView,
  type Controller,
  type Decision,
  SETTLED,
} from "../runtime/controller.ts";
import { create, remove, type Write, writeStatus } from "../runtime/writes.ts";

const ROOT_CA = "kube-root-ca.crt";
/** The most objects deleted in one reconcile. Their deletion triggers the next one. */
const BURST = 200;

/**
 * Gives each namespace its default ServiceAccount and `kube-root-ca.crt`, and empties those that are being deleted.
 * @see https://kubernetes.io/docs/concepts/overview/working-with-objects/namespaces/
 */
export function namespaceController(rootCa: string): Controller {
  return {
    name: "namespace-controller",
    userAgent: "kube-controller-manager",
    concerns,
    decide: (place, view) => {
      const namespace = view.get(place);
      if (namespace === undefined) return SETTLED;
      if (isTerminating(namespace)) return empty(namespace, view);
      return { writes: furnish(place.name, rootCa, view) };
    },
  };
}

function concerns({ place, kind }: Change, view: ClusterView): readonly Place[] {
  if (isOf(place, NAMESPACES)) return [place];
  if (place.namespace === "" || kind === "added") return [];
  const owner: Place = { ...NAMESPACES, namespace: "", name: place.namespace };
  if (kind === "deleted" && isFurniture(place)) return [owner];
  const namespace = view.get(owner);
  return namespace !== undefined && isTerminating(namespace) ? [owner] : [];
}

function isFurniture(place: Place): boolean {
  return (
    (isOf(place, CONFIG_MAPS) && place.name === ROOT_CA) ||
    (isOf(place, SERVICE_ACCOUNTS) && place.name === "default")
  );
}

function furnish(namespace: string, rootCa: string, view: ClusterView): readonly Write[] {
  const account = {
    apiVersion: "v1",
    kind: "ServiceAccount",
    metadata: { name: "default", namespace },
  };
  const description =
    "Contains a CA bundle that can be used to verify the kube-apiserver when using internal endpoints such as the internal service IP or kubernetes.default.svc. No other usage is guaranteed across distributions of Kubernetes clusters.";
  const bundle = {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: {
      name: ROOT_CA,
      namespace,
      annotations: { "kubernetes.io/description": description },
    },
    data: { "ca.crt": rootCa },
  };
  return [
    ...(view.get({ ...SERVICE_ACCOUNTS, namespace, name: "default" }) ? [] : [create(account)]),
    ...(view.get({ ...CONFIG_MAPS, namespace, name: ROOT_CA }) ? [] : [create(bundle)]),
  ];
}

function empty(namespace: JsonObject, view: ClusterView): Decision {
  const remaining = contentOf(idOf(namespace).name, view);
  const objects = remaining.flatMap((each) => each.objects);
  const untouched = objects.filter((each) => !isTerminating(each)).slice(0, BURST);
  if (untouched.length > 0) {
    return { writes: untouched.map((each) => remove(each, { propagationPolicy: "Background" })) };
  }
  if (objects.length > 0) {
    const conditions = contentConditions(namespace, remaining, view.now);
    return { writes: writeStatus(namespace, { ...objectAt(namespace, "status"), conditions }) };
  }
  const finalizers = listAt(namespace, "spec", "finalizers").filter(
    (each) => each !== "kubernetes",
  );
  if (finalizers.length === listAt(namespace, "spec", "finalizers").length) return SETTLED;
  const object = { ...namespace, spec: { finalizers } };
  return { writes: [{ kind: "update", object, subresource: "finalize" }] };
}

function contentOf(namespace: string, view: ClusterView): readonly Remaining[] {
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
interface Remaining {
  readonly group: string;
  readonly plural: string;
  readonly objects: readonly JsonObject[];
}

/** The conditions that report what a terminating namespace still contains. */
function contentConditions(
  namespace: JsonObject,
  remaining: readonly Remaining[],
  now: number,
): readonly JsonObject[] {
  const findings = [
    FINE.discovery,
    FINE.versions,
    FINE.deletion,
    someRemain(remaining),
    finalizerCondition(remaining),
  ];
  return conditionsWith(namespace, findings, now);
}

const FINE = {
  discovery: fine("NamespaceDeletionDiscoveryFailure", {
    reason: "ResourcesDiscovered",
    message: "All resources successfully discovered",
  }),
  versions: fine("NamespaceDeletionGroupVersionParsingFailure", {
    reason: "ParsedGroupVersions",
    message: "All legacy kube types successfully parsed",
  }),
  deletion: fine("NamespaceDeletionContentFailure", {
    reason: "ContentDeleted",
    message: "All content successfully deleted, may be waiting on finalization",
  }),
  finalizers: fine("NamespaceFinalizersRemaining", {
    reason: "ContentHasNoFinalizers",
    message: "All content-preserving finalizers finished",
  }),
};

function fine(type: string, text: { readonly reason: string; readonly message: string }): Finding {
  return { type, status: "False", ...text };
}

function someRemain(remaining: readonly Remaining[]): Finding {
  const counts = remaining
    .map((each) => `${each.plural}.${each.group} has ${each.objects.length} resource instances`)
    .toSorted();
  return {
    type: "NamespaceContentRemaining",
    status: "True",
    reason: "SomeResourcesRemain",
    message: `Some resources are remaining: ${counts.join(", ")}`,
  };
}

function finalizerCondition(remaining: readonly Remaining[]): Finding {
  const counts = new Map<string, number>();
  for (const object of remaining.flatMap((each) => each.objects)) {
    for (const finalizer of listAt(object, "metadata", "finalizers")) {
      if (typeof finalizer === "string") counts.set(finalizer, (counts.get(finalizer) ?? 0) + 1);
    }
  }
  if (counts.size === 0) return FINE.finalizers;
  const texts = [...counts].map(([name, count]) => `${name} in ${count} resource instances`);
  return {
    type: "NamespaceFinalizersRemaining",
    status: "True",
    reason: "SomeFinalizersRemain",
    message: `Some content in the namespace has finalizers remaining: ${texts.toSorted().join(", ")}`,
  };
}
