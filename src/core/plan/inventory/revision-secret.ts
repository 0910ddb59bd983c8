import type { JsonObject } from "../../model/object/json.ts";

/** The type of the Secrets that store revisions. A Secret's type cannot be changed. */
export const REVISIONS_TYPE = "lockstep.dev/revisions";

export function isRevisionSecret(secret: JsonObject): boolean {
  return secret["type"] === REVISIONS_TYPE;
}
