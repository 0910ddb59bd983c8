import { dequal } from "dequal";
import { followsBranch } from "../../core/config/git/ref.ts";
import { repositoryOrFolderKey } from "../../core/config/values/git.ts";
import { AgentError, SourceError } from "../../core/model/base/errors.ts";
import { truncate } from "../../core/model/base/text.ts";
import type { ErrorStatus } from "../../core/state/status/status-document.ts";
import type { ForgePort, PullRequest } from "../../ports/forge-port.ts";
import type { ProposalChange } from "../../ports/proposal-branch-port.ts";
import type { PullRequestPorts } from "../../ports/pull-request-ports.ts";
import { type Backoff, nextAttemptAtMs } from "../runtime/backoff.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { Timer } from "../runtime/timers.ts";
import type { PublisherContext } from "./context.ts";
import {
  DRAFT_PREFIX_MAX,
  pageLink,
  takenBranchError,
  updateTitleAndBody,
} from "./pull-request-content.ts";

const BACKOFF: Backoff = { firstMs: 5_000, maxMs: 120_000 };

/** The longest time between two reads of an open pull request. */
const POLL_MS_MAX = 30_000;

export interface Proposal extends Pick<ProposalChange, "base" | "files"> {
  readonly message: string;
  readonly title: string;
  readonly body: string;
}

/** The state of a branch's pull request, as last read from the forge. */
export type KnownPullRequest =
  { readonly state: "none" } | Pick<PullRequest, "state" | "number" | "url">;

type Goal =
  | { readonly kind: "watch"; readonly key: "" }
  | { readonly kind: "close"; readonly key: ""; readonly comment: string }
  | {
      readonly kind: "propose";
      readonly key: string;
      readonly build: () => Promise<Proposal | undefined>;
    };

type Deps = Pick<PublisherContext, "setup" | "errors" | "queue">;

/** Whether the stack has a forge, and its files are on the branch that pull requests target. */
export function mayOpenPullRequests(setup: Pick<StackSetup, "config" | "ports">): boolean {
  const { source } = setup.config;
  const { pullRequests } = setup.ports;
  return (
    pullRequests !== undefined &&
    followsBranch(source) &&
    source.branch === pullRequests.base.branch &&
    repositoryOrFolderKey(source.url) === repositoryOrFolderKey(pullRequests.base.url)
  );
}

/**
 * The branch for a hot-fix or revert pull request. No other cluster or stack uses it. `subject` must be valid
 * in a branch name.
 */
export function incidentBranchOf({ clusterName, config }: StackSetup, subject: string): string {
  return `lockstep/${clusterName}/${config.name}.${subject}`;
}

/**
 * Keeps one branch and its pull request up to date in the background. The branch's name identifies
 * the pull request, so nothing is stored. A merged or closed pull request is never replaced.
 * Repeating a call sends no request, so every pass may call `propose`, `close` or `watch`.
 */
export class BranchPullRequest {
  readonly branch: string;
  readonly #deps: Deps;
  readonly #timer: Timer;
  #goal: Goal | undefined;
  #reachedGoal: Goal | undefined;
  #current: KnownPullRequest | undefined;
  #delivery: Promise<void> | undefined;
  #isDue = false;
  #isStopped = false;
  #needsLabels = false;
  #failureCount = 0;
  #lastError: ErrorStatus | undefined;

  constructor(deps: Deps, branch: string) {
    this.branch = branch;
    this.#deps = deps;
    this.#timer = new Timer(deps.setup.ports.clock);
  }

  /** `undefined` until the forge has been read. A change requests a pass. */
  get current(): KnownPullRequest | undefined {
    return this.#current;
  }

  /** Whether the last call of `propose`, `close` or `watch` has been carried out. */
  get isDone(): boolean {
    return this.#goal !== undefined && isSameGoal(this.#goal, this.#reachedGoal);
  }

  /**
   * Opens the pull request, or updates it if `key` differs from the last call's.
   *
   * @param build Returns `undefined` if there is nothing to propose. May throw an `AgentError`.
   */
  propose(key: string, build: () => Promise<Proposal | undefined>): void {
    this.#setGoal({ kind: "propose", key, build });
  }

  /** Closes the pull request if it is open. */
  close(comment: string): void {
    this.#setGoal({ kind: "close", key: "", comment });
  }

  /** Reads the pull request's state, and polls it while it is open, without changing it. */
  watch(): void {
    this.#setGoal({ kind: "watch", key: "" });
  }

  /** Starts an attempt at once, unless a retry after an error is already scheduled. */
  refresh(): void {
    this.#isDue = true;
    if (this.#failureCount === 0) this.#startIfDue();
  }

  /** Waits until the current attempt has ended. */
  async settle(): Promise<void> {
    while (this.#delivery !== undefined) await this.#delivery;
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer.stop();
    this.#clearError();
  }

  #setGoal(goal: Goal): void {
    this.#isDue ||= !isSameGoal(goal, this.#goal);
    this.#goal = goal;
    if (this.#failureCount === 0) this.#startIfDue();
  }

  #startIfDue(): void {
    const goal = this.#goal;
    const ports = this.#deps.setup.ports.pullRequests;
    if (goal === undefined || ports === undefined || this.#isStopped) return;
    if (!this.#isDue || this.#delivery !== undefined) return;
    this.#isDue = false;
    this.#timer.stop();
    this.#delivery = this.#deliver(ports, goal)
      .catch((error: unknown) => this.#handleError(error))
      .finally(() => {
        this.#delivery = undefined;
        if (this.#failureCount === 0) this.#startIfDue();
      });
    this.#deps.setup.background.watch(this.#delivery);
  }

  async #deliver(ports: PullRequestPorts, goal: Goal): Promise<void> {
    const { queue, setup } = this.#deps;
    const found = await ports.forge.findPullRequest({ head: this.branch, base: ports.base.branch });
    this.#recordPullRequest(found);
    const wasGoalReached = isSameGoal(goal, this.#reachedGoal);
    const isMergedOrClosed = found !== undefined && found.state !== "open";
    if (goal.kind === "close" && found?.state === "open") {
      await this.#close(ports.forge, found, goal.comment);
    }
    if (goal.kind === "propose" && !isMergedOrClosed && !wasGoalReached) {
      const proposal = await goal.build();
      if (proposal !== undefined) await this.#publish(ports, found, proposal);
    }
    if (this.#needsLabels && this.#current?.state === "open") {
      await ports.forge.addLabels(this.#current.number, ports.labels);
      this.#needsLabels = false;
    }
    this.#reachedGoal = goal;
    this.#clearError();
    if (!wasGoalReached) queue.requestPass();
    // Keep polling, because a user may merge or close the pull request without a webhook.
    if (this.#current?.state === "open") {
      this.#schedule(Math.min(setup.config.reports.everyMs, POLL_MS_MAX));
    }
  }

  async #publish(
    { base, branchOf, forge, labels }: PullRequestPorts,
    openPullRequest: PullRequest | undefined,
    { title, body, ...change }: Proposal,
  ): Promise<void> {
    const { config, linkTo, mask } = this.#deps.setup;
    const branch = branchOf(this.branch);
    const tip = await branch.findTip();
    if (tip?.isOurs === false) {
      // A user has pushed to the branch. Leave the pull request alone, because our text may no longer
      // describe it.
      if (openPullRequest !== undefined) return;
      throw takenBranchError(this.branch);
    }
    this.#assertMayWrite();
    const message = mask.apply(change.message);
    const { kind } = await branch.rebuild({ ...change, message, expected: tip?.commit });
    if (kind === "empty") return;
    if (kind === "lost-race") {
      throw new SourceError("lost-race", "its branch changed during the update");
    }
    // Leave room for the link and the closing note in the body.
    const content = {
      title: mask.apply(truncate(title, forge.limits.title - DRAFT_PREFIX_MAX)),
      body: mask.apply(truncate(body, forge.limits.body - 1_400) + pageLink(linkTo(config.name))),
    };
    this.#assertMayWrite();
    if (openPullRequest === undefined) {
      this.#needsLabels = labels.length > 0;
      this.#recordPullRequest(
        await forge.createPullRequest({ head: this.branch, base: base.branch, ...content }),
      );
    } else await updateTitleAndBody(forge, openPullRequest, content, mask);
  }

  /**
   * Closes the pull request. The comment is posted at most once and may be lost in a crash, so the reason
   * also goes into the body.
   */
  async #close(forge: ForgePort, openPullRequest: PullRequest, comment: string): Promise<void> {
    const { mask } = this.#deps.setup;
    const note = `> ${comment}\n\n`;
    this.#assertMayWrite();
    if (!openPullRequest.body.startsWith(note.trim())) {
      const title = mask.apply(openPullRequest.title);
      const body = mask.apply(truncate(note + openPullRequest.body, forge.limits.body));
      await forge.updatePullRequest(openPullRequest.number, { title, body });
    }
    await forge.closePullRequest(openPullRequest.number);
    this.#recordPullRequest({ ...openPullRequest, state: "closed" });
    await forge.comment(openPullRequest.number, mask.apply(comment));
  }

  #recordPullRequest(found: PullRequest | undefined): void {
    const latest: KnownPullRequest =
      found === undefined
        ? { state: "none" }
        : { state: found.state, number: found.number, url: found.url };
    if (dequal(latest, this.#current)) return;
    this.#current = latest;
    this.#deps.queue.requestPass();
  }

  #assertMayWrite(): void {
    if (this.#isStopped) throw new AbandonedAttempt();
  }

  #handleError(error: unknown): void {
    this.#isDue = true;
    if (error instanceof AbandonedAttempt) return;
    this.#failureCount += 1;
    if (!(error instanceof AgentError)) throw error;
    if (this.#isStopped) return;
    const { errors, queue, setup } = this.#deps;
    const message = `cannot update the pull request of branch ${this.branch}: ${error.message}`;
    if (errors.set("branchPullRequest", { code: error.code, message })) queue.requestPass();
    this.#lastError = errors.get("branchPullRequest");
    const atMs = setup.ports.clock.now();
    this.#schedule(nextAttemptAtMs(BACKOFF, { atMs, count: this.#failureCount, error }) - atMs);
  }

  /** Resets the backoff and clears our own error. A stack's pull requests share one error entry. */
  #clearError(): void {
    const { errors, queue } = this.#deps;
    this.#failureCount = 0;
    const error = errors.get("branchPullRequest");
    if (error === undefined || error !== this.#lastError) return;
    errors.clear("branchPullRequest");
    queue.requestPass();
  }

  #schedule(delayMs: number): void {
    if (this.#isStopped) return;
    this.#timer.set(delayMs, () => {
      this.#isDue = true;
      this.#startIfDue();
    });
  }
}

/** Ends an attempt after the publisher was stopped. */
class AbandonedAttempt extends Error {}

function isSameGoal(goal: Goal, other: Goal | undefined): boolean {
  return goal.kind === other?.kind && goal.key === other.key;
}
