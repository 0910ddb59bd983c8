import { AgentError, SourceError } from "../../core/model/base/errors.ts";
import type { ErrorStatus } from "../../core/state/status/status-document.ts";
import type { PullRequest } from "../../ports/forge-port.ts";
import { type Backoff, isLasting, nextAttemptAtMs } from "../runtime/backoff.ts";
import { Timer } from "../runtime/timers.ts";
import type { PublisherContext } from "./context.ts";
import {
  AbandonedAttempt,
  type Closing,
  type Offer,
  type PullRequestRoute,
  PullRequestWriter,
} from "./pull-request-writer.ts";

const BACKOFF: Backoff = { firstMs: 5_000, maxMs: 120_000 };

/** The longest time between two reads of an open pull request. A user may change it without a webhook. */
export const POLL_MS_MAX = 30_000;

/** The delay after a branch moved during an attempt, and how often in a row that may happen without an error. */
const RACE_RETRY_MS = 1_000;
const LOST_RACES_MAX = 5;

/** `undefined` leaves the pull request as it is. */
export type Wish = Offer | Closing | undefined;

/** Says what a pull request should be, and what its merge or close means. */
export interface PullRequestAuthor {
  /** For errors, such as `a drift pull request`. */
  readonly name: string;
  /** Where the stack's status has its errors. Without it, they are only logged. */
  readonly errorOrigin?: "branchPullRequest" | "forge";
  /** The last pull request that it knows of, which a user may have given another base and closed. */
  readonly knownNumber?: () => number;
  /** It is called after each read, with the branch's open or newest pull request and its right target. It may throw an `AgentError`. */
  readonly decide: (latest: PullRequest | undefined, base: string) => Promise<Wish>;
  /** An attempt has failed, and waiting is unlikely to help. */
  readonly onLastingError?: (error: AgentError) => void;
  /** The last wish has been carried out. */
  readonly onSettled?: () => void;
  /** When to read again, instead of the usual poll of an open pull request. `Infinity` for never. */
  readonly nextReadAtMs?: () => number;
}

export type PullRequestDeps = Pick<PublisherContext, "setup" | "errors" | "queue">;

/**
 * The life of one branch's pull request. Each attempt finds it, asks the author, and opens, updates or closes it.
 * Attempts run in the background, one at a time, and are repeated after an error or a lost race.
 */
export class BranchPullRequest {
  readonly #deps: PullRequestDeps;
  readonly #author: PullRequestAuthor;
  readonly #writer: PullRequestWriter;
  readonly #timer: Timer;
  #attempt: Promise<void> | undefined;
  #dueAtMs = Infinity;
  #lostRaces = 0;
  #failure: { error: AgentError; count: number; retryAtMs: number } | undefined;
  #shownError: ErrorStatus | undefined;

  constructor(deps: PullRequestDeps, route: PullRequestRoute, author: PullRequestAuthor) {
    this.#deps = deps;
    this.#author = author;
    this.#writer = new PullRequestWriter(deps.setup, route);
    this.#timer = new Timer(deps.setup.ports.clock);
  }

  /** Requests an attempt, by default at once. An earlier request stays, and so does the delay after an error. */
  refresh(atMs = 0): void {
    this.#dueAtMs = Math.min(this.#dueAtMs, atMs);
    if (this.#writer.isStopped || this.#attempt !== undefined || this.#dueAtMs === Infinity) return;
    const delayMs = Math.max(this.#dueAtMs, this.#failure?.retryAtMs ?? 0) - this.#now();
    if (delayMs > 0) this.#timer.set(delayMs, () => this.#start());
    else this.#start();
  }

  /** Makes an attempt now, for a caller that has its own retries. @throws {AgentError} */
  async attemptNow(): Promise<void> {
    await this.settle();
    this.#start();
    await this.settle();
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  /** Waits until the attempts are done, have failed or are due later. */
  async settle(): Promise<void> {
    while (this.#attempt !== undefined) await this.#attempt;
  }

  stop(): void {
    this.#writer.isStopped = true;
    this.#timer.stop();
    this.#clearError();
  }

  #start(): void {
    if (this.#writer.isStopped || this.#attempt !== undefined) return;
    this.#timer.stop();
    this.#dueAtMs = Infinity;
    this.#attempt = this.#run().finally(() => {
      this.#attempt = undefined;
      this.refresh(this.#dueAtMs);
    });
    this.#deps.setup.background.watch(this.#attempt);
  }

  async #run(): Promise<void> {
    const { knownNumber, name } = this.#author;
    let action = `look for ${name}`;
    try {
      const latest = await this.#writer.find(knownNumber?.());
      action = `update ${name}`;
      this.refresh(await this.#carryOut(await this.#author.decide(latest, this.#writer.base)));
    } catch (error) {
      if (error instanceof AbandonedAttempt) return;
      if (!(error instanceof AgentError)) throw error;
      const { open } = this.#writer;
      this.#fail(error, open ? `update pull request ${open.number}` : action);
    }
  }

  /** @returns the time for the next attempt. */
  async #carryOut(wish: Wish): Promise<number> {
    const writer = this.#writer;
    const outcome = await (wish?.kind === "close"
      ? writer.close(wish)
      : wish && writer.offer(wish));
    // The fetch of that commit starts an attempt too.
    if (outcome === "behind") return this.#now() + POLL_MS_MAX;
    this.#lostRaces = outcome === "lost-race" ? this.#lostRaces + 1 : 0;
    if (this.#lostRaces > LOST_RACES_MAX) {
      throw new SourceError(
        "lost-race",
        "its head or base branch keeps changing during the update",
      );
    }
    if (outcome === "lost-race") return this.#now() + RACE_RETRY_MS;
    await writer.label();
    this.#clearError();
    this.#author.onSettled?.();
    const pollMs = Math.min(this.#deps.setup.config.reports.everyMs, POLL_MS_MAX);
    return this.#author.nextReadAtMs?.() ?? (writer.open ? this.#now() + pollMs : Infinity);
  }

  #fail(error: AgentError, action: string): void {
    const { errors, queue, setup } = this.#deps;
    const { errorOrigin } = this.#author;
    const { code } = error;
    if (this.#writer.isStopped) return;
    const count = (this.#failure?.count ?? 0) + 1;
    const retryAtMs = nextAttemptAtMs(BACKOFF, { atMs: this.#now(), count, error });
    this.#failure = { error, count, retryAtMs };
    this.#dueAtMs = 0;
    if (isLasting({ count, error })) this.#author.onLastingError?.(error);
    const message = `cannot ${action}: ${error.message}`;
    if (errorOrigin !== undefined) {
      if (errors.set(errorOrigin, { code, message })) queue.requestPass();
      this.#shownError = errors.get(errorOrigin);
    } else if (count === 1) setup.ports.log.warn(message, { stack: setup.config.name, code });
  }

  /** Resets the backoff and clears our own error. Several pull requests may share an origin. */
  #clearError(): void {
    const { errors, queue } = this.#deps;
    const { errorOrigin } = this.#author;
    this.#failure = undefined;
    if (errorOrigin === undefined || errors.get(errorOrigin) !== this.#shownError) return;
    if (errors.clear(errorOrigin)) queue.requestPass();
  }

  #now(): number {
    return this.#deps.setup.ports.clock.now();
  }
}
