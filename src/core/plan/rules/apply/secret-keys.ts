import { hasPath } from "../../../drift/ownership/fields/field-set.ts";
import { listText } from "../../../model/base/text.ts";
import { objectAt } from "../../../model/object/json.ts";
import { isSecret } from "../../../model/object/kind-family.ts";
import { isRevisionConfirmed } from "../../policy/confirmation.ts";
import { PASS } from "../rule.ts";
import { askToConfirm } from "./confirmation.ts";
import type { ApplyCheck, WriteSubject } from "./subject.ts";

const NAMES_MAX = 10;

/** Holds the take-over of a Secret that would remove keys. Their values may exist nowhere else. */
export function checkSecretKeys(subject: WriteSubject): ApplyCheck {
  const { item, drift, context } = subject;
  const { live, lastApplied, isMember, mode } = item;
  if (live === undefined || !isSecret(live) || isMember || lastApplied.kind !== "none") return PASS;
  if (mode.mode === "observe" || isRevisionConfirmed(context.snapshot)) return PASS;
  const inGit = objectAt(item.manifest.body, "data") ?? {};
  const removed = Object.keys(objectAt(live, "data") ?? {}).filter((key) => {
    // The keys of a client-side apply are transferred even if they stay.
    if (Object.hasOwn(inGit, key)) return false;
    const path = ["data", key].map((name) => ({ kind: "field", name }) as const);
    return drift.transfers.some(({ paths }) => hasPath(paths, path));
  });
  if (removed.length === 0) return PASS;
  return askToConfirm(subject, {
    reason: "RemovesKeys",
    have: `${listText(removed, NAMES_MAX)}. To keep them, add them to Git, or add an ignore rule for them`,
    purpose: "To remove them",
    until: "event",
  });
}
