import { isJsonObject, type JsonObject, listAt, textAt } from "../../core/object/json.ts";
import { timeText } from "./time-text.ts";

/** The conditions in an object's status. */
export function conditionsOf(object: JsonObject | undefined): readonly JsonObject[] {
  return listAt(object, "status", "conditions").filter(isJsonObject);
}

/** A condition of an object's status, `undefined` when it has none of this type. */
export function conditionOf(object: JsonObject | undefined, type: string): JsonObject | undefined {
  return findCondition(conditionsOf(object), type);
}

export function findCondition(
  conditions: readonly JsonObject[],
  type: string,
): JsonObject | undefined {
  return conditions.find((each) => textAt(each, "type") === type);
}

/** Whether the status of an object says `True` for a condition. */
export function isConditionTrue(object: JsonObject | undefined, type: string): boolean {
  return textAt(conditionOf(object, type), "status") === "True";
}

/** Puts a condition in the place of the one with its type, or at the end. Keeps `lastTransitionTime` when the status stays. */
export function setCondition(
  conditions: readonly JsonObject[],
  condition: JsonObject,
): readonly JsonObject[] {
  const type = textAt(condition, "type") ?? "";
  const old = findCondition(conditions, type);
  if (old === undefined) return [...conditions, condition];
  const next = keepTransition(old, condition);
  return conditions.map((each) => (each === old ? next : each));
}

/** The condition with the transition time of the old one, unless the status changes. */
export function keepTransition(old: JsonObject | undefined, condition: JsonObject): JsonObject {
  const kept = old?.["lastTransitionTime"];
  if (kept === undefined || old?.["status"] !== condition["status"]) return condition;
  return { ...condition, lastTransitionTime: kept };
}

export interface Finding {
  readonly type: string;
  readonly status: string;
  readonly reason: string;
  readonly message: string;
}

/** The conditions of an object after `findings`, which were made at `now`. */
export function conditionsWith(
  object: JsonObject,
  findings: readonly Finding[],
  now: number,
): readonly JsonObject[] {
  const lastTransitionTime = timeText(now);
  return findings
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
