import { explainSplitTraffic } from "../../apply/shared-service.ts";
import { withoutQueries } from "../../context/plan-context.ts";
import { isConfirmed } from "../../policy/confirmation.ts";
import { holdsData } from "../../policy/data-loss.ts";
import { explainUnsettledData } from "../../prune/closing.ts";
import { findCycleMembers } from "../../prune/inputs.ts";
import { requestFor } from "../../prune/limit.ts";
import { explainLostData } from "../../prune/lost-data.ts";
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

/** No watch reports that a claim has lost its owner, or that a Namespace has become empty. */
const RECHECK_MS = 60_000;

/** Asks early for the kinds that commonly have data, so that a plan shows the request before any other wait. */
export function checkLikelyData(subject: PruneSubject): PruneCheck {
  const { orphan, context } = subject;
  const isLikely = isUsualClaimOwner(orphan) || holdsData(orphan.object, context.snapshot.rules);
  return isLikely ? checkData(subject) : PASS;
}

/**
 * Holds a prune that may destroy data, until it is confirmed. Orphans in a dependency cycle are deleted
 * together, so one holds them all. A closed environment settles its claims itself where it can, whatever a
 * trailer confirms, and the closing confirms the rest.
 */
export function checkData(subject: PruneSubject): PruneCheck {
  const { orphan, inputs, context } = subject;
  const { snapshot } = context;
  const isClosing = snapshot.family?.removal?.closing !== undefined;
  const losses = findCycleMembers(orphan.key, inputs)
    .filter(({ object }) => isClosing || !isConfirmed(object, snapshot))
    .map((member) => {
      const name = member.key === orphan.key ? "it" : member.key;
      const data = isClosing ? withoutQueries(undefined) : explainLostData(member, name, snapshot);
      return { member, name, claims: findClaimLoss(member, inputs), data };
    });
  const queries = losses.flatMap(({ claims, data }) => [...claims.queries, ...data.queries]);
  if (queries.length > 0) return needs(queries);
  for (const { member, name, claims, data } of losses) {
    const loss = claims.value;
    if (loss.kind === "unreadable") {
      const why = { code: "ClaimsUnlisted", name: loss.namespace } as const;
      return holdWith({ why }, snapshot.nowMs + POD_USE_RECHECK_MS);
    }
    const cause = isClosing
      ? explainUnsettledData(member, loss, inputs)
      : (explainLoss(loss, name) ?? data.value);
    if (cause === undefined) continue;
    const split = explainSplitTraffic(orphan.object, context);
    const warning = split === undefined ? "" : `, and until then ${split}`;
    const { parts } = requestFor(
      [{ code: "Held", detail: cause + warning }],
      snapshot.rules.name,
      snapshot,
    );
    return holdUntilConfirmed(subject, parts, snapshot.nowMs + RECHECK_MS);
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
