import type { JsonObject } from "../../model/object/json.ts";

/** The type of the Secrets that store revisions. A Secret's type cannot be changed. */
export const REVISIONS_TYPE = "lockstep.dev/revisions";

/** The type of the Secret with a stack's withheld edits. */
export const EDITS_TYPE = "lockstep.dev/edits";

/** Whether the Secret has a stack's revisions or withheld edits, which no render or source may read. */
export function isStoreSecret(secret: JsonObject): boolean {
  return isRevisionSecret(secret) || secret["type"] === EDITS_TYPE;
}

export function isRevisionSecret(secret: JsonObject): boolean {
  return secret["type"] === REVISIONS_TYPE;
}
