import { CATALOGUE } from "../../catalogue/catalogue.ts";
import { evaluateExpression } from "../../catalogue/expression/evaluation.ts";
import { fieldAt } from "../../catalogue/expression/expression.ts";
import { compileExpression, compilePath } from "../../catalogue/schema/entries.ts";
import type { AutoscalerEntry } from "../../catalogue/schema/integration.ts";
import {
  canonicalText,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
  textsAt,
  valueAt,
} from "../../model/object/json.ts";
import { isBuiltInKind } from "../../model/object/kind-family.ts";
import { idOf } from "../../model/object/live-object.ts";
import {
  groupOf,
  kindKey,
  type ObjectId,
  type ObjectKey,
  objectKey,
  parseKind,
} from "../../model/object/object-id.ts";
import { namedItem } from "../ownership/fields/atomic-values.ts";
import { formatPath } from "../ownership/fields/path.ts";

/**
 * The kinds that set `replicas` on other objects. ScaledObject is listed although KEDA creates an
 * HPA for it, because KEDA scales to and from zero itself, and deletes the HPA while paused.
 * VerticalPodAutoscaler is not listed, because it changes pods and not workloads.
 * @see https://kubernetes.io/docs/concepts/workloads/autoscaling/horizontal-pod-autoscale/
 * @see https://keda.sh/docs/latest/reference/scaledobject-spec/
 */
export const AUTOSCALERS = {
  horizontal: { group: "autoscaling", kind: "HorizontalPodAutoscaler" },
  keda: { group: "keda.sh", kind: "ScaledObject" },
} as const;

/**
 * An autoscaler. If it uses the scale subresource, only its object key is needed. If it edits the
 * scaled object directly, its policies are included, because they say which fields it sets.
 */
export type Scaler = ObjectKey | (ScalingPolicies & { readonly key: ObjectKey });

/** Workloads that have replicas whether or not Git sets them. */
export const KINDS_WITH_REPLICAS: ReadonlySet<string> = new Set([
  "Deployment.apps",
  "ReplicaSet.apps",
  "StatefulSet.apps",
]);

/**
 * The kinds of autoscaler that could scale the object. In a custom resource, any number in the spec
 * may be the replica count.
 */
export function autoscalerKindsOf(
  id: ObjectId,
  body: JsonObject,
  configured?: readonly AutoscalerEntry[],
): readonly Pick<ObjectId, "group" | "kind">[] {
  if (id.namespace === "") return [];
  // Autoscalers that edit fields of this kind directly, without the scale subresource.
  const policyKinds = autoscalerEntries(configured)
    .filter(({ target }) => target === kindKey(id))
    .map(({ kind }) => parseKind(kind));
  const possibleReplicas = isBuiltInKind(body) ? valueAt(body, "spec", "replicas") : body["spec"];
  return KINDS_WITH_REPLICAS.has(kindKey(id)) || hasNumber(possibleReplicas)
    ? [...policyKinds, ...Object.values(AUTOSCALERS)]
    : policyKinds;
}

function hasNumber(value: Json | undefined): boolean {
  return isJsonObject(value) ? Object.values(value).some(hasNumber) : typeof value === "number";
}

export function isAutoscaler(id: ObjectId, configured?: readonly AutoscalerEntry[]): boolean {
  return (
    usesScaleSubresource(id) ||
    autoscalerEntries(configured).some(({ kind }) => kind === kindKey(id))
  );
}

const SCALE_SUBRESOURCE_KINDS = Object.values(AUTOSCALERS);

function usesScaleSubresource(id: ObjectId): boolean {
  return SCALE_SUBRESOURCE_KINDS.some(({ group, kind }) => kind === id.kind && group === id.group);
}

/**
 * Whether an autoscaler may scale to zero and back. Any other HPA is disabled while its target is at
 * zero. One that has an owner, such as a ScaledObject, leaves that step to its owner.
 * @see https://kubernetes.io/docs/concepts/workloads/autoscaling/horizontal-pod-autoscale/#implicit-maintenance-mode-deactivation
 */
export function mayScaleToZero(autoscaler: JsonObject): boolean {
  return (
    idOf(autoscaler).kind !== AUTOSCALERS.horizontal.kind ||
    valueAt(autoscaler, "spec", "minReplicas") === 0 ||
    listAt(autoscaler, "metadata", "ownerReferences").length > 0
  );
}

/** Indexes autoscalers by the key of the object that they scale. Other objects are skipped. */
export function indexAutoscalers(
  bodies: Iterable<JsonObject>,
  configured?: readonly AutoscalerEntry[],
): ReadonlyMap<ObjectKey, readonly Scaler[]> {
  const index = new Map<ObjectKey, readonly Scaler[]>();
  function add(target: ObjectKey, scaler: Scaler): void {
    const scalers = index.get(target) ?? [];
    if (!scalers.includes(scaler)) index.set(target, [...scalers, scaler]);
  }
  for (const body of bodies) {
    const id = idOf(body);
    const scaleTarget = findScaleTarget(body);
    if (scaleTarget !== undefined) add(scaleTarget, objectKey(id));
    for (const entry of autoscalerEntries(configured).filter(({ kind }) => kind === kindKey(id))) {
      const policies = readPolicies(body, entry);
      const target = {
        ...parseKind(entry.target),
        namespace: id.namespace,
        name: policies.targetName,
      };
      add(objectKey(target), { ...policies, key: objectKey(id) });
    }
  }
  return index;
}

/**
 * The key of the object that an autoscaler scales. A ScaledObject's target defaults to an `apps/v1`
 * Deployment.
 */
function findScaleTarget(body: JsonObject): ObjectKey | undefined {
  const id = idOf(body);
  if (!usesScaleSubresource(id)) return undefined;
  const target = objectAt(body, "spec", "scaleTargetRef");
  const name = textAt(target, "name");
  const isKeda = id.kind === AUTOSCALERS.keda.kind;
  const kind = textAt(target, "kind") ?? (isKeda ? "Deployment" : undefined);
  if (name === undefined || kind === undefined) return undefined;
  const apiVersion = textAt(target, "apiVersion") ?? (isKeda ? "apps/v1" : "");
  return objectKey({ group: groupOf(apiVersion), kind, namespace: id.namespace, name });
}

const CATALOGUE_AUTOSCALERS = CATALOGUE.flatMap(({ ownership }) => ownership?.autoscalers ?? []);

/**
 * The built-in and the configured autoscalers. A configured one replaces a built-in one of the same
 * kind.
 */
export function autoscalerEntries(
  configured?: readonly AutoscalerEntry[],
): readonly AutoscalerEntry[] {
  if (configured === undefined) return CATALOGUE_AUTOSCALERS;
  const remainingBuiltIn = CATALOGUE_AUTOSCALERS.filter(
    ({ kind }) => !configured.some((each) => each.kind === kind),
  );
  return [...configured, ...remainingBuiltIn];
}

/**
 * The scaling policies in one autoscaler object, and the catalogue or configuration entry that says
 * how to read them.
 */
interface ScalingPolicies {
  readonly entry: AutoscalerEntry;
  readonly targetName: string;
  readonly policies: readonly Json[];
}

function readPolicies(autoscaler: JsonObject, entry: AutoscalerEntry): ScalingPolicies {
  return {
    entry,
    targetName: textAt(readField(autoscaler, entry.targetName)) ?? "",
    policies:
      entry.policies === undefined ? [autoscaler] : listAt(readField(autoscaler, entry.policies)),
  };
}

/**
 * The path patterns that an autoscaler's policies control.
 * @param targets The scaled object in Git and in the cluster. The live one may still have items that
 * Git has removed.
 */
export function findAutoscaledPaths(
  { entry, policies }: ScalingPolicies,
  targets: readonly JsonObject[],
): readonly string[] {
  const paths = targets
    .flatMap((target) => scaledItemsOf(target, entry))
    .flatMap(({ item, prefix }) =>
      policies
        .filter((policy) => appliesTo(policy, item, entry))
        .flatMap((policy) => autoscaledFields(policy, entry).map((path) => `${prefix}${path}`)),
    );
  return [...new Set(paths)];
}

/** The path patterns of an object that any autoscaler of this kind could control. */
export function findScalablePaths(entry: AutoscalerEntry, target: JsonObject): readonly string[] {
  const paths = entry.fields.flatMap((field) => field.paths);
  return scaledItemsOf(target, entry).flatMap(({ prefix }) => paths.map((path) => prefix + path));
}

function scaledItemsOf(
  target: JsonObject,
  { items }: AutoscalerEntry,
): readonly { readonly item: Json; readonly prefix: string }[] {
  if (items === undefined) return [{ item: target, prefix: "" }];
  const steps = items.split(".");
  return listAt(target, ...steps).map((item) => ({
    item,
    prefix: `/${steps.join("/")}${formatPath([namedItem(textAt(item, "name") ?? "")])}`,
  }));
}

/**
 * Whether a policy applies to a list item of the scaled object. An item without any `match.item`
 * field matches every policy. A wrong match only keeps its live values, whereas a wrong revert
 * could remove replicas.
 */
function appliesTo(policy: Json, item: Json, { match }: AutoscalerEntry): boolean {
  if (match === undefined) return true;
  const value = match.item
    .map((field) => readField(item, field))
    .find((each) => each !== undefined);
  return (
    value === undefined || formatNameSet(value) === formatNameSet(readField(policy, match.policy))
  );
}

function formatNameSet(value: Json | undefined): string {
  const names = typeof value === "string" ? value.split(",") : textsAt(value);
  return canonicalText(names.map((name) => name.trim()).toSorted());
}

function autoscaledFields(policy: Json, { fields }: AutoscalerEntry): readonly string[] {
  return fields.flatMap(({ paths, when }) => {
    const condition = compileExpression(when);
    return condition === undefined || evaluateExpression(condition, policy) === "true" ? paths : [];
  });
}

function readField(value: Json, field: string): Json | undefined {
  return fieldAt(value, compilePath(field));
}
