import {
  isJsonEqual,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { type FieldError, forbidden, invalid } from "../../base/field-error.ts";
import { requiredStringErrors } from "../syntax/field-checks.ts";

const IMMUTABLE_SPEC_MESSAGE =
  "pod updates may not change fields other than `spec.containers[*].image`,`spec.initContainers[*].image`,`spec.activeDeadlineSeconds`,`spec.tolerations` (only additions to existing tolerations),`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was previously negative)";

/** Validates a pod update. Almost all of the spec is immutable. */
export function podUpdateErrors(next: JsonObject, live: JsonObject): readonly FieldError[] {
  const spec = objectAt(next, "spec") ?? {};
  const liveSpec = objectAt(live, "spec") ?? {};
  const listsWithChangedLength = ["containers", "initContainers"].filter(
    (field) => listAt(spec, field).length !== listAt(liveSpec, field).length,
  );
  if (listsWithChangedLength.length > 0) {
    const detail = "pod updates may not add or remove containers";
    return listsWithChangedLength.map((field) => forbidden(`spec.${field}`, detail));
  }
  const missingImageErrors = [
    ...imageErrors(spec, "containers"),
    ...imageErrors(spec, "initContainers"),
  ];
  const deadlineChangeErrors = deadlineErrors(spec, liveSpec);
  // If `activeDeadlineSeconds` was increased, the real server skips the remaining checks. That is the
  // only error of `deadlineErrors` that has a `value`.
  if (deadlineChangeErrors.some((error) => error.value !== undefined)) {
    return [...missingImageErrors, ...deadlineChangeErrors];
  }
  const errors = [
    ...missingImageErrors,
    ...deadlineChangeErrors,
    ...tolerationErrors(spec, liveSpec),
    ...schedulingGateErrors(spec, liveSpec),
  ];
  const hadSchedulingGates = listAt(liveSpec, "schedulingGates").length > 0;
  const isUnchanged = isJsonEqual(
    immutablePart(spec, hadSchedulingGates),
    immutablePart(liveSpec, hadSchedulingGates),
  );
  return isUnchanged ? errors : [...errors, forbidden("spec", IMMUTABLE_SPEC_MESSAGE)];
}

/**
 * Requires each container to have an image. The real server checks this in its update validation as well
 * as in its normal validation, and so reports the error twice.
 */
function imageErrors(spec: JsonObject, listName: string): readonly FieldError[] {
  return listAt(spec, listName).flatMap((container, index) =>
    requiredStringErrors(objectAt(container) ?? {}, `spec.${listName}[${index}].image`),
  );
}

/**
 * The immutable part of the spec. A pod with scheduling gates may still change its node selector
 * and affinity.
 */
function immutablePart(spec: JsonObject, hadSchedulingGates: boolean): JsonObject {
  const {
    activeDeadlineSeconds: _deadline,
    tolerations: _tolerations,
    schedulingGates: _gates,
    ...otherFields
  } = spec;
  const { nodeSelector: _selector, affinity: _affinity, ...withoutSchedulingFields } = otherFields;
  return {
    ...(hadSchedulingGates ? withoutSchedulingFields : otherFields),
    containers: listAt(spec, "containers").map(withoutImage),
    initContainers: listAt(spec, "initContainers").map(withoutImage),
  };
}

function withoutImage(container: Json): Json {
  return isJsonObject(container) ? { ...container, image: "" } : container;
}

function deadlineErrors(spec: JsonObject, liveSpec: JsonObject): readonly FieldError[] {
  const field = "spec.activeDeadlineSeconds";
  const seconds = numberAt(spec, "activeDeadlineSeconds");
  const oldSeconds = numberAt(liveSpec, "activeDeadlineSeconds");
  if (oldSeconds === undefined || seconds === oldSeconds) return [];
  if (seconds === undefined) {
    const detail = "must not update from a positive integer to nil value";
    return [{ kind: "invalid", field, detail }];
  }
  return seconds > oldSeconds
    ? [invalid(field, seconds, "must be less than or equal to previous value")]
    : [];
}

/** Scheduling gates can only be removed. */
function schedulingGateErrors(spec: JsonObject, liveSpec: JsonObject): readonly FieldError[] {
  const oldGateNames = new Set(
    listAt(liveSpec, "schedulingGates").map((gate) => textAt(gate, "name")),
  );
  return listAt(spec, "schedulingGates").flatMap((gate, index) => {
    const name = textAt(gate, "name") ?? "";
    const detail = `only deletion is allowed, but found new scheduling gate '${name}'`;
    return oldGateNames.has(name) ? [] : [forbidden(`spec.schedulingGates[${index}].name`, detail)];
  });
}

/** Tolerations can be added. An existing one may change only its `tolerationSeconds`. */
function tolerationErrors(spec: JsonObject, liveSpec: JsonObject): readonly FieldError[] {
  const newTolerations = listAt(spec, "tolerations").map(withoutTolerationSeconds);
  const keepsAllTolerations = listAt(liveSpec, "tolerations")
    .map(withoutTolerationSeconds)
    .every((liveToleration) => newTolerations.some((each) => isJsonEqual(liveToleration, each)));
  const detail = "existing toleration can not be modified except its tolerationSeconds";
  return keepsAllTolerations ? [] : [forbidden("spec.tolerations", detail)];
}

function withoutTolerationSeconds(toleration: Json): Json {
  if (!isJsonObject(toleration)) return toleration;
  const { tolerationSeconds: _, ...otherFields } = toleration;
  return otherFields;
}
