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
import { ForgeError } from "../../../core/model/base/errors.ts";
import type { ForgePort, PullRequest, PullRequestText } from "../../../ports/forge-port.ts";
import type {
  ProposalBranchPort,
  ProposalChange,
  RebuildResult,
} from "../../../ports/proposal-branch-port.ts";
import { nextAttemptAtMs } from "../../runtime/backoff.ts";
import { reuseIfEqual } from "../../runtime/reuse.ts";
import type { StackSetup } from "../../runtime/setup.ts";
import {
  DRAFT_PREFIX_MAX,
  pageLink,
  takenBranchError,
  updateTitleAndBody,
} from "../pull-request-content.ts";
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

/**
 * The result of an update. `lost-race`: the pull request or its branch changed meanwhile. `behind`: the base
 * branch has a commit that the stack has not fetched. `not-due`: the pull request is unchanged on the forge,
 * and no update is due yet.
 */
export type UpdateOutcome = "changed" | "unchanged" | "lost-race" | "behind" | "not-due";

/** The most rebuilds in a row, while a reviewer keeps changing boxes. */
const ROUNDS_MAX = 10;

/** Two closes by Lockstep count as consecutive if they are less than this far apart. */
const CONSECUTIVE_CLOSE_MS = 86_400_000;

/** Where a stack opens its own drift pull request. */
interface PullRequestTarget {
  readonly forge: ForgePort;
  readonly branch: Omit<ProposalBranchPort, "close">;
  readonly head: string;
}

/**
 * Opens, rebuilds or closes the stack's pull request so that it matches the current proposals. A
 * user's close or merge is recorded first.
 *
 * @throws {SourceError}
 * @throws {ForgeError}
 */
export async function updatePullRequest(context: PullRequestContext): Promise<UpdateOutcome> {
  const target = findPullRequestTarget(context.setup);
  if (target === undefined) return "unchanged";
  for (let round = 0; round < ROUNDS_MAX; round += 1) {
    const outcome = await readAndUpdate(context, target);
    if (outcome !== "outdated") return round > 0 && outcome === "unchanged" ? "changed" : outcome;
  }
  return "lost-race";
}

/** `outdated`: a reviewer has changed a box during the update. */
type RoundOutcome = UpdateOutcome | "outdated";

async function readAndUpdate(
  context: PullRequestContext,
  target: PullRequestTarget,
): Promise<RoundOutcome> {
  const { pullRequestState: state, setup } = context;
  const knownNumber = Math.max(0, ...state.proposals.map((each) => each.pullRequest));
  const base = setup.config.source.branch;
  const latest = await target.forge.findPullRequest({ head: target.head, base, knownNumber });
  const latestKey = latest === undefined ? "" : `${latest.number} ${latest.state}`;
  const isUnchangedOnForge = latestKey === state.lastSeenKey;
  state.lastSeenKey = latestKey;
  // Cleared at once, so that the status names no closed pull request even if a later step fails.
  if (latest?.state !== "open") state.pullRequest = undefined;
  if (latest?.state === "open") recordChoices(context, latest);
  if (isUnchangedOnForge && setup.ports.clock.now() < state.dueAtMs) return "not-due";
  if (isUnchangedOnForge && isUpToDate(context)) return "unchanged";
  return new PullRequestUpdate(context, target, latest).run();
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

/** Reads which edits a user has finished. Only once, because a later edit may have the same key. */
function recordFinished(context: PullRequestContext, latest: PullRequest | undefined): void {
  const { pullRequestState: state, setup } = context;
  const { closed, finished = 0, pushed } = state.notes;
  if (latest === undefined || latest.state === "open" || latest.number <= finished) return;
  // Without a record of a push, the pull request may be long past.
  if (latest.number !== closed && pushed !== "") {
    state.proposals = assignDescribed(state.proposals, latest, setup.ports.digest);
  }
  state.notes = { ...state.notes, finished: latest.number };
}

/** A child has a target only with `perChild`. */
function findPullRequestTarget(setup: StackSetup): PullRequestTarget | undefined {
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

/** One update, given the newest pull request on the forge. */
class PullRequestUpdate {
  readonly #context: PullRequestContext;
  readonly #state: PullRequestState;
  readonly #target: PullRequestTarget;
  readonly #latest: PullRequest | undefined;
  readonly #open: PullRequest | undefined;

  constructor(context: PullRequestContext, target: PullRequestTarget, latest?: PullRequest) {
    this.#context = context;
    this.#state = context.pullRequestState;
    this.#target = target;
    this.#latest = latest;
    this.#open = latest?.state === "open" ? latest : undefined;
  }

  async run(): Promise<RoundOutcome> {
    const state = this.#state;
    const { branch } = this.#context.setup.config.source;
    // `notes.newest` is the number of the newest pull request before Lockstep last tried to open one.
    if (this.#latest !== undefined && this.#latest.number > state.notes.newest) {
      state.proposals = setOpenedNumber(state.proposals, this.#latest.number);
    }
    recordFinished(this.#context, this.#latest);
    if (this.#latest?.state === "merged" && this.#latest.base === branch) {
      await recordMerge(this.#context, this.#target.forge, this.#latest);
    }
    state.proposals = applyPullRequestState(state.proposals, this.#latest, branch);
    // The edits of a reopened pull request are pending only now.
    if (this.#open !== undefined) recordChoices(this.#context, this.#open);
    const initialInputs = currentInputs(this.#context);
    // If a user has changed its base branch, it is not updated, and no second one is opened.
    if (this.#open !== undefined && this.#open.base !== branch) {
      const { number, url, base } = this.#open;
      const offered = countOffered(state.proposals, number);
      state.pullRequest = reuseIfEqual(state.pullRequest, { number, url, offered, base });
      state.publishedInputs = initialInputs;
      return "unchanged";
    }
    const edits = await planEdits(this.#context);
    const outcome = edits === undefined ? "unchanged" : await this.#publishOrClose(edits);
    if (outcome === "changed" || outcome === "unchanged") {
      state.publishedAtMs = this.#context.setup.ports.clock.now();
      state.publishedInputs = {
        ...initialInputs,
        ...(edits && { proposalsKey: edits.proposalsKey }),
      };
    }
    return outcome;
  }

  async #publishOrClose(planned: PlannedEdits): Promise<RoundOutcome> {
    const state = this.#state;
    const {
      exchange,
      reports,
      setup: { mask },
    } = this.#context;
    const { revision: base, files, edits } = planned;
    if (edits.length === 0) return this.#close();
    const added = edits
      .map(({ proposal }) => proposal)
      .filter(({ pullRequest }) => pullRequest !== this.#open?.number);
    // The pull request links to the reports, which must have its edits.
    if (added.length > 0) {
      await Promise.all([reports.commitQueued(), exchange.commitChildReports(added)]);
    }
    const render = await this.#prepareRendering(planned);
    const message = mask.apply(render(edits).message);
    // A pull request without a ticked edit has an empty commit, so that merging it changes nothing.
    const pushResult = await this.#push({ base, files, message, allowsEmpty: true });
    if (pushResult === "lost-race" || pushResult === "behind") return pushResult;
    // Forges cannot update a description conditionally, so it is read again just before the write.
    const open = this.#open && (await this.#readAgain(this.#open));
    // A user's merge or close during this update must not finish edits that the user has not seen.
    if (this.#open !== undefined && open === undefined) return "lost-race";
    const current = withTicks(edits, open?.body ?? "");
    const { title, body } = render(current);
    const text = { title: mask.apply(title), body: mask.apply(body) };
    const { number, url } = open ?? (await this.#create(text, edits));
    const isChanged =
      open === undefined || (await updateTitleAndBody(this.#target.forge, open, text, mask));
    state.proposals = assignPullRequest(state.proposals, number, reviewsOf(edits));
    state.lastSeenKey = `${number} open`;
    state.shownAsOpen = new Set(
      edits.flatMap(({ proposal }) => (proposal.state === "open" ? editIdentity(proposal) : [])),
    );
    const offered = edits.flatMap((each) => (each.isOffered ? each.edited : [])).length;
    // The publisher detects changes by identity.
    state.pullRequest = reuseIfEqual(state.pullRequest, { number, url, offered });
    if (current.some(({ box, isOffered }) => box?.isTicked === !isOffered)) return "outdated";
    return pushResult === "pushed" || isChanged ? "changed" : "unchanged";
  }

  /** `undefined` if it has been closed or merged. */
  async #readAgain({ base, number }: PullRequest): Promise<PullRequest | undefined> {
    const { forge, head } = this.#target;
    const found = await forge.findPullRequest({ head, base, knownNumber: number });
    return found?.state === "open" && found.number === number ? found : undefined;
  }

  async #prepareRendering({
    edits,
    deferredCount,
    heldCount,
  }: PlannedEdits): Promise<(shown: readonly ShownEdit[]) => RenderedPullRequest> {
    const { clusterName: cluster, config, linkTo } = this.#context.setup;
    const { path, branch } = config.reports;
    const { forge } = this.#target;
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

  async #push(change: Omit<ProposalChange, "expected">): Promise<RebuildResult["kind"] | "behind"> {
    const { branch, head } = this.#target;
    const tip = await branch.findTip();
    const mergedCommit = this.#latest?.state === "merged" ? this.#latest.headCommit : "";
    if (tip?.isOurs === false && ![this.#state.notes.pushed, mergedCommit].includes(tip.commit)) {
      throw takenBranchError(head);
    }
    const earlierBase = await this.#findEarlierBase(tip?.base, change.base);
    const result = await branch.rebuild({
      ...change,
      expected: tip?.commit,
      earlierBase,
      acceptsMessage: (message) => haveSameEdits(message, change.message),
    });
    if ("commit" in result && result.commit !== this.#state.notes.pushed) {
      this.#state.notes = { ...this.#state.notes, pushed: result.commit };
    }
    return "isBehind" in result ? "behind" : result.kind;
  }

  /** A push may dismiss reviews, so an open pull request may stay on a commit that the branch still has. */
  async #findEarlierBase(current: string | undefined, base: string): Promise<string | undefined> {
    if (this.#open === undefined || current === undefined || current === base) return undefined;
    const relation = await this.#context.setup.ports.source.relate(current, base);
    return relation === "ancestor" ? current : undefined;
  }

  async #create(text: PullRequestText, edits: readonly ShownEdit[]): Promise<PullRequest> {
    const state = this.#state;
    const { forge, head } = this.#target;
    // Record the attempt before opening a pull request. `UNCONFIRMED_PULL_REQUEST` stands in for its number.
    const newest = this.#latest?.number ?? 0;
    state.notes = { ...state.notes, newest, isUnlabelled: true, needsReviewers: true };
    state.proposals = assignPullRequest(
      state.proposals,
      UNCONFIRMED_PULL_REQUEST,
      reviewsOf(edits),
    );
    await this.#storeProposals();
    const base = this.#context.setup.config.source.branch;
    return forge.createPullRequest({ head, base, ...text });
  }

  async #close(): Promise<UpdateOutcome> {
    const state = this.#state;
    const { mask, ports } = this.#context.setup;
    state.pullRequest = undefined;
    if (this.#open === undefined) return "unchanged";
    const { number } = this.#open;
    // Unlink all proposals from the pull request, so that closing it does not mark them as declined.
    state.proposals = assignPullRequest(state.proposals, number, new Map());
    state.notes = withOwnClose(state.notes, number, ports.clock.now());
    await this.#storeProposals();
    await this.#target.forge.closePullRequest(number);
    state.lastSeenKey = `${number} closed`;
    // Schedule first, because posting the comment may fail.
    scheduleNextUpdate(this.#context, state.notes.closedAtMs);
    await this.#target.forge.comment(number, mask.apply(CLOSING_COMMENT));
    return "changed";
  }

  /**
   * Stores the proposals before a pull request is opened or closed. After a
   * crash or a lost response, this distinguishes our own close from a user's.
   */
  async #storeProposals(): Promise<void> {
    const { edits, state } = this.#context;
    await state.writeOrThrow(() => ({ edits: edits.textToStore }));
  }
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
 * Gives a newly opened pull request its reviewers and labels, once. Those that a user removes later are
 * not restored.
 * @throws {ForgeError}
 */
export async function labelPullRequest(context: PullRequestContext): Promise<void> {
  const { pullRequestState: state, setup } = context;
  // `newest` is the number of the newest pull request before Lockstep last tried to open one.
  const { isUnlabelled, needsReviewers, newest } = state.notes;
  const { number } = state.pullRequest ?? { number: 0 };
  const forge = findPullRequestTarget(setup)?.forge;
  if (!isUnlabelled || number <= newest || forge === undefined) return;
  const { labels = [], reviewers = [] } = setup.config.reports.pullRequest ?? {};
  if (needsReviewers === true) {
    // One request for each, because a forge rejects a whole list for one unknown name.
    for (const reviewer of reviewers) {
      await forge.requestReview(number, reviewer).catch((error: unknown) => {
        if (!(error instanceof ForgeError) || error.retry === "after-wait") throw error;
        const fields = { stack: setup.config.name, reviewer, why: error.message };
        setup.ports.log.warn("the forge refused a name in reports.pullRequest.reviewers", fields);
      });
    }
    state.notes = { ...state.notes, needsReviewers: false };
  }
  if (labels.length > 0) await forge.addLabels(number, labels);
  state.notes = { ...state.notes, isUnlabelled: false };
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
