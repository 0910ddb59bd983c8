import { dequal } from "dequal";
import { haveSameItems } from "../../model/base/memoize.ts";
import { objectKey } from "../../model/object/object-id.ts";
import { redactValue } from "../../report/documents/redaction.ts";
import type { DeclinedStatus } from "../../report/documents/status-document.ts";
import {
  editIdentity,
  type ProposalList,
  type ProposalOutcome,
  type ProposalReview,
  type ProposedEdit,
  reviewOf,
  UNCONFIRMED_PULL_REQUEST,
  UNREVIEWED,
} from "./proposal.ts";

/** The stack's pull request as the forge shows it. */
interface ObservedPullRequest {
  readonly number: number;
  readonly state: "open" | "merged" | "closed";
  /** The target branch. */
  readonly base: string;
}

/**
 * Finishes the edits of a pull request that a user has closed or merged. Reopening it undoes that.
 * Lockstep unassigns the edits before it closes a pull request itself.
 */
export function applyPullRequestState(
  proposals: ProposalList,
  latest: ObservedPullRequest | undefined,
  syncedBranch: string,
): ProposalList {
  if (latest === undefined) return proposals;
  return mapReviews(proposals, ({ pullRequest, isOffered, outcome }) => {
    if (outcome === "merged") return {};
    if (pullRequest === latest.number) {
      return { outcome: outcomeIn(latest, isOffered, syncedBranch) };
    }
    // The pull request that listed it has been closed since.
    const wasListedEarlier = !isOffered && pullRequest > 0 && pullRequest < latest.number;
    return wasListedEarlier ? { outcome: "acknowledged" } : {};
  });
}

function outcomeIn(
  { state, base }: ObservedPullRequest,
  isOffered: boolean,
  syncedBranch: string,
): ProposalOutcome {
  if (state === "open") return "pending";
  if (!isOffered) return "acknowledged";
  return state === "merged" && base === syncedBranch ? "merged" : "declined";
}

/** Replaces the placeholder `UNCONFIRMED_PULL_REQUEST` with the number of the new pull request. */
export function setOpenedNumber(proposals: ProposalList, number: number): ProposalList {
  return mapReviews(proposals, ({ pullRequest }) =>
    pullRequest === UNCONFIRMED_PULL_REQUEST ? { pullRequest: number } : {},
  );
}

/**
 * Records which edits a pull request shows, and unassigns those that were removed from it.
 *
 * @param number `UNCONFIRMED_PULL_REQUEST` before the pull request is created.
 * @param shown Whether each edit is offered or only listed, by `editIdentity`.
 */
export function assignPullRequest(
  proposals: ProposalList,
  number: number,
  shown: ReadonlyMap<string, boolean>,
): ProposalList {
  return mapReviews(proposals, (proposal) => {
    if (proposal.outcome !== "pending") return {};
    const isOffered = shown.get(editIdentity(proposal));
    if (isOffered !== undefined) return { pullRequest: number, isOffered };
    return [number, UNCONFIRMED_PULL_REQUEST].includes(proposal.pullRequest) ? UNREVIEWED : {};
  });
}

/** Finishes the edits that a commit has settled. @param settled The `editIdentity` of each. */
export function markMerged(proposals: ProposalList, settled: ReadonlySet<string>): ProposalList {
  return mapReviews(proposals, (proposal) =>
    settled.has(editIdentity(proposal)) ? { ...UNREVIEWED, outcome: "merged" } : {},
  );
}

/** Changes what pull requests have decided. Returns `proposals` itself if nothing changes. */
export function mapReviews(
  proposals: ProposalList,
  change: (proposal: ProposedEdit) => Partial<ProposalReview>,
): ProposalList {
  const next = proposals.map((proposal) => {
    const changed = { ...proposal, ...change(proposal) };
    return dequal(reviewOf(changed), reviewOf(proposal)) ? proposal : changed;
  });
  return haveSameItems(next, proposals) ? proposals : next;
}

export function isPending({ outcome }: ProposedEdit): boolean {
  return outcome === "pending";
}

/** The number of values that a pull request proposes to adopt. */
export function countOffered(proposals: ProposalList, number: number): number {
  return proposals
    .filter(({ pullRequest, isOffered }) => pullRequest === number && isOffered)
    .flatMap(({ drifts }) => drifts).length;
}

/** The fields of the stack's own declined edits, for the status. */
export function describeDeclined(
  proposals: ProposalList,
  options: { readonly proposalMs: number; readonly timeText: (ms: number) => string },
): readonly DeclinedStatus[] {
  return proposals
    .filter(({ outcome, stack }) => outcome === "declined" && stack === undefined)
    .flatMap(({ drifts, state, foundAtMs, pullRequest }) =>
      drifts.map((drift) => ({
        id: objectKey(drift.id),
        path: drift.path,
        live: redactValue(drift, drift.live),
        manager: drift.manager,
        pullRequest,
        // Open drift stays declined until its value changes.
        ...(state === "open" ? {} : { until: options.timeText(foundAtMs + options.proposalMs) }),
      })),
    );
}
