import { rolloutFactsOf } from "../catalogue/rollouts.ts";
import {
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
  valueAt,
} from "../model/object/json.ts";
import { isBuiltInKind, workloadFamilyOf } from "../model/object/kind-family.ts";
import { generationOf, idOf } from "../model/object/live-object.ts";
import { kindKey } from "../model/object/object-id.ts";
import { findCatalogueRule, type HealthRule } from "./health-rule.ts";
import { findSyncedGeneration, findUnansweredChange } from "./metadata-changes.ts";
import type { RolloutStatus } from "./rollout-status.ts";
import { areAllReplicasUpdatedAndReady, conditionOf } from "./status-fields.ts";
import { findWriteTime } from "./write-times.ts";

/**
 * Whether the controller has observed the object's current generation. If the kind requires
 * `status.observedGeneration`, a missing one counts as not observed. Conditions with their own
 * generation must be current too, and so must the answer to a change of metadata, if the operator
 * gives one. Without a status subresource every status write bumps the
 * generation, so the check is skipped.
 *
 * @see
 * https://github.com/kubernetes/community/blob/master/contributors/devel/sig-architecture/api-conventions.md#typical-status-properties
 */
export function isGenerationObserved(rollout: RolloutStatus): boolean {
  const { object, facts } = rollout;
  const generation = generationOf(object);
  if (!facts.hasStatusSubresource || generation === undefined) return true;
  const setting = findSetting(rollout);
  if (setting === "ignored" || isRolledOutUnderHash(object)) return true;
  const isRequired =
    setting === undefined ? requiresObservedGeneration(rollout) : setting === "required";
  const observedGeneration = statusGenerationOf(object);
  const isAbsent = (valueAt(object, "status", "observedGeneration") ?? "") === "";
  const isCurrent =
    observedGeneration === undefined ? isAbsent && !isRequired : observedGeneration >= generation;
  return (
    isCurrent &&
    areConditionsCurrent(object, generation) &&
    findUnansweredChange(object) === undefined
  );
}

/** Some operators write a hash of the spec, which no generation will match. Then the replica counts decide. */
function isRolledOutUnderHash(object: JsonObject): boolean {
  const text = textAt(object, "status", "observedGeneration") ?? "";
  return /^(?!\d+$)[\da-z]{6,}$/.test(text) && areAllReplicasUpdatedAndReady(object);
}

function findSetting({ object, rule = {} }: RolloutStatus): HealthRule["observedGeneration"] {
  return (
    rule.observedGeneration ??
    findCatalogueRule(object)?.observedGeneration ??
    // Flux does not require the field for a rule in CEL, nor Argo CD for one in Lua.
    ((rule.cel ?? rule.lua) === undefined ? undefined : "optional")
  );
}

/**
 * Whether a failure with an old `observedGeneration` may still be about the current spec. Some
 * operators advance that field only on success, so the write times of status and spec are compared.
 */
export function mayFailureConcernCurrentSpec(object: JsonObject): boolean {
  if (!areConditionsCurrent(object, generationOf(object) ?? 0)) return false;
  // These operators do not rewrite the status when a new spec fails in the same way, so even a
  // status that is older than the spec may apply to it.
  if (rolloutFactsOf(object).observesGenerationOnlyOnSuccess === true) return true;
  return (findWriteTime(object, "status") ?? -1) >= (findWriteTime(object, "spec") ?? 0);
}

/** Built-in kinds whose controllers always set `status.observedGeneration`. */
const KINDS_WITH_OBSERVED_GENERATION: ReadonlySet<string> = new Set([
  "Deployment.apps",
  "StatefulSet.apps",
  "DaemonSet.apps",
  "ReplicaSet.apps",
  "ReplicationController",
  "PodDisruptionBudget.policy",
]);

/**
 * Whether the kind must have `status.observedGeneration`. Some built-in kinds, such as autoscalers,
 * declare the field although their controllers never write it.
 */
function requiresObservedGeneration({ object, facts }: RolloutStatus): boolean {
  if (isBuiltInKind(object)) return KINDS_WITH_OBSERVED_GENERATION.has(kindKey(idOf(object)));
  return facts.declaresObservedGeneration;
}

/**
 * The Gateway API's status lists, whose conditions are checked too. Other nested conditions are
 * not, because they may be copied from other objects and carry those objects' generations.
 */
const NESTED_LISTS = ["parents", "ancestors", "listeners"];

/**
 * Whether no condition has an older `observedGeneration`. Pods are exempt, because the scheduler
 * does not update its condition after a resize.
 */
function areConditionsCurrent(body: JsonObject, generation: number): boolean {
  if (workloadFamilyOf(body) === "Pod") return true;
  // If Ready is current, an older condition only records a past step, such as Initialized.
  const isReadyCurrent = (observedGenerationOf(conditionOf(body, "Ready")) ?? -1) >= generation;
  const topLevelConditions = isReadyCurrent ? [] : listAt(body, "status", "conditions");
  const current = withoutFormerParents(body);
  const nestedConditions = NESTED_LISTS.flatMap((key) => listAt(current, "status", key)).flatMap(
    (each) => listAt(each, "conditions"),
  );
  return [...topLevelConditions, ...nestedConditions].every(
    (each) => (observedGenerationOf(each) ?? generation) >= generation,
  );
}

/**
 * Removes the entries that Gateway API controllers leave behind: the spec no longer names the parent,
 * and the same controller has answered the current generation in another entry.
 */
export function withoutFormerParents(object: JsonObject): JsonObject {
  const key = ["parents", "ancestors"].find((each) => listAt(object, "status", each).length > 1);
  if (key === undefined) return object;
  const generation = generationOf(object) ?? 0;
  const entries = listAt(object, "status", key);
  const refs = ["parentRefs", "targetRefs"].flatMap((each) => listAt(object, "spec", each));
  const named = new Set([...refs, valueAt(object, "spec", "targetRef")].map(parentNameOf));
  const answering = new Set(
    entries
      .filter((each) => generationsOf(each).includes(generation))
      .map((each) => textAt(each, "controllerName")),
  );
  const current = entries.filter((each) => {
    const controller = textAt(each, "controllerName");
    const generations = generationsOf(each);
    const isOutdated =
      generations.length > 0 && generations.every((one) => (one ?? generation) < generation);
    const isNamed = named.has(
      parentNameOf(valueAt(each, "parentRef") ?? valueAt(each, "ancestorRef")),
    );
    return !isOutdated || isNamed || controller === undefined || !answering.has(controller);
  });
  return { ...object, status: { ...objectAt(object, "status"), [key]: current } };
}

function generationsOf(entry: Json): readonly (number | undefined)[] {
  return listAt(entry, "conditions").map(observedGenerationOf);
}

function parentNameOf(ref: Json | undefined): string {
  return `${textAt(ref, "name")}/${textAt(ref, "sectionName")}`;
}

function statusGenerationOf(object: JsonObject): number | undefined {
  return observedGenerationOf(valueAt(object, "status")) ?? findSyncedGeneration(object);
}

/** Reads `observedGeneration`. Some kinds, such as Argo's Rollout, write it as a string. */
function observedGenerationOf(value: Json | undefined): number | undefined {
  const observedGeneration = valueAt(value, "observedGeneration");
  if (typeof observedGeneration === "number") return observedGeneration;
  return typeof observedGeneration === "string" && /^\d+$/.test(observedGeneration)
    ? Number(observedGeneration)
    : undefined;
}

/** Describes a generation that is not observed yet: `generation 3 of the Kibana, observed 2`. */
export function describeUnobservedGeneration(body: JsonObject): string {
  const observedGeneration = statusGenerationOf(body) ?? "none";
  const change = observedGeneration === generationOf(body) ? findUnansweredChange(body) : undefined;
  if (change !== undefined) return change;
  const staleSuffix = observedGeneration === generationOf(body) ? ", with older conditions" : "";
  const kind = textAt(body, "kind") ?? "object";
  return `generation ${generationOf(body)} of the ${kind}, observed ${observedGeneration}${staleSuffix}`;
}
