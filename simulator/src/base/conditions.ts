import {
  isJsonObject,
  type JsonObject,
  listAt,
  textAt,
} from "../../../src/core/model/object/json.ts";
import { formatTimestamp } from "./timestamps.ts";

export function conditionsOf(object: JsonObject | undefined): readonly JsonObject[] {
  return listAt(object, "status", "conditions").filter(isJsonObject);
}

/** The status condition of this type, if the object has one. */
export function conditionOf(object: JsonObject | undefined, type: string): JsonObject | undefined {
  return findCondition(conditionsOf(object), type);
}

export function findCondition(
  conditions: readonly JsonObject[],
  type: string,
): JsonObject | undefined {
  return conditions.find((each) => textAt(each, "type") === type);
}

export function isConditionTrue(object: JsonObject | undefined, type: string): boolean {
  return textAt(conditionOf(object, type), "status") === "True";
}

/**
 * Replaces the condition of the same type, or appends it. `lastTransitionTime` is kept if the
 * status is unchanged.
 */
export function setCondition(
  conditions: readonly JsonObject[],
  condition: JsonObject,
): readonly JsonObject[] {
  const type = textAt(condition, "type") ?? "";
  const old = findCondition(conditions, type);
  if (old === undefined) return [...conditions, condition];
  const next = keepTransitionTime(old, condition);
  return conditions.map((each) => (each === old ? next : each));
}

/** Returns `condition` with the `lastTransitionTime` of `old`, if both have the same status. */
export function keepTransitionTime(old: JsonObject | undefined, condition: JsonObject): JsonObject {
  const oldTransitionTime = old?.["lastTransitionTime"];
  if (oldTransitionTime === undefined || old?.["status"] !== condition["status"]) return condition;
  return { ...condition, lastTransitionTime: oldTransitionTime };
}

export interface ConditionUpdate {
  readonly type: string;
  readonly status: string;
  readonly reason: string;
  readonly message: string;
}

/** The conditions of an object after applying updates at `now`. */
export function applyConditionUpdates(
  object: JsonObject,
  updates: readonly ConditionUpdate[],
  now: number,
): readonly JsonObject[] {
  const lastTransitionTime = formatTimestamp(now);
  return updates
    .map(
      ({ type, status, reason, message }): JsonObject => ({
        type,
        status,
        lastTransitionTime,
        reason,
        message,
      }),
    )
    .reduce(setCondition, conditionsOf(object));
}
