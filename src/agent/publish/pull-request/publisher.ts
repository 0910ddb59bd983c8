import { dequal } from "dequal";
import { isPending } from "../../../core/edits/proposals/outcomes.ts";
import { editIdentity } from "../../../core/edits/proposals/proposal.ts";
import { AgentError, SourceError } from "../../../core/model/base/errors.ts";
import type { StackEditLog } from "../../edits/stack-edit-log.ts";
import { type Backoff, nextAttemptAtMs } from "../../runtime/backoff.ts";
import { Timer } from "../../runtime/timers.ts";
import type { LocalStacks } from "../../stacks/tip-state.ts";
import type { PublisherContext } from "../context.ts";
import { currentInputs, type PullRequestContext, type PullRequestState } from "./edits.ts";
import { ProposalExchange } from "./exchange.ts";
import { labelPullRequest, scheduleNextUpdate, updatePullRequest } from "./update.ts";

const BACKOFF: Backoff = { firstMs: 30_000 };

/** The delay after a branch moved during an update. */
const RACE_RETRY_MS = 1_000;

/** How often an open pull request is read, so that a changed box is seen without a webhook. */
const OPEN_POLL_MS = 30_000;

/** The number of consecutive lost races that are tolerated before an error is reported. */
const LOST_RACES_MAX = 5;

interface Context extends PublisherContext, Pick<PullRequestContext, "rollouts"> {
  readonly source: PullRequestContext["source"];
  readonly registry: LocalStacks;
  readonly edits: StackEditLog;
}

/**
 * Keeps the stack's drift pull request up to date, one update at a time. While the forge is down,
 * changes are queued. Without `perChild`, a child only tracks its proposals (the drift to offer in
 * the pull request), and its top-level stack publishes them.
 */
export class PullRequestPublisher {
  readonly exchange: ProposalExchange;
  readonly #context: Context;
  readonly #timer: Timer;
  readonly #pullRequestState: PullRequestState;
  readonly #updateContext: PullRequestContext;
  #delivery: Promise<void> | undefined;
  #needsDelivery = false;
  /** Whether to read the forge even though no change is due yet. */
  #needsForgeRead = false;
  #lastSeenTip = "";
  #lostRaces = 0;
  #retryAtMs = 0;
  #timerAtMs = Infinity;

  constructor(context: Context, reports: PullRequestContext["reports"]) {
    const { setup, source, state, currentStatus, disclosure, edits, rollouts } = context;
    this.#pullRequestState = createState(edits);
    this.#context = context;
    this.#timer = new Timer(setup.ports.clock);
    this.exchange = new ProposalExchange(setup, context.registry);
    this.#updateContext = {
      exchange: this.exchange,
      setup,
      source,
      state,
      currentStatus,
      disclosure,
      edits,
      rollouts,
      reports,
      pullRequestState: this.#pullRequestState,
    };
  }

  get pullRequestState(): Readonly<PullRequestState> {
    return this.#pullRequestState;
  }

  /** Whether there is drift that a pull request has, or is about to have. */
  get hasProposals(): boolean {
    return this.#pullRequestState.proposals.some(isPending);
  }

  /** Continues from the restored log of edits. */
  restore(): void {
    const { notes } = this.#pullRequestState;
    // `ownCloses` counts the pull requests that Lockstep closed in a row; `closed` is the last one.
    if (notes.ownCloses === 0) return;
    this.#pullRequestState.lastSeenKey = `${notes.closed} closed`;
    // Cap the stored time at the present, because a wrong clock may have put it in the future.
    scheduleNextUpdate(this.#updateContext, Math.min(notes.closedAtMs, this.#now()));
    this.#needsForgeRead = true;
  }

  publish(): void {
    const { config } = this.#context.setup;
    const isChild = config.parent !== undefined;
    if (!this.#context.edits.isProposing) return;
    const { proposals } = this.#pullRequestState;
    if (isChild && config.reports.pullRequest?.perChild !== true) return this.#share(proposals);
    const state = this.#pullRequestState;
    state.proposals = isChild ? proposals : this.exchange.withChildProposals(proposals);
    // Most children never drift, and must not ask the forge after each commit.
    if (isChild && proposals.length === 0 && state.notes.pushed === "") return;
    this.#refreshOnNewTip();
    // An update that was running when a webhook came has set `publishedInputs` since.
    const isPublished = dequal(state.publishedInputs, currentInputs(this.#updateContext));
    if (isPublished && !this.#needsForgeRead) return;
    this.#needsDelivery = true;
    this.#startIfDue();
  }

  /**
   * Reads the forge after the next pass, in response to a webhook. Changes to the pull request stay
   * rate-limited.
   */
  refresh(): void {
    const isUsed = this.#context.setup.ports.proposals ?? this.#pullRequestState.pullRequest;
    if (isUsed === undefined) return;
    this.#pullRequestState.publishedInputs = undefined;
    this.#needsForgeRead = true;
    this.#context.queue.requestPass();
  }

  /** Waits until the update is done, has failed or is due later. */
  async settle(): Promise<void> {
    while (this.#delivery !== undefined) await this.#delivery;
  }

  stop(): void {
    this.#timerAtMs = Infinity;
    this.#timer.stop();
  }

  /** For a child: takes over what became of its proposals in the top-level stack's pull request. */
  #share(proposals: PullRequestState["proposals"]): void {
    const state = this.#pullRequestState;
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
    if (this.#pullRequestState.pullRequest === undefined) return;
    this.#pullRequestState.publishedInputs = undefined;
    this.#needsForgeRead = true;
  }

  /** The pull request must not go on saying that a reverted edit is live. */
  #hurryAfterRevert(): void {
    const state = this.#pullRequestState;
    if (state.shownAsOpen.size === 0) return;
    const reverted = state.proposals.filter((each) => each.state === "reverted");
    if (!reverted.some((each) => state.shownAsOpen.has(editIdentity(each)))) return;
    state.shownAsOpen = new Set();
    state.dueAtMs = 0;
  }

  #startIfDue(): void {
    if (this.#delivery !== undefined) return;
    this.#hurryAfterRevert();
    const dueInMs =
      Math.max(this.#needsForgeRead ? 0 : this.#pullRequestState.dueAtMs, this.#retryAtMs) -
      this.#now();
    if (dueInMs > 0) return this.#schedule(dueInMs);
    this.stop();
    this.#needsDelivery = false;
    this.#needsForgeRead = false;
    this.#delivery = this.#deliver()
      .catch((error: unknown) => this.#handleError(error))
      .finally(() => {
        this.#delivery = undefined;
        if (this.#needsDelivery) this.#startIfDue();
      });
    this.#context.setup.background.watch(this.#delivery);
  }

  async #deliver(): Promise<void> {
    const { errors, queue, setup } = this.#context;
    const previous = { ...this.#pullRequestState };
    const outcome = await updatePullRequest(this.#updateContext);
    // The fetch of that commit starts an update too.
    if (outcome === "behind") return this.#retry(OPEN_POLL_MS);
    this.#lostRaces = outcome === "lost-race" ? this.#lostRaces + 1 : 0;
    if (this.#lostRaces > LOST_RACES_MAX) {
      throw new SourceError(
        "lost-race",
        "its head or base branch keeps changing during the update",
      );
    }
    if (outcome === "lost-race") return this.#retry(RACE_RETRY_MS);
    if (outcome === "changed") scheduleNextUpdate(this.#updateContext, this.#now());
    await labelPullRequest(this.#updateContext);
    const { proposals, notes, pullRequest, dueAtMs } = this.#pullRequestState;
    // The next pass updates the status and the state ConfigMap.
    if (
      errors.clear("forge") ||
      proposals !== previous.proposals ||
      notes !== previous.notes ||
      pullRequest !== previous.pullRequest
    ) {
      queue.requestPass();
    }
    const { everyMs } = setup.config.reports;
    // A parent may have hundreds of children with pull requests, so those are read less often.
    const isWatched = pullRequest !== undefined && setup.config.parent === undefined;
    const pollMs = isWatched ? Math.min(everyMs, OPEN_POLL_MS) : everyMs;
    if (outcome === "not-due") this.#schedule(Math.min(dueAtMs - this.#now(), pollMs));
    // Keep polling, because a user may close, merge or reopen the pull request without a webhook.
    // A child also gets no pass when its ancestors reach the tip.
    else if (
      pullRequest !== undefined ||
      proposals.some((each) => each.outcome === "declined" || setup.config.parent)
    ) {
      this.#schedule(pollMs);
    }
  }

  #handleError(error: unknown): void {
    if (!(error instanceof AgentError)) throw error;
    const { errors, queue } = this.#context;
    const { proposals, pullRequest } = this.#pullRequestState;
    const hasNone = pullRequest === undefined && proposals.length === 0;
    const subject =
      pullRequest === undefined ? "the pull request" : `pull request ${pullRequest.number}`;
    const action = hasNone ? "look for a drift pull request" : `update ${subject}`;
    const message = `cannot ${action}: ${error.message}`;
    if (errors.set("forge", { code: error.code, message })) queue.requestPass();
    this.#retryAtMs = nextAttemptAtMs(BACKOFF, { atMs: this.#now(), error });
    this.#retry(this.#retryAtMs - this.#now());
  }

  #retry(delayMs: number): void {
    this.#pullRequestState.publishedInputs = undefined;
    this.#schedule(delayMs);
  }

  /**
   * Schedules an update. An earlier timer is kept, so that the wait for the next change does not
   * postpone a poll of the forge.
   */
  #schedule(delayMs: number): void {
    const atMs = this.#now() + delayMs;
    if (this.#timerAtMs <= atMs) return;
    this.#timerAtMs = atMs;
    this.#timer.set(delayMs, () => {
      this.#timerAtMs = Infinity;
      // Clear the elapsed deadlines, because a timer can fire slightly before the clock reaches
      // them.
      if (this.#pullRequestState.dueAtMs <= atMs) this.#pullRequestState.dueAtMs = 0;
      if (this.#retryAtMs <= atMs) this.#retryAtMs = 0;
      this.#needsForgeRead = true;
      this.#startIfDue();
    });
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
    reviewedUntilMs: 0,
    lastSeenKey: "",
    shownAsOpen: new Set(),
    renderedEditsCache: new WeakMap(),
    undoneCommits: new Map(),
  };
}
