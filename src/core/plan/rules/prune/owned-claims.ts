import { explainSplitTraffic } from "../../apply/shared-service.ts";
import { isConfirmed } from "../../policy/confirmation.ts";
import { explainUnsettledData } from "../../prune/closing.ts";
import { findCycleMembers } from "../../prune/inputs.ts";
import { requestFor } from "../../prune/limit.ts";
import {
  type ClaimLoss,
  describeClaims,
  findClaimLoss,
  isUsualClaimOwner,
} from "../../prune/owned-claims.ts";
import { POD_USE_RECHECK_MS } from "../../prune/pod-use.ts";
import { holdWith, needs, PASS } from "../rule.ts";
import { holdUntilConfirmed } from "./confirmation.ts";
import type { PruneCheck, PruneSubject } from "./subject.ts";

/** No watch reports that a claim has lost its owner. */
const CLAIMS_RECHECK_MS = 60_000;

/** Asks early for the kinds that commonly own claims, so that a plan shows the request before any other wait. */
export function checkUsualClaimOwner(subject: PruneSubject): PruneCheck {
  return isUsualClaimOwner(subject.orphan) ? checkOwnedClaims(subject) : PASS;
}

/**
 * Holds a prune that would delete a claim, until it is confirmed. Orphans in a dependency cycle are deleted
 * together, so one holds them all. A closed environment settles its claims itself where it can, whatever a
 * trailer confirms.
 */
export function checkOwnedClaims(subject: PruneSubject): PruneCheck {
  const { orphan, inputs, context } = subject;
  const { snapshot } = context;
  const isClosing = snapshot.family?.removal?.closing !== undefined;
  const losses = findCycleMembers(orphan.key, inputs)
    .filter(({ object }) => isClosing || !isConfirmed(object, snapshot))
    .map((member) => ({ member, ...findClaimLoss(member, inputs) }));
  const queries = losses.flatMap((each) => each.queries);
  if (queries.length > 0) return needs(queries);
  for (const { member, value: loss } of losses) {
    if (loss.kind === "unreadable") {
      const why = { code: "ClaimsUnlisted", name: loss.namespace } as const;
      return holdWith({ why }, snapshot.nowMs + POD_USE_RECHECK_MS);
    }
    const cause = isClosing
      ? explainUnsettledData(member, loss, inputs)
      : explainLoss(loss, member.key === orphan.key ? "it" : member.key);
    if (cause === undefined) continue;
    const split = explainSplitTraffic(orphan.object, context);
    const warning = split === undefined ? "" : `, and until then ${split}`;
    const { parts } = requestFor(
      [{ code: "Held", detail: cause + warning }],
      snapshot.rules.name,
      snapshot,
    );
    return holdUntilConfirmed(subject, parts, snapshot.nowMs + CLAIMS_RECHECK_MS);
  }
  return PASS;
}

function explainLoss(
  loss: Exclude<ClaimLoss, { kind: "unreadable" }>,
  owner: string,
): string | undefined {
  return loss.kind === "none"
    ? undefined
    : `${describeClaims(loss)} would be deleted with ${owner}`;
}
