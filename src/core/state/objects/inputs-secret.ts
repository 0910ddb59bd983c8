import type { JsonObject } from "../../model/object/json.ts";
import { labelOf } from "../../model/object/live-object.ts";
import type { ObjectId } from "../../model/object/object-id.ts";

/** The label on the inputs Secret that names its stack. */
export const INPUTS_LABEL = "lockstep.dev/inputs-of";

/** The id of the Secret that stores a stack's input history. */
export function inputsSecretId(stateConfigMap: ObjectId): ObjectId {
  return { ...stateConfigMap, kind: "Secret", name: `${stateConfigMap.name}-inputs` };
}

export function isInputsSecret(secret: JsonObject): boolean {
  return labelOf(secret, INPUTS_LABEL) !== undefined;
}
