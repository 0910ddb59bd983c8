import {
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
  valueAt,
} from "../object/json.ts";
import { isBuiltInKind } from "../object/kind-family.ts";
import { idOf } from "../object/live-object.ts";
import { groupOf, kindKey, type ObjectId, type ObjectKey, objectKey } from "../object/object-id.ts";

/**
 * Kinds that set `replicas` of other objects. KEDA makes an autoscaler of its own for each ScaledObject, but scales from
 * and to nothing itself, and deletes it while it is paused.
 *
 * A VerticalPodAutoscaler is none of them: it writes its own status, and resources of pods, never of a workload.
 * @see https://kubernetes.io/docs/concepts/workloads/autoscaling/horizontal-pod-autoscale/
 * @see https://keda.sh/docs/latest/reference/scaledobject-spec/
 */
export const AUTOSCALERS = {
  horizontal: { group: "autoscaling", kind: "HorizontalPodAutoscaler" },
  keda: { group: "keda.sh", kind: "ScaledObject" },
} as const;

export const ELASTIC_AUTOSCALER = {
  group: "autoscaling.k8s.elastic.co",
  kind: "ElasticsearchAutoscaler",
};

/** The only kind that an ElasticsearchAutoscaler scales. */
const ELASTICSEARCH = { group: "elasticsearch.k8s.elastic.co", kind: "Elasticsearch" };

/** An autoscaler that uses the scale subresource, or one with policies for node sets. */
export type Scaler = ObjectKey | { readonly key: ObjectKey; readonly policies: readonly Json[] };

/** Workloads that have replicas whether or not Git sets them. */
const SCALED_KINDS: ReadonlySet<string> = new Set([
  "Deployment.apps",
  "ReplicaSet.apps",
  "StatefulSet.apps",
]);

/** The kinds of autoscaler that could scale the object. A CRD may put its scale subresource on any number in the spec. */
export function autoscalerKindsOf(
  id: ObjectId,
  body: JsonObject,
): readonly Pick<ObjectId, "group" | "kind">[] {
  if (id.namespace === "") return [];
  if (kindKey(id) === kindKey(ELASTICSEARCH)) return [ELASTIC_AUTOSCALER];
  const size = isBuiltInKind(body) ? valueAt(body, "spec", "replicas") : body["spec"];
  return SCALED_KINDS.has(kindKey(id)) || hasNumber(size) ? Object.values(AUTOSCALERS) : [];
}

function hasNumber(value: Json | undefined): boolean {
  return isJsonObject(value) ? Object.values(value).some(hasNumber) : typeof value === "number";
}

/** Whether an object is one of these kinds. */
export function isAutoscaler({ group, kind }: Pick<ObjectId, "group" | "kind">): boolean {
  return GROUPS.get(kind) === group;
}

const GROUPS: ReadonlyMap<string, string> = new Map(
  [...Object.values(AUTOSCALERS), ELASTIC_AUTOSCALER].map(({ kind, group }) => [kind, group]),
);

/** Which autoscalers set the replicas of an object, by the key of the object; what is no autoscaler is passed over. */
export function indexAutoscalers(
  bodies: Iterable<JsonObject>,
): ReadonlyMap<ObjectKey, readonly Scaler[]> {
  const index = new Map<ObjectKey, readonly Scaler[]>();
  for (const body of bodies) {
    const target = findScaleTarget(body);
    if (target === undefined) continue;
    const key = objectKey(idOf(body));
    const isElastic = idOf(body).kind === ELASTIC_AUTOSCALER.kind;
    const holder = isElastic ? { key, policies: listAt(body, "spec", "policies") } : key;
    const known = index.get(target) ?? [];
    if (!known.includes(holder)) index.set(target, [...known, holder]);
  }
  return index;
}

/** A ScaledObject may leave out what a Deployment is: `apps/v1` and the kind. */
function findScaleTarget(body: JsonObject): ObjectKey | undefined {
  const id = idOf(body);
  if (!isAutoscaler(id)) return undefined;
  if (id.kind === ELASTIC_AUTOSCALER.kind) {
    const cluster = textAt(body, "spec", "elasticsearchRef", "name") ?? "";
    return objectKey({ ...ELASTICSEARCH, namespace: id.namespace, name: cluster });
  }
  const target = objectAt(body, "spec", "scaleTargetRef");
  const name = textAt(target, "name");
  const isKeda = id.kind === AUTOSCALERS.keda.kind;
  const kind = textAt(target, "kind") ?? (isKeda ? "Deployment" : undefined);
  if (name === undefined || kind === undefined) return undefined;
  const apiVersion = textAt(target, "apiVersion") ?? (isKeda ? "apps/v1" : "");
  return objectKey({ group: groupOf(apiVersion), kind, namespace: id.namespace, name });
}
