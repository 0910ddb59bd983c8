import {
  isJsonList,
  type Json,
  type JsonObject,
  numberAt,
  objectAt,
  type PathSegment,
} from "../../../model/object/json.ts";
import type { RolloutStatus } from "../../rollout-status.ts";
import { specReplicasOf } from "../../status-fields.ts";
import { hasReadyCondition } from "./conditions.ts";
import { statusPath, unexpectedTypeSignal } from "./fields.ts";
import { type Signal, wordSet, wordsOf } from "./vocabulary.ts";

type CountRole = "unhealthy" | "updated" | "ready" | "total";

/**
 * The words in a status field's name that say what the field counts (its role). The first match
 * wins: `updatedReadyReplicas` counts updated replicas. A name without a match is a total.
 */
const ROLES: readonly (readonly [CountRole, ReadonlySet<string>])[] = [
  ["unhealthy", wordSet("degraded failed not offline unavailable unhealthy unready")],
  ["total", wordSet("desired expected matched total")],
  ["updated", wordSet("applied synced updated uptodate")],
  ["ready", wordSet("available healthy online ready")],
];
const IGNORED_WORDS = wordSet("count num number of scheduled");

/**
 * Words that mean a replica, which is one sort of worker. A count of something other than workers,
 * such as available addresses, is ignored because it may be spare capacity.
 */
const REPLICA_WORDS = wordSet("instance member node pod replica");
const WORKER_WORDS = wordSet("agent broker component machine runner server shard worker");

/** A field such as `readyMachineCount`, whose role is `ready` and whose unit is `machine`. */
interface Count {
  readonly key: string;
  readonly role: CountRole;
  readonly unit: string;
  readonly value: Json;
}

export function readCounts({ object, facts }: RolloutStatus): readonly Signal[] {
  const status = objectAt(object, "status") ?? {};
  // Go omits a count of zero from JSON. So if the schema declares `readyReplicas` and the status
  // lacks it, no replica is ready.
  const omitsZeroReadyCount =
    numberAt(status, "replicas") !== undefined &&
    facts.statusSchema?.fields.includes("readyReplicas") === true &&
    !countsIn(status).some(({ role, unit }) => role === "ready" && unit === "replica");
  const statusWithReadyCount = omitsZeroReadyCount ? { ...status, readyReplicas: 0 } : status;
  const unhealthy = hasReadyCondition(status) ? [] : readUnhealthyCounts(status);
  return [...compareCounts(statusWithReadyCount, [], specReplicasOf(object)), ...unhealthy];
}

/**
 * The signals from a component's counts, as in `status.instances[]`. A component named `cluster` is
 * compared with the spec's replica count.
 */
export function readCountsOfComponent(
  component: JsonObject,
  parentPath: readonly PathSegment[],
  object: JsonObject,
): readonly Signal[] {
  const omitsZeroReadyCount =
    component["updatedReplicas"] !== undefined &&
    !countsIn(component).some(({ role }) => role === "ready");
  const specReplicas = parentPath.at(-1) === "cluster" ? specReplicasOf(object) : undefined;
  const counts = omitsZeroReadyCount ? { readyReplicas: 0, ...component } : component;
  return compareCounts(counts, parentPath, specReplicas);
}

function compareCounts(
  parent: JsonObject,
  parentPath: readonly PathSegment[],
  specReplicas: number | undefined,
): readonly Signal[] {
  const counts = countsIn(parent);
  return counts.flatMap((count): Signal[] => {
    const { key, role, unit, value } = count;
    if (role !== "ready" && role !== "updated") return [];
    const path = statusPath(...parentPath, key);
    if (typeof value === "string" && /^\d+\/\d+$/.test(value)) {
      // A ratio such as `3/3` is ready if both numbers are equal and not zero.
      const meaning = /^([1-9]\d*)\/\1$/.test(value) ? "ready" : "waiting";
      return [{ meaning, message: `${path} is ${value}` }];
    }
    const actual = workerCountOf(count);
    if (actual === undefined) return [];
    if (unit === "replica" && typeof (parent["replicas"] ?? 0) !== "number") {
      return [unexpectedTypeSignal(...parentPath, "replicas")];
    }
    const expected = expectedCount(unit, counts, specReplicas);
    if (expected === undefined) return [];
    const message = `${path} is ${actual} of ${expected}`;
    if (actual < expected) return [{ meaning: "waiting", message }];
    const countsReadyOnes = role === "ready" || wordsOf(key).includes("ready");
    return countsReadyOnes ? [{ meaning: "ready", message }] : [];
  });
}

/**
 * Signals for counts such as `unavailableReplicas`. A plain `failed` is ignored, because it counts
 * past attempts.
 */
function readUnhealthyCounts(status: JsonObject): readonly Signal[] {
  return countsIn(status).flatMap(({ key, role, unit, value }): Signal[] =>
    role === "unhealthy" && isWorker(unit) && typeof value === "number" && value > 0
      ? [{ meaning: "waiting", message: `${statusPath(key)} is ${value}` }]
      : [],
  );
}

function countsIn(parent: JsonObject): readonly Count[] {
  return Object.entries(parent).flatMap(([key, value]) => {
    const words = wordsOf(key.replace(/upToDate/i, "Uptodate"));
    if (words.some((word) => /^(?:last|max|min|prev|previous)$/.test(word))) return [];
    const role =
      ROLES.find(([, roleWords]) => words.some((word) => roleWords.has(word)))?.[0] ?? "total";
    // The unit is the field name without its role words. A total keeps the words of other roles, so
    // `expectedUpdatedReplicas` has the unit `updated replica` and is not taken for the total of
    // all replicas.
    const strippedRoles = ROLES.filter(([each]) => role !== "total" || each === "total");
    const unit = words
      .filter(
        (word) =>
          !IGNORED_WORDS.has(word) && !strippedRoles.some(([, roleWords]) => roleWords.has(word)),
      )
      .join(" ")
      .replace(/s$/, "");
    return [{ key, role, unit, value }];
  });
}

function isWorker(unit: string): boolean {
  const lastWord = unit.slice(unit.lastIndexOf(" ") + 1);
  return REPLICA_WORDS.has(lastWord) || WORKER_WORDS.has(lastWord);
}

/**
 * A count's value, or `undefined` if it does not count workers. A list such as `readyNodes` counts
 * as its length, unless its unit is `replica` or empty. Other non-numbers count as zero.
 */
function workerCountOf({ key, unit, value }: Count): number | undefined {
  // A plain `available` may count spare capacity rather than workers.
  if (unit === "" ? key === "available" : !isWorker(unit)) return undefined;
  if (typeof value === "number") return value;
  // Under a key such as `ready` or `podsReady`, a non-number may be a flag rather than a count.
  if (!/^number|s$/.test(key)) return undefined;
  return isJsonList(value) && unit !== "replica" && unit !== "" ? value.length : 0;
}

/**
 * The number that a ready or updated count must reach: the highest status total for the same unit.
 * For replicas, the spec's count is the minimum, and a total under a synonym such as `instances` is
 * the fallback. Totals include surplus pods of the previous revision. If no number is positive, the
 * result is `undefined`, unless the spec asks for zero.
 */
function expectedCount(
  unit: string,
  counts: readonly Count[],
  specReplicas: number | undefined,
): number | undefined {
  const totals = counts.filter(({ role, value }) => role === "total" && typeof value === "number");
  const sameUnitTotals = totals.filter((each) => each.unit === unit);
  const replicaTotals = totals.filter((each) => isReplica(unit) && isReplica(each.unit));
  const requested = isReplica(unit) ? specReplicas : undefined;
  const expected = (sameUnitTotals.length > 0 ? sameUnitTotals : replicaTotals).reduce(
    (highest, { value }) => Math.max(highest, Number(value)),
    requested ?? 0,
  );
  return expected > 0 ? expected : requested;
}

function isReplica(unit: string): boolean {
  return unit === "" || REPLICA_WORDS.has(unit);
}
