import { dequal } from "dequal";
import { adoptBranchOf } from "../../../core/config/values/git.ts";
import { haveSameEdits, readTicks } from "../../../core/edits/proposals/boxes.ts";
import {
  applyPullRequestState,
  applyTicks,
  assignDescribed,
  assignPullRequest,
  countOffered,
  hasNewChoice,
  setOpenedNumber,
} from "../../../core/edits/proposals/outcomes.ts";
import { editIdentity, UNCONFIRMED_PULL_REQUEST } from "../../../core/edits/proposals/proposal.ts";
import {
  type RenderedPullRequest,
  renderPullRequest,
  type ShownEdit,
} from "../../../core/edits/proposals/pull-request.ts";
import { reportPaths } from "../../../core/edits/report/plan.ts";
import type { ForgePort, PullRequest } from "../../../ports/forge-port.ts";
import type { ProposalBranchPort } from "../../../ports/proposal-branch-port.ts";
import { nextAttemptAtMs } from "../../runtime/backoff.ts";
import { reuseIfEqual } from "../../runtime/reuse.ts";
import type { StackSetup } from "../../runtime/setup.ts";
import type { Wish } from "../branch-pull-request.ts";
import { type Closing, DRAFT_PREFIX_MAX, type Offer, pageLink } from "../pull-request-writer.ts";
import {
  currentInputs,
  type PlannedEdits,
  type PullRequestContext,
  type PullRequestState,
  planEdits,
} from "./edits.ts";
import { recordMerge } from "./merge.ts";

/** Posted when Lockstep closes its own pull request. */
const CLOSING_COMMENT =
  "Closing because no changes are left to propose: the cluster matches Git again, or the proposed changes have expired. Lockstep opens a new pull request when it finds new drift.";

/** Two closes by Lockstep count as consecutive if they are less than this far apart. */
const CONSECUTIVE_CLOSE_MS = 86_400_000;

/** Where a stack opens its own drift pull request. */
export interface PullRequestTarget {
  readonly forge: ForgePort;
  readonly branch: Omit<ProposalBranchPort, "close">;
  readonly head: string;
}

/**
 * What the stack's pull request should be, given the current proposals. A user's choice, close or merge is
 * recorded first.
 *
 * @param branch The branch that it should target.
 * @throws {AgentError}
 */
export async function decideUpdate(
  context: PullRequestContext,
  target: PullRequestTarget,
  latest: PullRequest | undefined,
  branch: string,
): Promise<Wish> {
  const { pullRequestState: state, setup } = context;
  const open = latest?.state === "open" ? latest : undefined;
  const latestKey = latest === undefined ? "" : `${latest.number} ${latest.state}`;
  const isUnchangedOnForge = latestKey === state.lastSeenKey;
  state.lastSeenKey = latestKey;
  // Cleared at once, so that the status names no closed pull request even if a later step fails.
  if (open === undefined) state.pullRequest = undefined;
  else recordChoices(context, open);
  state.isOutdated = false;
  const isDue = setup.ports.clock.now() >= state.dueAtMs;
  if (isUnchangedOnForge && (!isDue || isUpToDate(context))) return undefined;
  state.publishedInputs = undefined;
  if (latest !== undefined) await recordOutcome(context, target.forge, latest, branch);
  const inputs = currentInputs(context);
  // If a user has changed its base branch, it is not updated, and no second one is opened.
  if (open !== undefined && open.base !== branch) {
    const { number, url, base } = open;
    const offered = countOffered(state.proposals, number);
    state.pullRequest = reuseIfEqual(state.pullRequest, { number, url, offered, base });
    state.publishedInputs = inputs;
    return undefined;
  }
  const planned = await planEdits(context);
  function markPublished(): void {
    state.publishedAtMs = setup.ports.clock.now();
    state.publishedInputs = { ...inputs, ...(planned && { proposalsKey: planned.proposalsKey }) };
  }
  const update = { context, target, markPublished };
  if (planned !== undefined && planned.edits.length > 0) return prepareOffer(update, planned, open);
  if (planned !== undefined && open !== undefined) return prepareClosing(update, open);
  markPublished();
  return undefined;
}

/** Whether a recent update had the same inputs and held no edit back, so that a poll need not repeat its proofs. */
function isUpToDate(context: PullRequestContext): boolean {
  const { publishedAtMs, publishedInputs, reviewedUntilMs } = context.pullRequestState;
  const { config, ports } = context.setup;
  return (
    reviewedUntilMs <= publishedAtMs &&
    ports.clock.now() < publishedAtMs + config.reports.everyMs &&
    dequal(publishedInputs, currentInputs(context))
  );
}

/** Reads the boxes. A choice that the branch lacks is due at once. */
function recordChoices(context: PullRequestContext, { body }: PullRequest): void {
  const { pullRequestState: state, setup } = context;
  const ticks = readTicks(body);
  state.proposals = applyTicks(state.proposals, ticks, setup.ports.digest);
  if (!hasNewChoice(state.proposals, ticks)) return;
  state.dueAtMs = 0;
  state.reviewedUntilMs = setup.ports.clock.now() + setup.config.reports.everyMs;
}

/** Finishes the edits of a pull request that a user has merged or closed, and resumes those of a reopened one. */
async function recordOutcome(
  context: PullRequestContext,
  forge: ForgePort,
  latest: PullRequest,
  branch: string,
): Promise<void> {
  const { pullRequestState: state, setup } = context;
  const { closed, finished = 0, newest, pushed } = state.notes;
  if (latest.number > newest) state.proposals = setOpenedNumber(state.proposals, latest.number);
  // The description is read only once, because a later edit may have the same key.
  if (latest.state !== "open" && latest.number > finished) {
    // Without a record of a push, the pull request may be long past.
    if (latest.number !== closed && pushed !== "") {
      state.proposals = assignDescribed(state.proposals, latest, setup.ports.digest);
    }
    state.notes = { ...state.notes, finished: latest.number };
  }
  if (latest.state === "merged" && latest.base === branch) {
    await recordMerge(context, forge, latest);
  }
  state.proposals = applyPullRequestState(state.proposals, latest, branch);
  // The edits of a reopened pull request are pending only now.
  if (latest.state === "open") recordChoices(context, latest);
}

/** A child has a target only with `perChild`. */
export function findPullRequestTarget(setup: StackSetup): PullRequestTarget | undefined {
  const { clusterName: cluster, config, ports } = setup;
  const { pullRequest } = config.reports;
  if (pullRequest === undefined) return undefined;
  if (ports.proposals !== undefined) {
    const { forge, branch } = ports.proposals;
    return { forge, branch, head: pullRequest.branch };
  }
  const shared = ports.pullRequests;
  if (pullRequest.perChild !== true || shared === undefined) return undefined;
  const head = adoptBranchOf({ cluster, stack: config.name });
  return { forge: shared.forge, branch: shared.branchOf(head), head };
}

interface Update {
  readonly context: PullRequestContext;
  readonly target: PullRequestTarget;
  /** Records that the pull request matches the inputs of this update. */
  readonly markPublished: () => void;
}

async function prepareOffer(
  { context, markPublished, target }: Update,
  planned: PlannedEdits,
  open: PullRequest | undefined,
): Promise<Offer> {
  const { exchange, pullRequestState: state, reports, setup } = context;
  const { revision: base, files, edits } = planned;
  const added = edits
    .map(({ proposal }) => proposal)
    .filter(({ pullRequest }) => pullRequest !== open?.number);
  // The pull request links to the reports, which must have its edits.
  if (added.length > 0) {
    await Promise.all([reports.commitQueued(), exchange.commitChildReports(added)]);
  }
  const render = await prepareRendering(setup, target.forge, planned);
  const message = setup.mask.apply(render(edits).message);
  const reviews = reviewsOf(edits);
  return {
    kind: "offer",
    content: {
      branch: target.branch,
      base,
      files,
      message,
      // A pull request without a ticked edit has an empty commit, so that merging it changes nothing.
      allowsEmpty: true,
      mayStayBehind: true,
      acceptsMessage: (current) => haveSameEdits(current, message),
    },
    describe: (body) => render(withTicks(edits, body)),
    async beforeCreate() {
      state.proposals = assignPullRequest(state.proposals, UNCONFIRMED_PULL_REQUEST, reviews);
      await storeProposals(context);
    },
    onDone({ body, number, url }, isChanged) {
      state.proposals = assignPullRequest(state.proposals, number, reviews);
      state.lastSeenKey = `${number} open`;
      state.shownAsOpen = new Set(
        edits.flatMap(({ proposal }) => (proposal.state === "open" ? editIdentity(proposal) : [])),
      );
      const offered = edits.flatMap((each) => (each.isOffered ? each.edited : [])).length;
      // The publisher detects changes by identity.
      state.pullRequest = reuseIfEqual(state.pullRequest, { number, url, offered });
      state.isOutdated = hasNewChoice(state.proposals, readTicks(body));
      markPublished();
      if (isChanged) scheduleNextUpdate(context, setup.ports.clock.now());
    },
  };
}

async function prepareRendering(
  { clusterName: cluster, config, linkTo }: StackSetup,
  forge: ForgePort,
  { edits, deferredCount, heldCount }: PlannedEdits,
): Promise<(shown: readonly ShownEdit[]) => RenderedPullRequest> {
  const { path, branch } = config.reports;
  const [stack = config.name, ...otherStacks] = new Set(
    edits.map(({ proposal }) => proposal.stack ?? config.name),
  );
  // Each stack has its own report, so for several the link is to their folder.
  const isOneStack = otherStacks.length === 0;
  const reportPath = isOneStack
    ? reportPaths({ path, cluster, stack }).markdown
    : `${path}/${cluster}`;
  const url = await forge.findFileUrl({ branch, path: reportPath });
  const link = pageLink(linkTo(isOneStack ? stack : config.name));
  const limits = {
    title: forge.limits.title - DRAFT_PREFIX_MAX,
    body: forge.limits.body - link.length,
  };
  const report = { path: reportPath, branch, url };
  const context = { stack: config.name, cluster, deferredCount, heldCount, report, limits };
  return (shown) => {
    const content = renderPullRequest({ ...context, edits: shown });
    return { ...content, body: content.body + link };
  };
}

async function prepareClosing(
  { context, markPublished }: Update,
  { number }: PullRequest,
): Promise<Closing> {
  const { pullRequestState: state, setup } = context;
  state.pullRequest = undefined;
  // Unlink all proposals from the pull request, so that closing it does not mark them as declined.
  state.proposals = assignPullRequest(state.proposals, number, new Map());
  state.notes = withOwnClose(state.notes, number, setup.ports.clock.now());
  await storeProposals(context);
  return {
    kind: "close",
    comment: CLOSING_COMMENT,
    onDone() {
      state.lastSeenKey = `${number} closed`;
      markPublished();
      scheduleNextUpdate(context, state.notes.closedAtMs);
    },
  };
}

/** After a crash or a lost response, the stored proposals tell what Lockstep has opened or closed itself. */
async function storeProposals({ edits, state }: PullRequestContext): Promise<void> {
  await state.writeOrThrow(() => ({ edits: edits.textToStore }));
}

/** The edits with their boxes as this description has them. */
function withTicks(edits: readonly ShownEdit[], description: string): readonly ShownEdit[] {
  const ticks = readTicks(description);
  return edits.map((edit) => {
    if (edit.box === undefined) return edit;
    const { key, isTicked } = edit.box;
    return { ...edit, box: { key, isTicked: ticks.get(key) ?? isTicked } };
  });
}

function reviewsOf(edits: readonly ShownEdit[]): Parameters<typeof assignPullRequest>[2] {
  return new Map(
    edits.map(({ proposal, isOffered, box }) => [
      editIdentity(proposal),
      { isOffered, ...(box && { box: box.key }) },
    ]),
  );
}

type Notes = PullRequestState["notes"];

/** Counts a close by Lockstep in `ownCloses`, and stores the pull request's number in `closed`. */
function withOwnClose(notes: Notes, number: number, nowMs: number): Notes {
  const isConsecutive = Math.abs(nowMs - notes.closedAtMs) < CONSECUTIVE_CLOSE_MS;
  // Retrying a failed close does not count as another close.
  const increment = notes.closed === number ? 0 : 1;
  const ownCloses = isConsecutive ? notes.ownCloses + increment : 1;
  return { ...notes, closed: number, closedAtMs: nowMs, ownCloses };
}

/**
 * The wait for the next pull request doubles with each consecutive close, at most this many times.
 * That limits the number of pull requests for intermittent drift.
 */
const DOUBLINGS_MAX = 6;

/**
 * Sets the earliest time for the next update. The wait is constant while a pull request is open,
 * and otherwise grows with each close.
 *
 * @param sinceMs When the pull request was last changed or closed, in epoch milliseconds.
 */
export function scheduleNextUpdate(
  { pullRequestState, setup }: PullRequestContext,
  sinceMs: number,
): void {
  const { ownCloses } = pullRequestState.notes;
  const isOpen = pullRequestState.pullRequest !== undefined;
  const { everyMs } = setup.config.reports;
  pullRequestState.dueAtMs = nextAttemptAtMs(
    { firstMs: everyMs, maxMs: everyMs * 2 ** DOUBLINGS_MAX },
    { atMs: sinceMs, count: isOpen ? 1 : Math.max(ownCloses, 1) },
  );
}
