import { haveSameItems } from "../../model/base/memoize.ts";
import { isJsonEqual } from "../../model/object/json.ts";
import { objectKey } from "../../model/object/object-id.ts";
import { redactValue } from "../../report/documents/redaction.ts";
import type { DeclinedStatus } from "../../report/documents/status-document.ts";
import { type DriftAction, isHotfixDrift } from "../drift.ts";
import { isPersonLike, type ManagerPattern } from "../ownership/rules/field-managers.ts";
import {
  byIdentity,
  driftIdentity,
  type ProposalCandidate,
  type ProposalList,
  type ProposedChange,
  TRACKED_PROPOSALS_MAX,
  UNCONFIRMED_PULL_REQUEST,
} from "./proposal.ts";

/** The drift that one pass found. */
export interface DriftScan {
  readonly proposalCandidates: readonly ProposalCandidate[];
  /** The keys of the objects that were checked. All of their drift is in `proposalCandidates`. */
  readonly checkedKeys: Pick<ReadonlySet<string>, "has">;
  /** Epoch milliseconds. */
  readonly nowMs: number;
}

export interface ProposalRules {
  /** Further field managers that count as people (`reports.people`). */
  readonly people: readonly ManagerPattern[];
  /** How long a reverted change stays proposed (`reports.offer`). */
  readonly proposalMs: number;
}

/**
 * Updates the proposals after a pass. A drift is proposed while it is present, and for `proposalMs`
 * after a person's change was reverted. Each field keeps only its newest drift. A drift found again
 * (the same `driftIdentity`) keeps its pull request number and whether it was declined.
 */
export function updateProposals(
  proposals: ProposalList,
  scan: DriftScan,
  rules: ProposalRules,
): ProposalList {
  const proposalsByIdentity = byIdentity(proposals);
  const hotfixCandidates = new Set(
    scan.proposalCandidates.filter(({ action, drift }) => isHotfixDrift({ ...drift, action })),
  );
  const foundProposals = scan.proposalCandidates
    .filter((each) => !hotfixCandidates.has(each))
    .flatMap((each) => toProposal(each, proposalsByIdentity, scan, rules));
  // A hot-fix's own pull request replaces an earlier proposal for the same field.
  const foundFields = new Set([...foundProposals, ...hotfixCandidates].map(fieldKey));
  const keptProposals = proposals.filter(
    (proposal) =>
      !foundFields.has(fieldKey(proposal)) &&
      // `stack` marks a copy of a child's proposal, which `copyChildProposals` updates instead.
      (proposal.stack !== undefined || isStillProposed(proposal, scan, rules)),
  );
  const next = [...keptProposals, ...foundProposals].slice(-TRACKED_PROPOSALS_MAX);
  return isSameList(proposals, next) ? proposals : next;
}

function toProposal(
  { drift, action, mode }: ProposalCandidate,
  proposals: ReadonlyMap<string, ProposedChange>,
  scan: DriftScan,
  rules: ProposalRules,
): ProposedChange | [] {
  const state = STATE_BY_ACTION[action];
  if (state === undefined || (action === "observed" && mode === "create-only")) return [];
  // A change that was reverted, or is in a fight (`contested`), is proposed only if a person made
  // it, not a controller.
  const isPerson = isPersonLike(drift.manager, rules.people);
  if ((state === "reverted" || action === "contested") && !isPerson) return [];
  const { id, path, desired, live, manager, withheld } = drift;
  const existing = proposals.get(driftIdentity(drift));
  return {
    drift: { id, class: drift.class, path, desired, live, manager, ...(withheld && { withheld }) },
    state,
    foundAtMs: scan.nowMs,
    pullRequest: existing?.pullRequest ?? 0,
    isDeclined: existing?.isDeclined ?? false,
    ...(existing?.reportedIn === undefined ? {} : { reportedIn: existing.reportedIn }),
  };
}

/** The state of a drift's proposal, or `undefined` if it is not proposed. */
const STATE_BY_ACTION: Readonly<Record<DriftAction, ProposedChange["state"] | undefined>> = {
  reverted: "reverted",
  observed: "open",
  open: "open",
  failed: "open",
  contested: "open",
  ignored: undefined,
  skipped: undefined,
  hotfix: undefined,
};

function isStillProposed(proposal: ProposedChange, scan: DriftScan, rules: ProposalRules): boolean {
  if (proposal.state === "open") return !scan.checkedKeys.has(objectKey(proposal.drift.id));
  // `foundAtMs` may be in the future, after a clock error or an edit of the state ConfigMap.
  return Math.abs(scan.nowMs - proposal.foundAtMs) < rules.proposalMs;
}

function fieldKey({ drift }: Pick<ProposedChange, "drift">): string {
  return `${objectKey(drift.id)} ${drift.path}`;
}

function isSameList(proposals: ProposalList, next: ProposalList): boolean {
  return (
    proposals.length === next.length &&
    proposals.every((proposal, index) => {
      const other = next[index];
      return other !== undefined && isSameProposal(proposal, other);
    })
  );
}

/**
 * Whether two proposals have the same drift and state. `foundAtMs` counts only for reverted drift,
 * because open drift is found again on every pass.
 */
export function isSameProposal(proposal: ProposedChange, other: ProposedChange): boolean {
  return (
    proposal.state === other.state &&
    (proposal.state === "open" || proposal.foundAtMs === other.foundAtMs) &&
    driftIdentity(proposal.drift) === driftIdentity(other.drift) &&
    proposal.drift.withheld === other.drift.withheld &&
    isJsonEqual(proposal.drift.desired, other.drift.desired)
  );
}

/** The stack's pull request as the forge shows it. */
interface ObservedPullRequest {
  readonly number: number;
  readonly state: "open" | "merged" | "closed";
  /** The target branch. */
  readonly base: string;
}

/**
 * Records the state of the pull request. Closing it without a merge declines its changes, and
 * reopening it undoes that. Lockstep unassigns the changes before it closes a pull request itself.
 *
 * @param syncedBranch Changes that were merged into any other branch count as declined.
 */
export function applyPullRequestState(
  proposals: ProposalList,
  pullRequest: ObservedPullRequest | undefined,
  syncedBranch: string,
): ProposalList {
  if (pullRequest === undefined) return proposals;
  if (pullRequest.state === "merged" && pullRequest.base === syncedBranch) return proposals;
  const isDeclined = pullRequest.state !== "open";
  return mapOrReuse(proposals, (proposal) =>
    proposal.pullRequest === pullRequest.number && proposal.isDeclined !== isDeclined
      ? { ...proposal, isDeclined }
      : proposal,
  );
}

/** Replaces the placeholder `UNCONFIRMED_PULL_REQUEST` with the number of the new pull request. */
export function setOpenedNumber(proposals: ProposalList, number: number): ProposalList {
  return mapOrReuse(proposals, (proposal) =>
    proposal.pullRequest === UNCONFIRMED_PULL_REQUEST
      ? { ...proposal, pullRequest: number }
      : proposal,
  );
}

/**
 * Records which changes a pull request contains, and unassigns those that were removed from it.
 *
 * @param number `UNCONFIRMED_PULL_REQUEST` before the pull request is created.
 * @param proposedIdentities The `driftIdentity` of each change.
 */
export function assignPullRequest(
  proposals: ProposalList,
  number: number,
  proposedIdentities: ReadonlySet<string>,
): ProposalList {
  return mapOrReuse(proposals, (proposal) => {
    const isInThisPullRequest =
      proposal.pullRequest === number || proposal.pullRequest === UNCONFIRMED_PULL_REQUEST;
    const numberIfNotProposed = isInThisPullRequest ? 0 : proposal.pullRequest;
    const newNumber = proposedIdentities.has(driftIdentity(proposal.drift))
      ? number
      : numberIfNotProposed;
    return newNumber === proposal.pullRequest ? proposal : { ...proposal, pullRequest: newNumber };
  });
}

/**
 * Records which pull request reported drifts that cannot be adopted.
 *
 * @param reportedIdentities The `driftIdentity` of each drift.
 */
export function markReported(
  proposals: ProposalList,
  number: number,
  reportedIdentities: ReadonlySet<string>,
): ProposalList {
  return mapOrReuse(proposals, (proposal) =>
    proposal.reportedIn === undefined && reportedIdentities.has(driftIdentity(proposal.drift))
      ? { ...proposal, reportedIn: number }
      : proposal,
  );
}

/**
 * Removes the proposals whose `driftIdentity` is in `droppedIdentities`. A copy of a child's
 * reverted change is marked `isResolved` instead: the child still has the original, and drops it
 * only when it sees that flag.
 */
export function dropProposals(
  proposals: ProposalList,
  droppedIdentities: ReadonlySet<string>,
): ProposalList {
  if (droppedIdentities.size === 0) return proposals;
  return proposals.flatMap((each): ProposalList => {
    if (!droppedIdentities.has(driftIdentity(each.drift))) return [each];
    const isKeptByChild = each.stack !== undefined && each.state === "reverted";
    return isKeptByChild ? [{ ...each, isResolved: true }] : [];
  });
}

function mapOrReuse(
  proposals: ProposalList,
  change: (proposal: ProposedChange) => ProposedChange,
): ProposalList {
  const next = proposals.map(change);
  return haveSameItems(next, proposals) ? proposals : next;
}

/** The stack's own declined changes, for the status. */
export function describeDeclined(
  proposals: ProposalList,
  options: { readonly proposalMs: number; readonly timeText: (ms: number) => string },
): readonly DeclinedStatus[] {
  return proposals
    .filter(({ isDeclined, stack }) => isDeclined && stack === undefined)
    .map(({ drift, state, foundAtMs, pullRequest }) => ({
      id: objectKey(drift.id),
      path: drift.path,
      live: redactValue(drift, drift.live),
      manager: drift.manager,
      pullRequest,
      // Open drift stays declined until its value changes.
      ...(state === "open" ? {} : { until: options.timeText(foundAtMs + options.proposalMs) }),
    }));
}
