import { describeCondition } from "../catalogue/expression/description.ts";
import {
  isJsonList,
  type Json,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../model/object/json.ts";
import { OK, type Verdict, waiting } from "./verdict.ts";

/** The condition of that type in `status.conditions`, or `undefined`. */
export function conditionOf(body: JsonObject, type: string): Json | undefined {
  return listAt(body, "status", "conditions").find((each) => textAt(each, "type") === type);
}

/** `True`, `False`, `Unknown`, or `undefined` when the condition is not there. */
export function conditionStatus(body: JsonObject, type: string): string | undefined {
  return textAt(conditionOf(body, type), "status");
}

/** Formats a condition as `Ready is False: NoEndpoints: message`. */
export function formatCondition(body: JsonObject, type: string): string {
  return describeCondition(type, conditionOf(body, type));
}

/** A numeric field of `status`, or `undefined` if it is missing. */
export function statusCount(body: JsonObject, name: string): number | undefined {
  return numberAt(body, "status", name);
}

export const NO_STATUS: Verdict = waiting("NotReady", "it has no status yet");

/** Whether the status has any field other than an empty list. */
export function hasStatus(body: JsonObject): boolean {
  return Object.values(objectAt(body, "status") ?? {}).some(
    (value) => !isJsonList(value) || value.length > 0,
  );
}

/** `ok` if the condition is true, and otherwise `waiting` with the condition's text. */
export function requireCondition(body: JsonObject, type: string): Verdict {
  return conditionStatus(body, type) === "True"
    ? OK
    : waiting("NotReady", formatCondition(body, type));
}

/** Each condition as `Type=Status`. */
export function summarizeConditions(body: JsonObject): readonly string[] {
  return listAt(body, "status", "conditions").map(
    (each) => `${textAt(each, "type")}=${textAt(each, "status")}`,
  );
}

/** Whether the status has exactly the replicas that the spec asks for, all updated and ready. */
export function areAllReplicasUpdatedAndReady(object: JsonObject): boolean {
  const wanted = specReplicasOf(object);
  return (
    wanted !== undefined &&
    ["replicas", "updatedReplicas", "readyReplicas"].every(
      (key) => numberAt(object, "status", key) === wanted,
    )
  );
}

export function specReplicasOf(object: JsonObject): number | undefined {
  return ["replicas", "instances", "replicaCount"]
    .map((key) => numberAt(object, "spec", key))
    .find((count) => count !== undefined);
}
