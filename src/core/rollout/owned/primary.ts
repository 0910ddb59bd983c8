import { rolloutFactsOf } from "../../catalogue/rollouts.ts";
import { leavesOf } from "../../drift/ownership/fields/field-set.ts";
import { readEntriesOf } from "../../drift/ownership/fields/manager-entry.ts";
import { fieldPath } from "../../drift/ownership/fields/path.ts";
import { valueIn } from "../../drift/ownership/fields/resolution.ts";
import { parseTime } from "../../model/base/time.ts";
import {
  isEmptyValue,
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  membersOf,
  objectAt,
  textAt,
  valueAt,
} from "../../model/object/json.ts";
import { idOf, podTemplateOf } from "../../model/object/live-object.ts";
import { type ObjectId, objectKey } from "../../model/object/object-id.ts";
import { configSourceId } from "../restart/source-view.ts";
import { findConfigSources } from "../restart/sources.ts";
import type { RolloutStatus } from "../rollout-status.ts";
import { OK, type Verdict, waiting } from "../verdict.ts";
import { findWriteTime } from "../write-times.ts";
import { containsOriginal } from "./template-workload.ts";
import { findOwnedWorkloads } from "./workloads.ts";

/** The most Secrets and ConfigMaps that are compared for one primary. Each needs up to two watches. */
export const COMPARED_SOURCES_MAX = 25;

const TEMPLATE_PATH = ["spec", "template"];

type Resource = Pick<RolloutStatus, "object" | "owned" | "copiedSources">;

/** A Secret or ConfigMap of the target, and the copy that the primary reads instead. */
export interface CopiedSource {
  readonly original: ObjectId;
  readonly copy: ObjectId;
}

/**
 * The workload that serves in place of a resource's target. The operator copies the target's pod template,
 * Secrets and ConfigMaps to it once they have passed an analysis.
 */
export function findPrimary({ object, owned }: Resource): JsonObject | undefined {
  const { primary, copySuffix = "" } = rolloutFactsOf(object);
  if (primary === undefined || owned?.templateWorkload === undefined) return undefined;
  const target = idOf(owned.templateWorkload);
  const key = objectKey({ ...target, name: target.name + copySuffix });
  return owned.objects.find((each) => objectKey(idOf(each)) === key);
}

/** The rollout status of the primary that serves in place of a workload. */
export function findServingWorkload({ servedBy }: RolloutStatus): RolloutStatus | undefined {
  const primary = servedBy && findPrimary(servedBy);
  return primary && findOwnedWorkloads(servedBy).find(({ object }) => object === primary);
}

/** The primary's references show what the operator copies, whatever its settings are. */
export function findCopiedSources(resource: Resource): readonly CopiedSource[] {
  const [primary, target] = [findPrimary(resource), resource.owned?.templateWorkload];
  if (primary === undefined || target === undefined) return [];
  const { copySuffix = "" } = rolloutFactsOf(resource.object);
  const primaryKeys = new Set(sourcesOf(primary).map(objectKey));
  return sourcesOf(target)
    .map((original) => ({ original, copy: { ...original, name: original.name + copySuffix } }))
    .filter(({ copy }) => primaryKeys.has(objectKey(copy)));
}

function sourcesOf(workload: JsonObject): readonly ObjectId[] {
  return findConfigSources(workload, TEMPLATE_PATH, { imagePullSecrets: false }).map((each) =>
    configSourceId(each, idOf(workload).namespace),
  );
}

/** Returns `waiting` while the primary is known to lack a change of the target. */
export function assessPrimary(resource: Resource): Verdict {
  const [primary, target] = [findPrimary(resource), resource.owned?.templateWorkload];
  if (primary === undefined || target === undefined) return OK;
  if (!hasTemplate(primary, target, resource.object)) {
    return waiting("RollingOut", `${nameOf(primary)} has an older template than ${nameOf(target)}`);
  }
  const { original } =
    readSources(resource).find(
      (each) =>
        each.original && each.copy && !isJsonEqual(dataOf(each.original), dataOf(each.copy)),
    ) ?? {};
  return original === undefined
    ? OK
    : waiting("RollingOut", `${nameOf(primary)} has older content than ${nameOf(original)}`);
}

/**
 * What a reported failure means now. It is about the last analysis, and stays in the status until another
 * starts. Returning to what the primary runs starts none.
 */
export function reassessFailure(resource: Resource, failure: Verdict): Verdict {
  if (failure.kind !== "failed" || findPrimary(resource) === undefined) return failure;
  const isOutdated = assessPrimary(resource).kind !== "ok";
  const unread = readSources(resource).find(({ original, copy }) => !original || !copy);
  if (!isOutdated && unread === undefined) return OK;
  // Both times have whole seconds. A tie ends when the operator next rewrites its status.
  const reportedAtMs = findWriteTime(resource.object, "status") ?? Infinity;
  if (findTargetChangeTime(resource) >= reportedAtMs) {
    return waiting("NotObserved", "its target has changed since the last analysis, which failed");
  }
  if (isOutdated || unread === undefined) return failure;
  const reason = `${unread.id.kind} ${unread.id.name} cannot be compared with the primary's copy`;
  return { ...failure, message: `${failure.message}; ${reason}` };
}

/**
 * The last time at which the target's template or a copied source may have changed, in epoch milliseconds
 * on the API server's clock. It is 0 if that is unknown.
 */
export function findTargetChangeTime(resource: Resource): number {
  const { primary } = rolloutFactsOf(resource.object);
  if (primary === undefined) return 0;
  const templateTimes = listAt(resource.owned?.templateWorkload, "metadata", "managedFields")
    .filter((entry) => textAt(entry, "manager") !== primary.manager)
    .filter((entry) => valueAt(entry, "fieldsV1", "f:spec", "f:template") !== undefined)
    .map((entry) => parseTime(textAt(entry, "time") ?? ""));
  const sourceTimes = readSources(resource).map(({ original }) => findWriteTime(original ?? {}));
  return Math.max(0, ...[...templateTimes, ...sourceTimes].map((each) => each ?? 0));
}

function readSources(resource: Resource): readonly {
  readonly id: ObjectId;
  readonly original: JsonObject | undefined;
  readonly copy: JsonObject | undefined;
}[] {
  const byKey = new Map(resource.copiedSources?.map((each) => [objectKey(idOf(each)), each]));
  return findCopiedSources(resource).map(({ original, copy }) => ({
    id: original,
    original: byKey.get(objectKey(original)),
    copy: byKey.get(objectKey(copy)),
  }));
}

/** `binaryData` is not copied, and a change of it starts no analysis. */
function dataOf(source: JsonObject): JsonObject {
  return objectAt(source, "data") ?? {};
}

/**
 * Whether the primary has all of the target's template, and the target all that the operator wrote to the
 * primary's. What others added to the primary does not count, because it starts no analysis.
 */
function hasTemplate(primary: JsonObject, target: JsonObject, resource: JsonObject): boolean {
  const { primary: facts, copySuffix = "" } = rolloutFactsOf(resource);
  if (facts === undefined) return true;
  const [copy = {}, original = {}] = [primary, target].map((each) => ({
    spec: { template: withoutKeys(podTemplateOf(each) ?? {}, facts.ignoredKeys) },
  }));
  const ownedPaths = readEntriesOf(primary, [facts.manager]).flatMap(({ fields }) =>
    leavesOf(fields),
  );
  const paths = ownedPaths.length === 0 ? [fieldPath(TEMPLATE_PATH)] : ownedPaths;
  return (
    containsOriginal(copy, original, copySuffix) &&
    paths.every((path) => isCopy(valueIn(copy, path), valueIn(original, path), copySuffix))
  );
}

function withoutKeys(value: Json, ignoredKeys: RegExp): Json {
  if (!isJsonObject(value)) return value;
  return Object.fromEntries(
    Object.entries(value)
      .map(([key, each]) => [key, withoutKeys(each, ignoredKeys)] as const)
      .filter(([key, each]) => !ignoredKeys.test(key) && !isEmptyValue(each)),
  );
}

/** Whether two values are equal, except that the copy may have `suffix` after strings. */
function isCopy(copy: Json | undefined, original: Json | undefined, suffix: string): boolean {
  if (!isJsonObject(original) && !isJsonList(original)) {
    return copy === original || (typeof original === "string" && copy === original + suffix);
  }
  const members = membersOf(original);
  return (
    members.length === membersOf(copy).length &&
    members.every(([key, each]) => isCopy(valueAt(copy, key), each, suffix))
  );
}

function nameOf(object: JsonObject): string {
  return `${idOf(object).kind} ${idOf(object).name}`;
}
