import { dequal } from "dequal";
import { mapReviews } from "./outcomes.ts";
import {
  byIdentity,
  editIdentity,
  type ProposalList,
  type ProposedEdit,
  reviewOf,
  UNREVIEWED,
} from "./proposal.ts";

/**
 * Copies child stacks' proposals into the list of their top-level stack, which opens the pull
 * request. The child decides a proposal's drifts and state, and the top-level stack its `ProposalReview`.
 * @param proposalsByChild The proposals of each child whose state is known.
 * @param mayExist Whether a child that is not in `proposalsByChild` may still exist. If so, its
 * copies are kept.
 */
export function copyChildProposals(
  proposals: ProposalList,
  proposalsByChild: ReadonlyMap<string, ProposalList>,
  mayExist: (child: string) => boolean,
): ProposalList {
  const earlierByIdentity = byIdentity(proposals);
  const copies = [...proposalsByChild].flatMap(([stack, childProposals]) =>
    childProposals.map((each) =>
      copyOf({ ...each, stack }, earlierByIdentity.get(editIdentity(each))),
    ),
  );
  const keptProposals = proposals.filter(
    ({ stack }) => stack === undefined || (!proposalsByChild.has(stack) && mayExist(stack)),
  );
  const next = new Set([...keptProposals, ...copies]);
  const isSame = next.size === proposals.length && proposals.every((each) => next.has(each));
  return isSame ? proposals : [...next];
}

function copyOf(proposal: ProposedEdit, earlier: ProposedEdit | undefined): ProposedEdit {
  const isContinued = earlier !== undefined && !isAfterMerge(proposal, earlier);
  const copy = { ...proposal, ...(isContinued ? reviewOf(earlier) : UNREVIEWED) };
  return earlier !== undefined && dequal(copy, earlier) ? earlier : copy;
}

/** Whether a child's proposal is new since its copy was merged: the write was repeated, or Git has changed again. */
function isAfterMerge(proposal: ProposedEdit, copy: ProposedEdit): boolean {
  const isSame = proposal.foundAtMs === copy.foundAtMs && dequal(proposal.drifts, copy.drifts);
  return copy.outcome === "merged" && proposal.outcome !== "merged" && !isSame;
}

/** Gives a child's proposals the `ProposalReview` of the top-level stack's `copies`. */
export function applyPullRequestOutcomes(
  proposals: ProposalList,
  copies: ProposalList,
): ProposalList {
  const copiesByIdentity = byIdentity(copies);
  return mapReviews(proposals, (proposal) => {
    const copy = copiesByIdentity.get(editIdentity(proposal));
    return copy === undefined || isAfterMerge(proposal, copy) ? {} : reviewOf(copy);
  });
}
