import { type Json, textAt } from "../../core/model/object/json.ts";
import type { PostedStatus } from "../../ports/forge-port.ts";

/**
 * Lockstep's state for each state of a forge's commit status. `superseded` (replaced by a newer
 * commit) is posted as `error`, or as `canceled` at GitLab.
 */
const STATES: ReadonlyMap<string | undefined, PostedStatus["state"]> = new Map([
  ["pending", "pending"],
  ["running", "pending"],
  ["success", "success"],
  ["failure", "failure"],
  ["failed", "failure"],
  ["error", "superseded"],
  ["canceled", "superseded"],
]);

/** Parses a commit status. GitHub calls the field `state`; Gitea and GitLab call it `status`. */
export function readCommitStatus(json: Json): PostedStatus | undefined {
  const state = STATES.get(textAt(json, "state") ?? textAt(json, "status"));
  return state && { state, description: textAt(json, "description") ?? "" };
}
