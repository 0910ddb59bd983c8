import { adoptBranchOf } from "../../../core/config/values/git.ts";
import {
  applyPullRequestState,
  assignPullRequest,
  countOffered,
  setOpenedNumber,
} from "../../../core/drift/proposals/outcomes.ts";
import { editIdentity, UNCONFIRMED_PULL_REQUEST } from "../../../core/drift/proposals/proposal.ts";
import {
  type RenderedPullRequest,
  renderPullRequest,
} from "../../../core/drift/proposals/pull-request.ts";
import { serializeProposals } from "../../../core/drift/proposals/storage.ts";
import { reportPaths } from "../../../core/report/plan.ts";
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

/** Posted when Lockstep closes its own pull request. */
const CLOSING_COMMENT =
  "Closing because no changes are left to propose: the cluster matches Git again, or the proposed changes have expired. Lockstep opens a new pull request when it finds new drift.";

/**
 * The result of an update. `lost-race`: the head or base branch moved meanwhile. `not-due`: the
 * pull request is unchanged on the forge, and no update is due yet.
 */
export type UpdateOutcome = "changed" | "unchanged" | "lost-race" | "not-due";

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
  const { pullRequestState: state, setup } = context;
  const target = findPullRequestTarget(setup);
  if (target === undefined) return "unchanged";
  const knownNumber = Math.max(0, ...state.proposals.map((each) => each.pullRequest));
  const base = setup.config.source.branch;
  const latest = await target.forge.findPullRequest({ head: target.head, base, knownNumber });
  const latestKey = latest === undefined ? "" : `${latest.number} ${latest.state}`;
  const isUnchangedOnForge = latestKey === state.lastSeenKey;
  state.lastSeenKey = latestKey;
  // Cleared at once, so that the status names no closed pull request even if a later step fails.
  if (latest?.state !== "open") state.pullRequest = undefined;
  if (isUnchangedOnForge && setup.ports.clock.now() < state.dueAtMs) return "not-due";
  return new PullRequestUpdate(context, target, latest).run();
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

  async run(): Promise<UpdateOutcome> {
    const state = this.#state;
    const { branch } = this.#context.setup.config.source;
    // `notes.newest` is the number of the newest pull request before Lockstep last tried to open one.
    if (this.#latest !== undefined && this.#latest.number > state.notes.newest) {
      state.proposals = setOpenedNumber(state.proposals, this.#latest.number);
    }
    state.proposals = applyPullRequestState(state.proposals, this.#latest, branch);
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
    if (outcome !== "lost-race") {
      state.publishedInputs = {
        ...initialInputs,
        ...(edits && { proposalsKey: edits.proposalsKey }),
      };
    }
    return outcome;
  }

  async #publishOrClose(planned: PlannedEdits): Promise<UpdateOutcome> {
    const state = this.#state;
    const {
      exchange,
      reports,
      setup: { mask },
    } = this.#context;
    const { revision: base, files, edits } = planned;
    if (edits.length === 0) return this.#close();
    const shown = new Map(
      edits.map(({ proposal, isOffered }) => [editIdentity(proposal), isOffered]),
    );
    const added = edits
      .map(({ proposal }) => proposal)
      .filter(({ pullRequest }) => pullRequest !== this.#open?.number);
    // The pull request links to the reports, which must have its edits.
    if (added.length > 0) {
      await Promise.all([reports.commitQueued(), exchange.commitChildReports(added)]);
    }
    const content = await this.#render(planned);
    const message = mask.apply(content.message);
    // A pull request that only lists edits has an empty commit, so that merging it changes nothing.
    const pushResult = await this.#push({ base, files, message, allowsEmpty: true });
    if (pushResult === "lost-race") return pushResult;
    // A user's merge or close during this update must not finish edits that the user has not seen.
    if (added.length > 0 && (await this.#hasBeenClosed())) return "lost-race";
    const text = { title: mask.apply(content.title), body: mask.apply(content.body) };
    const { number, url } = this.#open ?? (await this.#create(text, shown));
    const isChanged =
      this.#open === undefined ||
      (await updateTitleAndBody(this.#target.forge, this.#open, text, mask));
    state.proposals = assignPullRequest(state.proposals, number, shown);
    state.lastSeenKey = `${number} open`;
    const offered = edits.flatMap((each) => (each.isOffered ? each.edited : [])).length;
    // The publisher detects changes by identity.
    state.pullRequest = reuseIfEqual(state.pullRequest, { number, url, offered });
    return pushResult === "pushed" || isChanged ? "changed" : "unchanged";
  }

  async #hasBeenClosed(): Promise<boolean> {
    if (this.#open === undefined) return false;
    const { forge, head } = this.#target;
    const { base, number: knownNumber } = this.#open;
    return (await forge.findPullRequest({ head, base, knownNumber }))?.state !== "open";
  }

  async #render({ edits, deferredCount }: PlannedEdits): Promise<RenderedPullRequest> {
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
    const content = renderPullRequest({
      stack: config.name,
      cluster,
      edits,
      deferredCount,
      report: { path: reportPath, branch, url },
      limits: {
        title: forge.limits.title - DRAFT_PREFIX_MAX,
        body: forge.limits.body - link.length,
      },
    });
    return { ...content, body: content.body + link };
  }

  async #push(change: Omit<ProposalChange, "expected">): Promise<RebuildResult["kind"]> {
    const { branch, head } = this.#target;
    const tip = await branch.findTip();
    const mergedCommit = this.#latest?.state === "merged" ? this.#latest.headCommit : "";
    if (tip?.isOurs === false && ![this.#state.notes.pushed, mergedCommit].includes(tip.commit)) {
      throw takenBranchError(head);
    }
    const earlierBase = await this.#findEarlierBase(tip?.base, change.base);
    const result = await branch.rebuild({ ...change, expected: tip?.commit, earlierBase });
    if ("commit" in result && result.commit !== this.#state.notes.pushed) {
      this.#state.notes = { ...this.#state.notes, pushed: result.commit };
    }
    return result.kind;
  }

  /** A push may dismiss reviews, so an open pull request may stay on a commit that the branch still has. */
  async #findEarlierBase(current: string | undefined, base: string): Promise<string | undefined> {
    if (this.#open === undefined || current === undefined || current === base) return undefined;
    const relation = await this.#context.setup.ports.source.relate(current, base);
    return relation === "ancestor" ? current : undefined;
  }

  async #create(text: PullRequestText, shown: ReadonlyMap<string, boolean>): Promise<PullRequest> {
    const state = this.#state;
    const { forge, head } = this.#target;
    // Record the attempt before opening a pull request. `UNCONFIRMED_PULL_REQUEST` stands in for its number.
    state.notes = { ...state.notes, newest: this.#latest?.number ?? 0, isUnlabelled: true };
    state.proposals = assignPullRequest(state.proposals, UNCONFIRMED_PULL_REQUEST, shown);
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
   * Stores the proposals (under the key `offers`) before a pull request is opened or closed. After a
   * crash or a lost response, this distinguishes our own close from a user's.
   */
  async #storeProposals(): Promise<void> {
    const { state } = this.#context;
    await state.writeOrThrow(() => ({ offers: serializeProposals(this.#state) }));
  }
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
 * Labels a newly opened pull request once. Labels that a user removes later are not restored.
 * @throws {ForgeError}
 */
export async function labelPullRequest(context: PullRequestContext): Promise<void> {
  const { pullRequestState, setup } = context;
  // `newest` is the number of the newest pull request before Lockstep last tried to open one.
  const { isUnlabelled, newest } = pullRequestState.notes;
  const { number } = pullRequestState.pullRequest ?? { number: 0 };
  if (!isUnlabelled || number <= newest) return;
  const { labels = [] } = setup.config.reports.pullRequest ?? {};
  if (labels.length > 0) await findPullRequestTarget(setup)?.forge.addLabels(number, labels);
  pullRequestState.notes = { ...pullRequestState.notes, isUnlabelled: false };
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
