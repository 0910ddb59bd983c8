import { dequal } from "dequal";
import { isPending } from "../../../core/edits/proposals/outcomes.ts";
import { editIdentity } from "../../../core/edits/proposals/proposal.ts";
import type { StackEditLog } from "../../edits/stack-edit-log.ts";
import type { LocalStacks } from "../../stacks/tip-state.ts";
import { findBaseBranch } from "../base-branch.ts";
import { BranchPullRequest, POLL_MS_MAX } from "../branch-pull-request.ts";
import type { PublisherContext } from "../context.ts";
import { currentInputs, type PullRequestContext, type PullRequestState } from "./edits.ts";
import { ProposalExchange } from "./exchange.ts";
import { decideUpdate, findPullRequestTarget, scheduleNextUpdate } from "./update.ts";

interface Context extends PublisherContext, Pick<PullRequestContext, "rollouts"> {
  readonly source: PullRequestContext["source"];
  readonly registry: LocalStacks;
  readonly edits: StackEditLog;
}

/**
 * Says when the stack's drift pull request needs an update. Without `perChild`, a child only tracks its
 * proposals (the drift to offer in the pull request), and its top-level stack publishes them.
 */
export class PullRequestPublisher {
  readonly exchange: ProposalExchange;
  readonly pullRequestState: PullRequestState;
  readonly #context: Context & PullRequestContext;
  #pullRequest: BranchPullRequest | undefined;
  #isStopped = false;
  /** Whether to read the forge even though no change is due yet. */
  #needsForgeRead = false;
  #lastSeenTip = "";

  constructor(context: Context, reports: PullRequestContext["reports"]) {
    this.pullRequestState = createState(context.edits);
    this.exchange = new ProposalExchange(context.setup, context.registry);
    const { exchange, pullRequestState } = this;
    this.#context = { ...context, exchange, pullRequestState, reports };
  }

  /** Whether there is drift that a pull request has, or is about to have. */
  get hasProposals(): boolean {
    return this.pullRequestState.proposals.some(isPending);
  }

  /** Continues from the restored log of edits. */
  restore(): void {
    const { notes } = this.pullRequestState;
    // `ownCloses` counts the pull requests that Lockstep closed in a row; `closed` is the last one.
    if (notes.ownCloses === 0) return;
    this.pullRequestState.lastSeenKey = `${notes.closed} closed`;
    // Cap the stored time at the present, because a wrong clock may have put it in the future.
    scheduleNextUpdate(this.#context, Math.min(notes.closedAtMs, this.#now()));
    this.#needsForgeRead = true;
  }

  publish(): void {
    const { config } = this.#context.setup;
    const isChild = config.parent !== undefined;
    if (!this.#context.edits.isProposing) return;
    const { proposals } = this.pullRequestState;
    if (isChild && config.reports.pullRequest?.perChild !== true) return this.#share(proposals);
    const state = this.pullRequestState;
    state.proposals = isChild ? proposals : this.exchange.withChildProposals(proposals);
    // Most children never drift, and must not ask the forge after each commit.
    if (isChild && proposals.length === 0 && state.notes.pushed === "") return;
    this.#refreshOnNewTip();
    // An update that was running when a webhook came has set `publishedInputs` since.
    if (this.#isStopped || (this.#isPublished && !this.#needsForgeRead)) return;
    this.#hurryAfterRevert();
    this.#pullRequest ??= this.#open();
    this.#pullRequest?.refresh(this.#needsForgeRead ? 0 : state.dueAtMs);
    this.#needsForgeRead = false;
  }

  /**
   * Reads the forge after the next pass, in response to a webhook. Changes to the pull request stay
   * rate-limited.
   */
  refresh(): void {
    const isUsed = this.#context.setup.ports.proposals ?? this.pullRequestState.pullRequest;
    if (isUsed === undefined) return;
    this.pullRequestState.publishedInputs = undefined;
    this.#needsForgeRead = true;
    this.#context.queue.requestPass();
  }

  /** Waits until the update is done, has failed or is due later. */
  async settle(): Promise<void> {
    await this.#pullRequest?.settle();
  }

  stop(): void {
    this.#isStopped = true;
    this.#pullRequest?.stop();
  }

  /** For a child: takes over what became of its proposals in the top-level stack's pull request. */
  #share(proposals: PullRequestState["proposals"]): void {
    const state = this.pullRequestState;
    state.proposals = this.exchange.withOutcomes(proposals);
    const shared = proposals.length === 0 ? undefined : this.exchange.findSharedPullRequest();
    if (state.proposals === proposals && dequal(shared, state.pullRequest)) return;
    state.pullRequest = shared;
    // The next pass shows the change in the status.
    this.#context.queue.requestPass();
  }

  /** Requests a forge read after a new commit, which may be the merge of the open pull request. */
  #refreshOnNewTip(): void {
    const { tip } = this.#context.source;
    if (tip === this.#lastSeenTip) return;
    this.#lastSeenTip = tip;
    if (this.pullRequestState.pullRequest === undefined) return;
    this.pullRequestState.publishedInputs = undefined;
    this.#needsForgeRead = true;
  }

  /** The pull request must not go on saying that a reverted edit is live. */
  #hurryAfterRevert(): void {
    const state = this.pullRequestState;
    if (state.shownAsOpen.size === 0) return;
    const reverted = state.proposals.filter((each) => each.state === "reverted");
    if (!reverted.some((each) => state.shownAsOpen.has(editIdentity(each)))) return;
    state.shownAsOpen = new Set();
    state.dueAtMs = 0;
  }

  get #isPublished(): boolean {
    return dequal(this.pullRequestState.publishedInputs, currentInputs(this.#context));
  }

  #open(): BranchPullRequest | undefined {
    const { queue, setup } = this.#context;
    const target = findPullRequestTarget(setup);
    if (target === undefined) return undefined;
    const state = this.pullRequestState;
    const { labels = [], reviewers } = setup.config.reports.pullRequest ?? {};
    const otherBase = setup.config.source.branch;
    const route = {
      ...target,
      findBase: async () => findBaseBranch(setup),
      otherBase,
      labels,
      reviewers,
      store: state,
    };
    let before = { ...state };
    return new BranchPullRequest(this.#context, route, {
      name: "a drift pull request",
      errorOrigin: "forge",
      knownNumber: () => Math.max(0, ...state.proposals.map((each) => each.pullRequest)),
      decide: async (latest, base) => {
        before = { ...state };
        this.#hurryAfterRevert();
        return decideUpdate(
          this.#context,
          target,
          latest,
          latest?.base === otherBase ? otherBase : base,
        );
      },
      onSettled: () => {
        // The next pass updates the status and the state ConfigMap.
        const shown = ["proposals", "notes", "pullRequest"] as const;
        if (shown.some((key) => state[key] !== before[key])) queue.requestPass();
      },
      nextReadAtMs: () => this.#findNextReadAtMs(),
    });
  }

  #findNextReadAtMs(): number {
    const { parent, reports } = this.#context.setup.config;
    const { dueAtMs, isOutdated, proposals, pullRequest } = this.pullRequestState;
    if (isOutdated) return 0;
    // A user may reopen a declined pull request. A child gets no pass when its ancestors reach the tip.
    const mayChange = proposals.some((each) => each.outcome === "declined" || parent !== undefined);
    if (pullRequest === undefined && !mayChange && this.#isPublished) return Infinity;
    // A parent may have hundreds of children with pull requests, so those are read less often.
    const isWatched = pullRequest !== undefined && parent === undefined;
    const pollAtMs = this.#now() + Math.min(reports.everyMs, isWatched ? POLL_MS_MAX : Infinity);
    return dueAtMs > this.#now() ? Math.min(dueAtMs, pollAtMs) : pollAtMs;
  }

  #now(): number {
    return this.#context.setup.ports.clock.now();
  }
}

/** The proposals and the record of the pull request are those of the log. */
function createState(edits: StackEditLog): PullRequestState {
  return {
    get proposals() {
      return edits.log.proposals;
    },
    set proposals(proposals) {
      if (proposals !== edits.log.proposals) edits.log = { ...edits.log, proposals };
    },
    get notes() {
      return edits.log.notes;
    },
    set notes(notes) {
      edits.log = { ...edits.log, notes };
    },
    publishedInputs: undefined,
    publishedAtMs: 0,
    pullRequest: undefined,
    dueAtMs: 0,
    isOutdated: false,
    reviewedUntilMs: 0,
    lastSeenKey: "",
    shownAsOpen: new Set(),
    renderedEditsCache: new WeakMap(),
    undoneCommits: new Map(),
  };
}
