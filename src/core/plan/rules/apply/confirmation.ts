import type { Blocker } from "../../../rollout/verdict.ts";
import { PRUNE_TRAILER } from "../../../state/objects/state-config-map.ts";
import { nameCommitToConfirm } from "../../policy/confirmation.ts";
import { holdWith, type Until } from "../rule.ts";
import { type ApplyCheck, type ObjectSubject, selfBlocker } from "./subject.ts";

interface Question extends Pick<Blocker, "reason" | "have"> {
  /** What a confirmation does: "To start empty". */
  readonly purpose: string;
  readonly until: Until;
}

/** Holds a write that loses data, until it gets the confirmation that a prune takes. */
export function askToConfirm(
  { item, context: { snapshot } }: ObjectSubject,
  { reason, have, purpose, until }: Question,
): ApplyCheck {
  const [{ name }, { revision }] = [snapshot.rules, snapshot.desired];
  const command = `lockstep sync --stack ${name} --confirm-prune ${nameCommitToConfirm(snapshot)}`;
  // A commit trailer cannot confirm anything during a rollback.
  const trailer = snapshot.isRollback ? "" : ` with the commit trailer "${PRUNE_TRAILER}: ${name}"`;
  const cause = {
    reason,
    want: "a confirmation",
    have: `${have}. ${purpose}, confirm it${trailer}`,
  };
  const note = `to confirm it now, run: ${command}`;
  return holdWith({ blockers: [{ ...selfBlocker(item, cause), confirm: revision, note }] }, until);
}
