import { haveSameItems } from "../../model/base/memoize.ts";
import { byIdentity, driftIdentity, type ProposalList, type ProposedChange } from "./proposal.ts";
import { isSameProposal } from "./tracking.ts";

/**
 * Copies child stacks' proposals into the list of their top-level stack, which opens the pull
 * request. The child decides a proposal's drift and state, and the top-level stack decides
 * `pullRequest` and `isDeclined`.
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
      copyOf({ ...each, stack }, earlierByIdentity.get(driftIdentity(each.drift))),
    ),
  );
  const keptProposals = proposals.filter(
    ({ stack }) => stack === undefined || (!proposalsByChild.has(stack) && mayExist(stack)),
  );
  const next = new Set([...keptProposals, ...copies]);
  const isSame = next.size === proposals.length && proposals.every((each) => next.has(each));
  return isSame ? proposals : [...next];
}

function copyOf(proposal: ProposedChange, earlier: ProposedChange | undefined): ProposedChange {
  const { drift, state, foundAtMs, stack = "" } = proposal;
  if (earlier?.stack === stack && isSameProposal(earlier, proposal)) return earlier;
  const { pullRequest = 0, isDeclined = false, reportedIn } = earlier ?? {};
  const copy = { drift, state, foundAtMs, stack, pullRequest, isDeclined };
  return reportedIn === undefined ? copy : { ...copy, reportedIn };
}

/**
 * Updates a child's proposals from the top-level stack's `copies`: their pull request, and whether
 * they were declined. Proposals that a commit has resolved are dropped.
 */
export function applyPullRequestOutcomes(
  proposals: ProposalList,
  copies: ProposalList,
): ProposalList {
  const copiesByIdentity = byIdentity(copies);
  const next = proposals.flatMap((proposal) => {
    const copy = copiesByIdentity.get(driftIdentity(proposal.drift)) ?? proposal;
    if (copy.isResolved === true && isSameProposal(copy, proposal)) return [];
    const { pullRequest, isDeclined } = copy;
    const isSame = pullRequest === proposal.pullRequest && isDeclined === proposal.isDeclined;
    return isSame ? [proposal] : [{ ...proposal, pullRequest, isDeclined }];
  });
  return haveSameItems(next, proposals) ? proposals : next;
}
