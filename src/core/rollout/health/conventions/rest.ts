import {
  isJsonObject,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../../../model/object/json.ts";
import { findStateFields } from "./fields.ts";
import { isWorkInProgress } from "./vocabulary.ts";

/** Spec fields that name a state. `paused` and `suspend` are not among them: they stop the operator, not the object. */
const DESIRED_STATE_KEY = /^(?:state|desiredState|desiredPhase|powerState|runStrategy)$/;
const RESTING_STATE = /^(?:halted|hibernated|off|paused|stopped|suspended)$/i;

/** Whether the spec asks the object to be stopped, and the status says that it is. */
export function isStoppedOnRequest(object: JsonObject): boolean {
  const spec = objectAt(object, "spec") ?? {};
  const isRequested =
    spec["running"] === false ||
    [spec, ...Object.values(spec).filter(isJsonObject)].some((part) =>
      Object.keys(part).some(
        (key) => DESIRED_STATE_KEY.test(key) && RESTING_STATE.test(textAt(part, key) ?? ""),
      ),
    );
  if (!isRequested) return false;
  const states = findStateFields(objectAt(object, "status") ?? {}).map(({ text }) => text);
  return states.some((text) => RESTING_STATE.test(text)) && !states.some(isWorkInProgress);
}

/** The status, without the condition `Available` if the object is scaled to zero on request. */
export function statusAtScale(object: JsonObject): JsonObject {
  const status = objectAt(object, "status") ?? {};
  if (numberAt(object, "spec", "replicas") !== 0 || status["replicas"] !== 0) return status;
  const conditions = listAt(status, "conditions").filter(
    (each) => textAt(each, "type") !== "Available" || textAt(each, "status") !== "False",
  );
  return { ...status, conditions };
}
