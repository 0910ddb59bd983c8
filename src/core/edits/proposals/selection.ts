import { takeFitting, utf8Size } from "../../model/base/encoding.ts";
import { isPending } from "./outcomes.ts";
import type { ProposalList, ProposedDrift } from "./proposal.ts";

/** The size limit of one pull request's edits, as JSON. */
const PULL_REQUEST_BYTES_MAX = 60_000;

/** The most edits in one pull request. */
export const PROPOSALS_MAX = 100;

/** The pending edits that fit into one pull request, oldest first. The newest are chosen. */
export function selectForPullRequest(proposals: ProposalList): ProposalList {
  const newestFirst = sortNewestFirst(proposals.filter(isPending)).slice(0, PROPOSALS_MAX);
  const fitting = new Set(
    takeFitting(newestFirst, PULL_REQUEST_BYTES_MAX, ({ drifts }) => JSON.stringify(drifts)),
  );
  return proposals.filter((each) => fitting.has(each));
}

export function sortNewestFirst(proposals: ProposalList): ProposalList {
  return proposals.toReversed().toSorted((a, b) => b.foundAtMs - a.foundAtMs);
}

export function fitsPullRequest(drifts: readonly ProposedDrift[]): boolean {
  return utf8Size(JSON.stringify(drifts)) <= PULL_REQUEST_BYTES_MAX;
}
