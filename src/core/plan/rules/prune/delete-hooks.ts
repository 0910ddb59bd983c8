import { kindKey } from "../../../model/object/object-id.ts";
import { heldFor } from "../../../rollout/messages/message.ts";
import { explainBlockedHooks } from "../../prune/delete-hooks.ts";
import { holdWith, PASS } from "../rule.ts";
import { holdFor, type PruneCheck, type PruneSubject } from "./subject.ts";

/**
 * Holds the prunes of a removed child for its delete hooks. It is the last rule, so that they start
 * only when the first delete would be sent.
 */
export function checkDeleteHooks(subject: PruneSubject): PruneCheck {
  const { deleteHooks } = subject.context.snapshot;
  if (deleteHooks === undefined) return PASS;
  const { stage, keys, hasPostHooks } = deleteHooks;
  if (stage === "due" && !subject.inputs.isUninstall) return PASS;
  const obstacle = explainBlockedHooks(subject.context.snapshot);
  if (obstacle !== undefined) return holdFor(heldFor(obstacle), "event");
  const wait = { why: { code: "DeleteHooks", name: keys.join(", ") }, endsByItself: true } as const;
  const start = holdWith({ ...wait, startsDeleteHooks: true } as const, "event");
  switch (stage) {
    case "due": {
      const { hookConfirmationRequest } = subject.inputs;
      if (hookConfirmationRequest !== undefined) {
        return holdFor(heldFor(hookConfirmationRequest), "event");
      }
      // A preview stores no stage, and shows the prunes that follow the hooks.
      return subject.context.snapshot.waitsUntilSecretsStored === true ? start : PASS;
    }
    case "prune":
      // The post-delete hooks may run in it.
      return hasPostHooks && kindKey(subject.orphan.ref.id) === "Namespace" ? start : PASS;
    case "pre-delete":
    case "post-delete":
      return holdWith(wait, "event");
  }
}
