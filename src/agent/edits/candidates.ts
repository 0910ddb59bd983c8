import { isPartOfEdit, withoutValues } from "../../core/edits/proposals/candidates.ts";
import type { ProposalCandidate, ProposedDrift } from "../../core/edits/proposals/proposal.ts";
import type { PlannedDrift } from "../../core/plan/model/plan.ts";
import type { StackDisclosure } from "../disclosure/stack-disclosure.ts";

/** The drifts that a pull request may show, without the values that must stay out of Git. */
export function toCandidates(
  disclosure: StackDisclosure,
  drifts: readonly PlannedDrift[],
): readonly ProposalCandidate[] {
  return drifts
    .filter(({ drift, action }) => action !== "ignored" && isPartOfEdit(drift))
    .map((planned) => {
      const { action, drift, mode } = planned;
      return { drift: disclosure.propose(planned), action, rule: drift.rule, mode };
    });
}

/** Drops the values of a recorded drift if they have become private, as when a Secret has got one of them. */
export function withoutPrivateValues(
  disclosure: StackDisclosure,
  drift: ProposedDrift,
): ProposedDrift {
  const { edit, excerpt, withheld } = drift;
  if (withheld === undefined) {
    const proposed = disclosure.propose({ drift });
    return proposed.withheld === undefined ? drift : proposed;
  }
  if (excerpt === undefined) return drift;
  const reason = disclosure.findPrivateReason({ ...drift, live: excerpt });
  // The excerpt of a large value may have been stored while all values were shown.
  const isJudged = withheld === "withheld" || edit !== undefined || disclosure.rule.showsAll;
  return reason === undefined && isJudged ? drift : withoutValues(drift, reason ?? withheld);
}
