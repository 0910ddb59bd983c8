import { pathText } from "../../base/text.ts";
import { isScalar, isWellFormedCondition } from "../../expression/type-mismatch.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  valueAt,
} from "../../object/json.ts";

/** A status field with a conventional name and another type. What cannot be read might contradict the rest of the status. */
export function findMalformedField(object: JsonObject): string | undefined {
  const status = valueAt(object, "status") ?? {};
  if (!isJsonObject(status)) return "status";
  const malformed = Object.entries(status).find(
    ([key, value]) => value !== null && !isWellFormed(key, value, status),
  );
  return malformed && pathText(["status", malformed[0]]);
}

function isWellFormed(key: string, value: Json, status: JsonObject): boolean {
  switch (key) {
    case "observedGeneration":
      return typeof value === "number" || typeof value === "string";
    case "replicas":
      // Without a count beside it, this may describe each replica.
      return isScalar(value) || status["readyReplicas"] === undefined;
    case "errorMessage":
    case "failureMessage":
    case "ready":
    case "phase":
      return isScalar(value);
    case "conditions":
      return isConditionList(value);
    default:
      return hasWellFormedParts(isJsonList(value) ? value : [value]);
  }
}

/** If one part lists conditions, as in `status.ingress[]`, the others must be readable too. */
function hasWellFormedParts(parts: readonly Json[]): boolean {
  return (
    !parts.some((part) => isJsonList(valueAt(part, "conditions"))) ||
    parts.every((part) => isJsonObject(part) && isConditionList(part["conditions"] ?? []))
  );
}

function isConditionList(value: Json): boolean {
  return isJsonList(value) && value.every(isWellFormedCondition);
}
