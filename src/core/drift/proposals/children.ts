import { driftIdentity, type ProposalList, type ProposedChange } from "./proposal.ts";
import { isSameProposal } from "./tracking.ts";

/**
 * A configured stack's proposals, with copies of its children's. A child knows what has drifted,
 * and the configured stack what became of it in the pull request, so each record has a single
 * writer.
 *
 * @param found The proposals of each child whose state is known.
 * @param mayExist Whether the copies of any other child must be kept.
 */
export function copyChildProposals(
  proposals: ProposalList,
  found: ReadonlyMap<string, ProposalList>,
  mayExist: (child: string) => boolean,
): ProposalList {
  const earlier = byIdentity(proposals);
  const copies = [...found].flatMap(([stack, ofChild]) =>
    ofChild.map((each) => copyOf({ ...each, stack }, earlier.get(driftIdentity(each.drift)))),
  );
  const kept = proposals.filter(
    ({ stack }) => stack === undefined || (!found.has(stack) && mayExist(stack)),
  );
  const next = new Set([...kept, ...copies]);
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

/** A child's proposals, with what became of their copies. Those that a commit resolved are dropped. */
export function applyOutcomes(proposals: ProposalList, copies: ProposalList): ProposalList {
  const outcomes = byIdentity(copies);
  const next = proposals.flatMap((proposal) => {
    const copy = outcomes.get(driftIdentity(proposal.drift)) ?? proposal;
    if (copy.isResolved === true && isSameProposal(copy, proposal)) return [];
    const { pullRequest, isDeclined } = copy;
    const isSame = pullRequest === proposal.pullRequest && isDeclined === proposal.isDeclined;
    return isSame ? [proposal] : [{ ...proposal, pullRequest, isDeclined }];
  });
  const isSame =
    next.length === proposals.length && next.every((each, index) => each === proposals[index]);
  return isSame ? proposals : next;
}

function byIdentity(proposals: ProposalList): ReadonlyMap<string, ProposedChange> {
  return new Map(proposals.map((each) => [driftIdentity(each.drift), each]));
}
