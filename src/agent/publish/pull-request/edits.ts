import { type Adoption, findCause, isSettledByGit } from "../../../core/drift/adopt/adoption.ts";
import { isCommitted } from "../../../core/drift/disclosure/withheld-edits.ts";
import { isByProgram } from "../../../core/drift/edits.ts";
import { boxKeyOf, isChosen } from "../../../core/edits/proposals/boxes.ts";
import { restoreValues } from "../../../core/edits/proposals/candidates.ts";
import { isPending, markMerged } from "../../../core/edits/proposals/outcomes.ts";
import {
  editIdentity,
  isNewObject,
  type ProposalList,
  type ProposedDrift,
  type ProposedEdit,
  type StoredProposals,
} from "../../../core/edits/proposals/proposal.ts";
import type { ShownEdit } from "../../../core/edits/proposals/pull-request.ts";
import { selectForPullRequest, sortNewestFirst } from "../../../core/edits/proposals/selection.ts";
import type { PullRequestStatus } from "../../../core/state/status/status-document.ts";
import { findUndoneCommits } from "../../adopt/undone-commits.ts";
import type { RunningStack } from "../../children/running-stack.ts";
import { withoutPrivateValues } from "../../edits/candidates.ts";
import type { SourceTracker } from "../../target/tracker.ts";
import type { PublisherContext } from "../context.ts";
import type { ReportPublisher } from "../reports.ts";
import type { ProposalExchange } from "./exchange.ts";
import { PARSED_CHARACTERS_MAX, planStackEdits, type RenderedEditsCache } from "./stack-edits.ts";

/**
 * The state of the drift pull request. `PullRequestPublisher` owns it, and only one update changes
 * it at a time.
 */
export interface PullRequestState {
  /** The edits that are tracked for adoption through the pull request. */
  proposals: StoredProposals["proposals"];
  /** What Lockstep last pushed, opened and closed. It is stored across restarts. */
  notes: StoredProposals["notes"];
  /** The inputs of the last update. `undefined` if another one is needed. */
  publishedInputs: PullRequestInputs | undefined;
  /** When the last update ended, in epoch milliseconds. */
  publishedAtMs: number;
  /** The open pull request. */
  pullRequest: PullRequestStatus | undefined;
  /** The pull request is not changed before this time. */
  dueAtMs: number;
  /** Whether a reviewer has changed a box during the last update. */
  isOutdated: boolean;
  /** Until this time it gets no further edit, because a reviewer is choosing, and may merge one unseen. */
  reviewedUntilMs: number;
  /**
   * The newest pull request as `<number> <state>`. If the forge shows something else, a user has
   * changed it.
   */
  lastSeenKey: string;
  /** The edits that the pull request shows as not reverted, by `editIdentity`. */
  shownAsOpen: ReadonlySet<string>;
  readonly renderedEditsCache: RenderedEditsCache;
  /** The commit that each edit of the last update undoes, if any, by `editIdentity`. Finding it needs renders. */
  undoneCommits: ReadonlyMap<string, string | undefined>;
}

/** A stack whose edits a pull request shows. */
interface EditedStack
  extends Pick<PublisherContext, "disclosure" | "setup">,
    Pick<RunningStack, "status"> {
  readonly source: PublisherContext["source"] & Pick<SourceTracker, "earlierManifests">;
  readonly rollouts: Pick<RunningStack["rollouts"], "records">;
}

export interface PullRequestContext
  extends Omit<EditedStack, "status">,
    Pick<PublisherContext, "currentStatus" | "state"> {
  readonly reports: Pick<ReportPublisher, "commitQueued">;
  readonly edits: { readonly textToStore: string };
  readonly pullRequestState: PullRequestState;
  readonly exchange: Pick<
    ProposalExchange,
    "commitChildReports" | "findEditableChildren" | "rootTip"
  >;
}

/** The content of the pull request at a commit. */
export interface PlannedEdits {
  /** The commit that the edits are based on. The active revision may change before the push. */
  readonly revision: string;
  readonly files: ReadonlyMap<string, string>;
  /** Newest first. */
  readonly edits: readonly ShownEdit[];
  readonly deferredCount: number;
  /** How many edits wait for `reviewedUntilMs`. */
  readonly heldCount: number;
  /** The `proposalsKey` of what was planned, without the edits that the commit settles. */
  readonly proposalsKey: string;
}

/**
 * Plans the file edits for the pending proposals, and finishes those that a commit has settled.
 * @returns `undefined` while the stack is pinned or behind the tip, or a child is catching up. The
 * tip may settle some of the proposals.
 * @throws {AgentError}
 */
export async function planEdits(context: PullRequestContext): Promise<PlannedEdits | undefined> {
  const { pullRequestState: state } = context;
  const revision = findTip(context);
  const pending = state.proposals.filter(isPending);
  const children = context.exchange.findEditableChildren(pending);
  if (revision === undefined || children === undefined) return undefined;
  const all = pending.filter(({ stack }) => stack === undefined || children.has(stack));
  const editable = withoutUnseen(all, context);
  // The empty name stands for the top-level stack itself.
  const byStack = Map.groupBy(selectForPullRequest(editable), ({ stack = "" }) => stack);
  const own = { ...context, status: context.currentStatus() };
  // Read each stack's desired state before the first `await`, so that all of them belong to the same tip.
  const stacks = [["", own] as const, ...children].flatMap(([name, stack]) => {
    const [proposals, { desired }] = [byStack.get(name), stack.source];
    return proposals && desired ? { stack, proposals, desired } : [];
  });
  const budget = { remaining: PARSED_CHARACTERS_MAX };
  const trialBudget = { ...budget };
  const files = new Map<string, string>();
  const shown = new Map<ProposedEdit, ShownEdit>();
  const settled = new Set<string>();
  for (const { stack, proposals, desired } of stacks) {
    const { disclosure, setup, source } = stack;
    const edits = proposals.map((proposal) => ({
      proposal,
      drifts: proposal.drifts.map((drift) => withoutPrivateValues(disclosure, drift)),
    }));
    const mixed = new Set(
      edits.flatMap((each) => (hasMixedWriters(each.proposal, stack) ? each.drifts : [])),
    );
    const request = { setup, source, desired, revision, mixed, cache: state.renderedEditsCache };
    const chosen = edits.filter(({ proposal }) => isChosen(proposal));
    const adoption = await planStackEdits({ ...request, budget }, chosen.map(driftsOf));
    // A trial with all edits shows which of the others could be ticked, and which Git has settled.
    const trial =
      chosen.length === edits.length
        ? adoption
        : await planStackEdits({ ...request, budget: trialBudget }, edits.map(driftsOf));
    // Two stacks' edits of one file were not verified together, so those of the later stack wait.
    const isOverlapping = [...adoption.files.keys()].some((path) => files.has(path));
    for (const [path, text] of isOverlapping ? [] : adoption.files) files.set(path, text);
    const undone = await findUndone(proposals, stack, state.undoneCommits);
    for (const each of edits) {
      const edit = judgeEdit(
        { ...each, undoes: undone.get(each.proposal) },
        isChosen(each.proposal) ? adoption : trial,
        boxKeyOf(each.proposal, setup.ports.digest),
      );
      const wasAdopted = each.drifts.some(
        (drift) =>
          drift.edit && isCommitted(disclosure.keeper.edits, drift.edit, desired.manifests),
      );
      if (edit === undefined || wasAdopted) settled.add(editIdentity(each.proposal));
      else if (!isOverlapping || !edit.isOffered) shown.set(each.proposal, edit);
    }
  }
  state.proposals = markMerged(state.proposals, settled);
  state.undoneCommits = new Map(
    [...shown].map(([each, { undoes }]) => [editIdentity(each), undoes]),
  );
  const deferredCount = editable.length - shown.size - settled.size;
  return {
    revision,
    files,
    edits: sortNewestFirst(pending).flatMap((each) => shown.get(each) ?? []),
    deferredCount,
    heldCount: all.length - editable.length,
    // Settled edits have made room for deferred ones, so the key must then call for another update.
    proposalsKey: proposalsKey(deferredCount > 0 ? pending : markMerged(pending, settled)),
  };
}

function withoutUnseen(
  proposals: ProposalList,
  { pullRequestState: state, setup }: PullRequestContext,
): ProposalList {
  if (setup.ports.clock.now() >= state.reviewedUntilMs) return proposals;
  // After a crash, only its box may show that the pull request has an edit.
  const seen = proposals.filter((each) => each.pullRequest > 0 || each.isTicked !== undefined);
  return seen.length === 0 ? proposals : seen;
}

function driftsOf({ drifts }: Pick<ProposedEdit, "drifts">): ProposedEdit["drifts"] {
  return drifts;
}

/** A program's reverted change is tracked only if a removal beside it may be a person's. */
function hasMixedWriters(
  { drifts, state, isReverting }: ProposedEdit,
  { setup }: EditedStack,
): boolean {
  const isReverted = state === "reverted" || isReverting === true;
  return isReverted && drifts.some((drift) => isByProgram(drift, setup.proposalRules.people));
}

/** Whether an edit gets a box or is only listed. `undefined` if a commit has settled all of its fields. */
function judgeEdit(
  edit: Pick<ShownEdit, "proposal" | "drifts" | "undoes">,
  adoption: Adoption<ProposedDrift>,
  key: string,
): ShownEdit | undefined {
  const drifts = new Set(edit.drifts);
  const edited = adoption.edited.filter(({ drift }) => drifts.has(drift));
  const isTicked = isChosen(edit.proposal);
  const boxed = { ...edit, isOffered: isTicked, box: { key, isTicked }, edited };
  if (edited.length > 0) return boxed;
  const leftOut = adoption.unadopted.filter(({ drift }) => drifts.has(drift));
  const cause = findCause(leftOut);
  // A commit overrules only an edit that was offered. Its author may not know of any other.
  const { state, isOffered, isReverting, box } = edit.proposal;
  const wasUnticked = box !== undefined && !isTicked;
  const isOverruled = isOffered || wasUnticked || (state === "open" && isReverting !== true);
  const isSettled = leftOut.every(({ reason }) =>
    reason === "git-moved" ? isOverruled : isSettledByGit(reason),
  );
  if (isSettled || cause === undefined) return undefined;
  // It may have failed the trial only because of another unticked edit.
  return wasUnticked ? boxed : { ...edit, isOffered: false, key, cause };
}

async function findUndone(
  proposals: ProposalList,
  { disclosure, source, rollouts, status }: EditedStack,
  known: PullRequestState["undoneCommits"],
): Promise<ReadonlyMap<ProposedEdit, string | undefined>> {
  const edits = proposals.map((each) =>
    known.has(editIdentity(each)) || isNewObject(each)
      ? []
      : restoreValues(disclosure.keeper.edits, each.drifts),
  );
  const past = { status, rollouts: rollouts.records, earlierManifests: source.earlierManifests };
  const found = await findUndoneCommits(edits, past);
  return new Map(
    proposals.map((each, index) => [
      each,
      found.get(edits[index] ?? []) ?? known.get(editIdentity(each)),
    ]),
  );
}

/** The commit to edit, if the stack is at it. A child's own tip is only the last commit that touched it. */
function findTip({ exchange, setup, source }: PullRequestContext): string | undefined {
  if (setup.config.parent !== undefined) return exchange.rootTip;
  const { desired, target, tip } = source;
  return desired?.revision === tip && target.kind !== "pinned" ? tip : undefined;
}

/** The inputs from which a pull request is built. */
export interface PullRequestInputs {
  /**
   * The tip, followed by the names of the children whose files can be edited. Empty while a stack is not at
   * the tip, in which case nothing can be proposed.
   */
  readonly revisionKey: string;
  readonly proposalsKey: string;
}

export function currentInputs(context: PullRequestContext): PullRequestInputs {
  const { pullRequestState, exchange } = context;
  const tip = findTip(context);
  const children = exchange.findEditableChildren(pullRequestState.proposals.filter(isPending));
  return {
    revisionKey: children && tip !== undefined ? [tip, ...children.keys()].join(" ") : "",
    proposalsKey: proposalsKey(pullRequestState.proposals),
  };
}

function proposalsKey(proposals: ProposalList): string {
  return proposals
    .filter(isPending)
    .map((each) => `${each.state} ${editIdentity(each)}`)
    .join("\n");
}
