import { AgentError, ForgeError } from "../../core/model/base/errors.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import { renderReview } from "../../core/report/diff/markdown.ts";
import { type Review, reviewPlan, summarizeReview } from "../../core/report/diff/review.ts";
import { markdownCode } from "../../core/report/messages/markdown.ts";
import { emptyStatus } from "../../core/report/status/empty-status.ts";
import type { ForgeComment, OpenPullRequest } from "../../ports/preview-forge.ts";
import type { SchedulePort } from "../../ports/schedule-port.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { type Backoff, nextAttemptAtMs } from "../runtime/backoff.ts";
import { pause } from "../runtime/timers.ts";
import { Trigger } from "../runtime/trigger.ts";
import { mergeSource } from "./merged-source.ts";
import { type PreviewedStack, PreviewPlanner, type PreviewPorts } from "./planner.ts";

/** The shortest time between two listings of the pull requests. */
const INTERVAL_MS = 1_000;
/**
 * The retry delay. It doubles for a failing pull request, but stays at `firstMs` when a whole round
 * fails.
 */
const BACKOFF: Backoff = { firstMs: 60_000, maxMs: 3_600_000 };
/** The longest that a preview waits for a running pass to end. */
const YIELD_MS_MAX = 10_000;
const POLL_MS = 50;

type Stack = PreviewedStack & Pick<Reconciler, "elector" | "errors" | "hasFinished" | "isIdle">;

/** The last preview of a pull request. */
interface PreviewRecord {
  readonly head: string;
  /** The stack's tip and state, and the merge base, when the preview was made. */
  readonly baseKey: string;
  /** A digest of the inputs of the preview. Absent if it must be retried. */
  readonly fingerprint?: string | undefined;
  readonly retry?: { readonly atMs: number; readonly failures: number };
}

/**
 * Keeps one comment and one commit status up to date on each pull request that affects a stack. It
 * runs concurrently with the passes.
 */
export class PreviewPublisher {
  readonly #stack: Stack;
  readonly #ports: PreviewPorts;
  readonly #source: SourcePort;
  readonly #trigger = new Trigger();
  readonly #records = new Map<number, PreviewRecord>();
  /** The context of the commit status. It also identifies the comment. */
  readonly #statusContext: string;
  #lastStackState = "";
  #isRefreshRequested = false;

  constructor(stack: Stack, ports: PreviewPorts) {
    const { clusterName, config } = stack.setup;
    this.#stack = stack;
    this.#ports = ports;
    this.#source = ports.openSource(config);
    this.#statusContext = `lockstep/${clusterName}/${config.name}/preview`;
  }

  /** Requests another round over the pull requests. */
  refresh(): void {
    this.#isRefreshRequested = true;
    this.#trigger.fire();
  }

  /**
   * Refreshes the previews if the pass changed the leader, tip or revision, or finished a rollout.
   */
  onPassEnded(): void {
    const { elector, source, hasFinished } = this.#stack;
    const state = `${elector.isLeader} ${source.tip} ${source.desired?.revision} ${this.#stack.status.chart?.version}`;
    // Once the stack has settled at a commit (`hasFinished` was true), later changes of health are
    // ignored, because pods are replaced all the time.
    if (
      this.#lastStackState === `${state} true` ||
      this.#lastStackState === `${state} ${hasFinished}`
    ) {
      return;
    }
    this.#lastStackState = `${state} ${hasFinished}`;
    this.refresh();
  }

  /** Starts publishing. @returns a function that stops it and closes its connections. */
  start(schedule: SchedulePort): () => Promise<void> {
    const abortController = new AbortController();
    const loop = this.#run(schedule, abortController.signal);
    return async () => {
      abortController.abort();
      await Promise.all([this.#source.close(), this.#ports.forge.close(), loop]);
    };
  }

  async #run(schedule: SchedulePort, signal: AbortSignal): Promise<void> {
    const { config, ports } = this.#stack.setup;
    const { clock } = ports;
    const stop = schedule.repeat(config.schedule, () => this.refresh());
    signal.addEventListener("abort", () => this.refresh(), { once: true });
    try {
      while (!signal.aborted) {
        await this.#trigger.wait();
        let nextAtMs = clock.now() + INTERVAL_MS;
        try {
          await this.publish(signal);
        } catch (error) {
          this.#warn("cannot preview pull requests", error);
          nextAtMs = nextAttemptAtMs(BACKOFF, { atMs: clock.now(), error });
          this.refresh();
        }
        await pause(clock, Math.max(0, nextAtMs - clock.now()), signal);
      }
    } finally {
      stop();
    }
  }

  /** Updates the previews of the open pull requests, starting with those that have a new commit. */
  async publish(signal: AbortSignal): Promise<void> {
    const { elector, errors, setup } = this.#stack;
    this.#isRefreshRequested = false;
    if (!elector.isLeader) this.#records.clear();
    if (signal.aborted || !elector.isLeader || errors.has("cluster")) return;
    const pulls = await this.#ports.forge.previews.listOpen(setup.config.source.branch);
    const openNumbers = new Set(pulls.map(({ number }) => number));
    for (const number of this.#records.keys()) {
      if (!openNumbers.has(number)) this.#records.delete(number);
    }
    if (this.#hasSeenTip) await this.#updateAll(pulls, signal);
  }

  /** Whether the stack has planned its tip, or rejected it. */
  get #hasSeenTip(): boolean {
    const { source, status } = this.#stack;
    return (
      source.tip !== "" &&
      status.tip === source.tip &&
      (status.revision === source.tip || source.isTipRejected)
    );
  }

  async #updateAll(pulls: readonly OpenPullRequest[], signal: AbortSignal): Promise<void> {
    const { elector, errors, source, status, hasFinished } = this.#stack;
    const { tip } = source;
    const isHolding = status.objects.some(({ action }) => action === "hold");
    const stackState = `${isHolding} ${status.suspended !== undefined} ${status.chart?.version}`;
    const duePulls = this.#findDuePulls(pulls, `${tip} ${stackState}`, hasFinished);
    if (duePulls.length === 0) return;
    // A pull request may be based on a commit that the stack has not fetched yet.
    if ((await this.#source.findTip()) !== tip && !errors.has("source")) {
      return source.fetchTrigger.fire();
    }
    const planner = new PreviewPlanner(this.#stack, this.#ports, this.#source);
    for (const pull of duePulls) {
      await this.#yieldToSync(signal);
      if (signal.aborted || !elector.isLeader || source.tip !== tip) return;
      const isRefresh = this.#records.get(pull.number)?.head === pull.headCommit;
      await this.#updateAndRecord(pull, { planner, tip, stackState });
      // Start a new round, so that a newly pushed pull request does not wait behind the many
      // previews that a merge made outdated.
      if (isRefresh && this.#isRefreshRequested) return;
    }
  }

  /**
   * Returns the pull requests that need a preview. Existing previews are not refreshed during a
   * rollout.
   */
  #findDuePulls(
    pulls: readonly OpenPullRequest[],
    baseKey: string,
    hasFinished: boolean,
  ): readonly OpenPullRequest[] {
    const nowMs = this.#stack.setup.ports.clock.now();
    const pushedPulls: OpenPullRequest[] = [];
    const outdatedPulls: OpenPullRequest[] = [];
    for (const pull of pulls) {
      const record = this.#records.get(pull.number);
      if (record?.head !== pull.headCommit) pushedPulls.push(pull);
      else if (
        (record.retry?.atMs ?? Infinity) <= nowMs ||
        (hasFinished && record.baseKey !== `${baseKey} ${pull.mergeBase}`)
      ) {
        outdatedPulls.push(pull);
      }
    }
    return [...pushedPulls, ...outdatedPulls];
  }

  async #yieldToSync(signal: AbortSignal): Promise<void> {
    const { clock } = this.#stack.setup.ports;
    const untilMs = clock.now() + YIELD_MS_MAX;
    while (!this.#stack.isIdle && !signal.aborted && clock.now() < untilMs) {
      await pause(clock, POLL_MS, signal);
    }
  }

  /**
   * Updates one preview and records the result. Any error except a rate limit is only logged, so
   * that it stops neither the other previews nor the sync.
   */
  async #updateAndRecord(pull: OpenPullRequest, round: Round): Promise<void> {
    const fingerprint = await this.#update(pull, round).catch((error: unknown) => {
      if (error instanceof ForgeError && error.code === "rate-limited") throw error;
      this.#warn(`cannot preview pull request ${pull.number}`, error);
      return undefined;
    });
    const failures = (this.#records.get(pull.number)?.retry?.failures ?? 0) + 1;
    const nowMs = this.#stack.setup.ports.clock.now();
    this.#records.set(pull.number, {
      head: pull.headCommit,
      baseKey: `${round.tip} ${round.stackState} ${pull.mergeBase}`,
      ...(fingerprint === undefined
        ? { retry: { atMs: nextAttemptAtMs(BACKOFF, { atMs: nowMs, count: failures }), failures } }
        : { fingerprint }),
    });
  }

  /**
   * Plans and posts one preview. @returns a digest of its inputs, or `undefined` if it must be
   * retried.
   */
  async #update(
    pull: OpenPullRequest,
    { planner, tip, stackState }: Round,
  ): Promise<string | undefined> {
    const { config, ports, version } = this.#stack.setup;
    const { previews } = this.#ports.forge;
    const { number, headCommit: head } = pull;
    const mergeBase = await previews.findMergeBase(pull, tip);
    // The pull request is already merged and about to be closed, so it needs no preview.
    if (mergeBase === head) return "";
    const merge = { head, sourceAt: await mergeSource(this.#source, { tip, mergeBase, head }) };
    const inputKey = await planner.computeInputKey(merge);
    const settings = [config.mode, config.modes, config.prune, config.gates, config.ignore];
    const fingerprint = ports
      .digest(JSON.stringify([head, inputKey && [inputKey, stackState, version, settings]]))
      .slice(0, 32);
    if (this.#records.get(number)?.fingerprint === fingerprint) return fingerprint;
    // The comment carries the fingerprint across restarts and to the next leader.
    const prefix = `<!-- ${this.#statusContext} `;
    const comment = await previews.findComment(number, prefix);
    if (comment?.body.startsWith(prefix + fingerprint) === true) return fingerprint;
    const { review, isTransient = false } =
      inputKey === undefined ? { review: undefined } : await planner.preview(merge);
    if (!this.#stack.elector.isLeader) return undefined;
    if ((review ?? comment) !== undefined) {
      await this.#post(pull, review ?? reviewPlan(emptyStatus("")), {
        comment,
        marker: `${prefix}${isTransient ? "retry" : fingerprint} -->`,
      });
    }
    return isTransient ? undefined : fingerprint;
  }

  /**
   * Posts the commit status, then the comment. The comment is last because its marker records that
   * the preview is complete.
   */
  async #post(
    { number, headCommit, branch, url }: OpenPullRequest,
    review: Review,
    { comment, marker }: { readonly comment: ForgeComment | undefined; readonly marker: string },
  ): Promise<void> {
    const { clusterName, config } = this.#stack.setup;
    const { forge } = this.#ports;
    const state = review.failures.length > 0 ? "failure" : "success";
    const description = summarizeReview(review).slice(0, forge.limits.description);
    const postedStatus = await forge.findCommitStatus(headCommit, this.#statusContext);
    if (postedStatus?.state !== state || postedStatus.description !== description) {
      await forge.setCommitStatus(headCommit, {
        context: this.#statusContext,
        state,
        description,
        branch,
        url,
      });
    }
    const title = `Lockstep preview: ${markdownCode(config.name)} on ${markdownCode(clusterName)}`;
    const body = `${marker}\n${renderReview(title, review)}\n<sub>Commit ${shortCommit(headCommit)}, as if merged. Nothing was applied.</sub>`;
    if (comment === undefined) return forge.comment(number, body);
    if (comment.body === body) return;
    try {
      await forge.previews.editComment(number, { id: comment.id, body });
    } catch (error) {
      // The comment was deleted meanwhile, or is another user's copy of ours.
      if (!(error instanceof ForgeError) || !["forbidden", "not-found"].includes(error.code)) {
        throw error;
      }
      await forge.comment(number, body);
    }
  }

  #warn(summary: string, error: unknown): void {
    const { config, ports } = this.#stack.setup;
    if (error instanceof AgentError) {
      ports.log.warn(`${summary}: ${error.message}`, {
        stack: config.name,
        code: error.code,
      });
    } else {
      ports.log.error(
        `${summary}: internal error; please report it: ${error instanceof Error ? error.stack : String(error)}`,
        { stack: config.name },
      );
    }
  }
}

interface Round {
  readonly planner: PreviewPlanner;
  readonly tip: string;
  /** The parts of the stack's state, besides the tip, that affect a preview. */
  readonly stackState: string;
}
