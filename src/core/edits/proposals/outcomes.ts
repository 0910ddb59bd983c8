import { dequal } from "dequal";
import type { Digest } from "../../model/base/digest.ts";
import { haveSameItems } from "../../model/base/memoize.ts";
import { redactValue } from "../../model/masking/redaction.ts";
import { objectKey } from "../../model/object/object-id.ts";
import type { DeclinedStatus } from "../../state/status/status-document.ts";
import { boxKeyOf, readKeys, readTicks, type Ticks } from "./boxes.ts";
import {
  editIdentity,
  isNewObject,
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
  return mapReviews(proposals, (proposal) => {
    const { pullRequest, isOffered, outcome } = proposal;
    if (outcome === "merged") return {};
    if (pullRequest === latest.number) {
      return { outcome: outcomeIn(latest, proposal, syncedBranch) };
    }
    // The pull request that listed it has been closed since.
    const wasListedEarlier = !isOffered && pullRequest > 0 && pullRequest < latest.number;
    return wasListedEarlier ? { outcome: outcomeWithoutMerge(proposal) } : {};
  });
}

function outcomeIn(
  { state, base }: ObservedPullRequest,
  proposal: ProposedEdit,
  syncedBranch: string,
): ProposalOutcome {
  if (state === "open") return "pending";
  const isMerged = proposal.isOffered && state === "merged" && base === syncedBranch;
  return isMerged ? "merged" : outcomeWithoutMerge(proposal);
}

function outcomeWithoutMerge(proposal: ProposedEdit): ProposalOutcome {
  const wasOnOffer = proposal.isOffered || proposal.isTicked === false;
  return wasOnOffer && !isNewObject(proposal) ? "declined" : "acknowledged";
}

/** Records the reviewer's choices. An edit whose box is missing keeps the last one. */
export function applyTicks(proposals: ProposalList, ticks: Ticks, digest: Digest): ProposalList {
  if (ticks.size === 0) return proposals;
  return mapReviews(proposals, (proposal) => {
    if (!isPending(proposal)) return {};
    const box = boxKeyOf(proposal, digest);
    const isTicked = ticks.get(box);
    return isTicked === undefined ? {} : { box, isTicked };
  });
}

/** Whether a box asks for something else than the branch has. */
export function hasNewChoice(proposals: ProposalList, ticks: Ticks): boolean {
  return proposals.some((each) => isPending(each) && ticks.get(each.box ?? "") === !each.isOffered);
}

/**
 * Gives a merged or closed pull request the edits that its description shows. A crash or a lost response may
 * have kept its last update from being recorded. The commit decides about the boxes of a merged one.
 */
export function assignDescribed(
  proposals: ProposalList,
  { number, state, body }: ObservedPullRequest & { readonly body: string },
  digest: Digest,
): ProposalList {
  const [keys, ticks] = [readKeys(body), readTicks(body)];
  return mapReviews(applyTicks(proposals, ticks, digest), (proposal) => {
    if (!isPending(proposal) || proposal.pullRequest === number) return {};
    const key = boxKeyOf(proposal, digest);
    if (!keys.has(key) || (state === "merged" && ticks.has(key))) return {};
    return { pullRequest: number, isOffered: ticks.get(key) === true };
  });
}

/** A pull request that was merged into the synced branch. */
export interface MergedPullRequest {
  readonly number: number;
  /** The names of the edits in its commit, by the key of their box. */
  readonly kept: ReadonlyMap<string, string>;
  readonly ticks: Ticks;
}

/**
 * Corrects which edits a merged pull request had, before `applyPullRequestState` finishes them. An edit
 * that was ticked too late for the branch goes into the next pull request.
 */
export function applyMergedCommit(
  proposals: ProposalList,
  { number, kept, ticks }: MergedPullRequest,
  digest: Digest,
): ProposalList {
  return mapReviews(applyTicks(proposals, ticks, digest), (proposal) => {
    if (!isPending(proposal)) return {};
    const key = boxKeyOf(proposal, digest);
    if (kept.has(key)) return { pullRequest: number, isOffered: true };
    if (ticks.has(key)) {
      return ticks.get(key) === true ? UNREVIEWED : { pullRequest: number, isOffered: false };
    }
    // The commit of an earlier release names no edits, and those have no box.
    return proposal.pullRequest === number && proposal.box !== undefined
      ? { isOffered: false }
      : {};
  });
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
 * @param shown How each edit is shown, by `editIdentity`.
 */
export function assignPullRequest(
  proposals: ProposalList,
  number: number,
  shown: ReadonlyMap<string, Pick<ProposalReview, "isOffered" | "box">>,
): ProposalList {
  return mapReviews(proposals, (proposal) => {
    if (proposal.outcome !== "pending") return {};
    const review = shown.get(editIdentity(proposal));
    if (review !== undefined) return { ...review, pullRequest: number };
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
