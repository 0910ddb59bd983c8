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

/** Replaces the characters above U+FFFF, and halves of them. GitHub refuses a description that has one. */
export function withCleanDescription<Status extends PostedStatus>(status: Status): Status {
  const description = status.description.replaceAll(/[\u{10000}-\u{10FFFF}\p{Cs}]/gu, "\uFFFD");
  return { ...status, description };
}
