import { pollScheduleOf } from "../../core/config/values/schedule.ts";
import { WindowCalendar } from "../../core/config/windows/calendar.ts";
import { AgentError, ForgeError } from "../../core/model/base/errors.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import type { Masked } from "../../core/model/masking/output-mask.ts";
import { renderReview } from "../../core/report/diff/markdown.ts";
import { reviewPlan, summarizeReview } from "../../core/report/diff/review.ts";
import { explainClosedWindow } from "../../core/report/messages/incidents.ts";
import { markdownCode } from "../../core/report/messages/markdown.ts";
import { renderStackReviews } from "../../core/report/previews/children.ts";
import { emptyStatus } from "../../core/report/status/empty-status.ts";
import type { PostedStatus } from "../../ports/forge-port.ts";
import type { ForgeComment, OpenPullRequest } from "../../ports/preview-forge.ts";
import type { SchedulePort } from "../../ports/schedule-port.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { type Backoff, nextAttemptAtMs } from "../runtime/backoff.ts";
import { pause } from "../runtime/timers.ts";
import { Trigger } from "../runtime/trigger.ts";
import { findClosedWindow } from "../target/holds/window.ts";
import { MARKER_PREFIX, type Marker, parseMarker, renderMarker } from "./marker.ts";
import { FamilyPreview, type FamilyResult } from "./planning/family-preview.ts";
import type { PreviewedStack } from "./planning/planner.ts";
import {
  type FamilyPorts,
  hasDescendantBehindTip,
  RunningFamily,
} from "./planning/running-family.ts";
import { openMergedSources, readChanges } from "./repository/merged-source.ts";
import {
  type PreviewRepositories,
  PreviewRepository,
  type RepositoryAccess,
} from "./repository/repository.ts";

/** The shortest time between two rounds. A round updates the previews of all open pull requests. */
const INTERVAL_MS = 1_000;
/**
 * The retry delay. It doubles for a failing pull request, but stays at `firstMs` when a whole round
 * fails.
 */
const BACKOFF: Backoff = { firstMs: 60_000, maxMs: 3_600_000 };
/** The longest that a preview waits for a running pass to end. */
const IDLE_WAIT_MS_MAX = 10_000;
const IDLE_CHECK_MS = 50;
/**
 * How long stopping waits for the running round. Its requests are not aborted, because other stacks
 * may share them.
 */
const STOP_MS_MAX = 2_000;

export interface PublisherPorts extends FamilyPorts, Pick<RepositoryAccess, "key" | "openForge"> {
  readonly repositories: PreviewRepositories;
}

type Stack = PreviewedStack & Pick<Reconciler, "errors" | "hasFinished" | "isIdle">;

/** The last preview of a pull request. */
interface PreviewRecord extends Marker {
  readonly head: string;
  /** The stack's tip and state, and the merge base, when the preview was made. */
  readonly baseKey: string;
  readonly retry?: { readonly atMs: number; readonly failures: number };
}

/**
 * Keeps one comment and one commit status up to date on each pull request that affects a stack or
 * its children. It runs concurrently with the passes.
 */
export class PreviewPublisher {
  readonly #stack: Stack;
  readonly #ports: FamilyPorts;
  readonly #source: SourcePort;
  readonly #repository: PreviewRepository;
  readonly #leaveRepository: () => Promise<void>;
  readonly #trigger = new Trigger();
  readonly #lastPreviews = new Map<number, PreviewRecord>();
  /** The context of the commit status. It also identifies the comment. */
  readonly #statusContext: string;
  readonly #calendar = new WindowCalendar();
  #stateAfterLastPass = "";
  #isRoundRequested = false;
  #isRepostDue = false;

  constructor(stack: Stack, ports: PublisherPorts) {
    const { clusterName, config } = stack.setup;
    this.#stack = stack;
    this.#ports = ports;
    this.#source = ports.openSource(config);
    this.#statusContext = `lockstep/${clusterName}/${config.name}/preview`;
    const access = { ...ports, branch: config.source.branch, clock: stack.setup.ports.clock };
    const { resource, leave } = ports.repositories.join(
      ports.key,
      () => new PreviewRepository(access),
    );
    resource.listeners.add(this.#requestRound);
    this.#repository = resource;
    this.#leaveRepository = leave;
  }

  /** Responds to a webhook. The pull requests are listed at most once in ten seconds. */
  refresh(): void {
    this.#repository.pulls.refresh();
    this.#requestRound();
  }

  /** Responds to the stack's schedule. */
  poll(): void {
    this.#isRepostDue = true;
    this.#repository.pulls.poll();
    this.#requestRound();
  }

  readonly #requestRound = (): void => {
    this.#isRoundRequested = true;
    this.#trigger.fire();
  };

  /**
   * Requests a round if the tip, revision or chart version changed, or the stack settled.
   */
  onPassEnded(): void {
    const { source, hasFinished } = this.#stack;
    const state = `${source.tip} ${source.desired?.revision} ${this.#stack.status.chart?.version}`;
    // Once the stack has settled at a commit (`hasFinished` was true), later changes of health are
    // ignored, because pods are replaced all the time.
    if (
      this.#stateAfterLastPass === `${state} true` ||
      this.#stateAfterLastPass === `${state} ${hasFinished}`
    ) {
      return;
    }
    this.#stateAfterLastPass = `${state} ${hasFinished}`;
    this.#requestRound();
  }

  /** Starts publishing. @returns a function that stops it and closes its connections. */
  start(schedule: SchedulePort): () => Promise<void> {
    const abortController = new AbortController();
    const loop = this.#run(schedule, abortController.signal);
    return async () => {
      abortController.abort();
      this.#repository.listeners.delete(this.#requestRound);
      await Promise.all([this.#source.close(), this.#leaveRepository()]);
      await Promise.race([loop, pause(this.#stack.setup.ports.clock, STOP_MS_MAX)]);
    };
  }

  async #run(schedule: SchedulePort, signal: AbortSignal): Promise<void> {
    const { clusterName, config, ports } = this.#stack.setup;
    const { clock } = ports;
    const stop = schedule.repeat(pollScheduleOf(config.schedule, clusterName), () => this.poll());
    signal.addEventListener("abort", this.#requestRound, { once: true });
    try {
      while (!signal.aborted) {
        await this.#trigger.wait();
        let nextAtMs = clock.now() + INTERVAL_MS;
        try {
          await this.publish(signal);
        } catch (error) {
          this.#warn("cannot preview pull requests", error);
          nextAtMs = nextAttemptAtMs(BACKOFF, { atMs: clock.now(), error });
          this.#requestRound();
        }
        await pause(clock, Math.max(0, nextAtMs - clock.now()), signal);
      }
    } finally {
      stop();
    }
  }

  /** Updates the previews of the open pull requests, starting with those that have a new commit. */
  async publish(signal: AbortSignal): Promise<void> {
    const { errors, source } = this.#stack;
    this.#isRoundRequested = false;
    if (signal.aborted || errors.has("cluster") || !this.#hasSeenTip) return;
    if (this.#hasDescendantBehindTip) return this.#requestRound();
    const { tip } = source;
    const pulls = await this.#repository.pulls.read(tip);
    if (pulls === undefined || source.tip !== tip) return;
    const openNumbers = new Set(pulls.map(({ number }) => number));
    for (const number of this.#lastPreviews.keys()) {
      if (!openNumbers.has(number)) this.#lastPreviews.delete(number);
    }
    if (this.#isRepostDue) await this.#repostStatuses(pulls, signal);
    if (source.tip === tip) await this.#updateAll(pulls, signal);
  }

  /** Posts the commit statuses again if a new GitLab pipeline may lack them. */
  async #repostStatuses(pulls: readonly OpenPullRequest[], signal: AbortSignal): Promise<void> {
    this.#isRepostDue = false;
    for (const pull of pulls) {
      if (signal.aborted) return;
      const record = this.#lastPreviews.get(pull.number);
      if (record?.head !== pull.headCommit || record.watchedStatus === undefined) continue;
      try {
        const watchedStatus = await this.#postStatus(pull, record.watchedStatus);
        this.#lastPreviews.set(pull.number, { ...record, watchedStatus });
      } catch (error) {
        this.#warnUnlessRateLimited(pull, error);
      }
    }
  }

  /** Empty while a merge would roll out at once. */
  get #windowNote(): string {
    const { closedWindow } = findClosedWindow(this.#stack.setup, this.#calendar);
    return closedWindow
      ? `\n**If this is merged now, ${explainClosedWindow(closedWindow)}.**\n`
      : "";
  }

  /** Identifies the rollbacks of the stack and its descendants. Empty if there are none. */
  get #rollbacksKey(): string {
    const { localStacks } = this.#ports;
    const descendants = localStacks.children.tree.stacks
      .filter(({ parent }) => parent?.lineage[0] === this.#stack.setup.config.name)
      .map(({ name }) => localStacks.get(name));
    return [this.#stack, ...descendants]
      .flatMap((each) => (each?.status.rollback?.awaitedFix ? each.status.rollback.since : []))
      .join();
  }

  get #hasDescendantBehindTip(): boolean {
    return hasDescendantBehindTip(this.#stack.setup.config, this.#ports.localStacks);
  }

  /** Whether the stack has planned its tip, rejected it, or is pinned to another revision. */
  get #hasSeenTip(): boolean {
    const { source, status } = this.#stack;
    const { kind, tip } = source.target;
    const isDecided =
      status.revision === tip.commit || tip.state === "invalid" || kind === "pinned";
    return tip.commit !== "" && status.tip === tip.commit && isDecided;
  }

  async #updateAll(pulls: readonly OpenPullRequest[], signal: AbortSignal): Promise<void> {
    const { errors, source, status, hasFinished } = this.#stack;
    const { tip } = source;
    const hasHeldObjects = status.objects.some(({ action }) => action === "hold");
    const stackState = `${hasHeldObjects} ${status.suspended !== undefined} ${status.chart?.version}${this.#windowNote}${this.#rollbacksKey}`;
    const duePulls = this.#findDuePulls(pulls, `${tip} ${stackState}`, hasFinished);
    if (duePulls.length === 0) return;
    // A pull request may be based on a commit that the stack has not fetched yet.
    if ((await this.#source.findTip()) !== tip && !errors.has("source")) {
      return source.fetchTrigger.fire();
    }
    const family = new RunningFamily(this.#stack, this.#ports, this.#source);
    for (const pull of duePulls) {
      await this.#waitForIdleStack(signal);
      if (signal.aborted || source.tip !== tip) return;
      if (this.#hasDescendantBehindTip) return this.#requestRound();
      const hasSameHead = this.#lastPreviews.get(pull.number)?.head === pull.headCommit;
      await this.#updateAndRecord(pull, { family, tip, stackState, signal });
      // Start a new round, so that a newly pushed pull request does not wait behind the many
      // previews that a merge made outdated.
      if (hasSameHead && this.#isRoundRequested) return;
    }
  }

  /**
   * Returns the pull requests that need a preview. If only the stack or the merge base changed, the
   * preview waits until the stack has settled.
   */
  #findDuePulls(
    pulls: readonly OpenPullRequest[],
    stackKey: string,
    hasFinished: boolean,
  ): readonly OpenPullRequest[] {
    const nowMs = this.#stack.setup.ports.clock.now();
    const pushedPulls = pulls.filter(
      ({ number, headCommit }) => this.#lastPreviews.get(number)?.head !== headCommit,
    );
    const outdatedPulls = pulls.filter(({ number, mergeBase }) => {
      const { retry, baseKey } = this.#lastPreviews.get(number) ?? {};
      const isRetryDue = (retry?.atMs ?? Infinity) <= nowMs;
      return isRetryDue || (hasFinished && baseKey !== `${stackKey} ${mergeBase}`);
    });
    return [...new Set([...pushedPulls, ...outdatedPulls])];
  }

  async #waitForIdleStack(signal: AbortSignal): Promise<void> {
    const { clock } = this.#stack.setup.ports;
    const untilMs = clock.now() + IDLE_WAIT_MS_MAX;
    while (!this.#stack.isIdle && !signal.aborted && clock.now() < untilMs) {
      await pause(clock, IDLE_CHECK_MS, signal);
    }
  }

  /** Updates one preview and records the result. */
  async #updateAndRecord(pull: OpenPullRequest, round: Round): Promise<void> {
    const { fingerprint, footprint, watchedStatus } = await this.#update(pull, round).catch(
      (error: unknown): Marker => {
        this.#warnUnlessRateLimited(pull, error);
        const previous = this.#lastPreviews.get(pull.number);
        return previous?.head === pull.headCommit ? { watchedStatus: previous.watchedStatus } : {};
      },
    );
    const failures = (this.#lastPreviews.get(pull.number)?.retry?.failures ?? 0) + 1;
    const nowMs = this.#stack.setup.ports.clock.now();
    this.#lastPreviews.set(pull.number, {
      head: pull.headCommit,
      watchedStatus,
      baseKey: `${round.tip} ${round.stackState} ${pull.mergeBase}`,
      ...(fingerprint === undefined
        ? { retry: { atMs: nextAttemptAtMs(BACKOFF, { atMs: nowMs, count: failures }), failures } }
        : { fingerprint, footprint }),
    });
  }

  /** Plans and posts one preview, unless it is current. A result with no fingerprint is retried. */
  async #update(
    pull: OpenPullRequest,
    { family, tip, stackState, signal }: Round,
  ): Promise<Marker> {
    const { number, headCommit: head } = pull;
    const mergeBase = await this.#repository.mergeBases.find(pull, tip);
    // The pull request is already merged and about to be closed, so it needs no preview.
    if (mergeBase === head) return { fingerprint: "" };
    const commits = { tip, mergeBase, head };
    const changes = await this.#repository.changes.get(`${mergeBase} ${head}`, async () =>
      readChanges(this.#source, commits),
    );
    const merge = { head, sourceAt: await openMergedSources(this.#source, commits, changes) };
    const impact = await family.assessImpact(merge);
    const { inputKey } = impact;
    const fingerprintOf = async ({ footprint = [] }: Pick<Marker, "footprint">): Promise<string> =>
      this.#fingerprintOf(
        head,
        inputKey === undefined
          ? undefined
          : [inputKey, stackState, await family.readFootprintKey(footprint)],
      );
    const record = this.#lastPreviews.get(number);
    if (record !== undefined && record.fingerprint === (await fingerprintOf(record))) return record;
    const comment = await this.#findComment(number, { isFresh: inputKey !== undefined });
    const marker = parseMarker(comment?.body ?? "");
    if (marker.fingerprint === (await fingerprintOf(marker))) return marker;
    const preview: FamilyResult =
      inputKey === undefined
        ? { review: undefined }
        : await new FamilyPreview(family, merge, impact).run(signal);
    if (signal.aborted) return {};
    const result =
      preview.isTransient === true
        ? {}
        : { fingerprint: await fingerprintOf(preview), footprint: preview.footprint };
    // A pull request that does not affect the stack gets no comment, but an old one is updated.
    if ((preview.review ?? comment) === undefined) return result;
    return this.#post(pull, preview, { ...result, comment });
  }

  /** @param inputs `undefined` if the pull request does not affect the stack. */
  #fingerprintOf(head: string, inputs: readonly unknown[] | undefined): string {
    const { config, ports, version } = this.#stack.setup;
    // Any setting but these four may have made a preview fail, such as the list of allowed hosts.
    const { notifications: _, promote: __, reports: ___, schedule: ____, ...settings } = config;
    return ports.digest(JSON.stringify([head, inputs && [inputs, version, settings]])).slice(0, 32);
  }

  /**
   * This stack's newest comment. Unless `isFresh` is set, it may come from a cache that the stacks
   * of the branch share. The cache is valid until a comment is written.
   */
  async #findComment(
    number: number,
    { isFresh }: { readonly isFresh: boolean },
  ): Promise<ForgeComment | undefined> {
    const { comments, forge } = this.#repository;
    if (isFresh) comments.delete(String(number));
    const found = await comments.get(String(number), async () =>
      forge.previews.listComments(number, MARKER_PREFIX),
    );
    return found.findLast(({ body }) => body.startsWith(`<!-- ${this.#statusContext} `));
  }

  /**
   * Posts the commit status, then the comment. The comment is last because its marker records that
   * the preview is complete.
   */
  async #post(
    pull: OpenPullRequest,
    { review = reviewPlan(emptyStatus("")), stacks }: FamilyResult,
    { comment, ...markerFields }: Marker & { readonly comment: ForgeComment | undefined },
  ): Promise<Marker> {
    const { clusterName, config, mask } = this.#stack.setup;
    const { comments, forge } = this.#repository;
    const watchedStatus = await this.#postStatus(pull, {
      state: review.failures.length > 0 ? "failure" : "success",
      description: mask.apply(summarizeReview(review)).slice(0, forge.limits.description),
    });
    const marker = { ...markerFields, watchedStatus };
    const title = `Lockstep preview: ${markdownCode(config.name)} on ${markdownCode(clusterName)}`;
    const text = stacks ? renderStackReviews(title, review, stacks) : renderReview(title, review);
    const body = `${renderMarker(this.#statusContext, marker)}\n${text}${this.#windowNote}\n<sub>Commit ${shortCommit(pull.headCommit)}, as if merged. Nothing was applied.</sub>`;
    try {
      await this.#writeComment(pull.number, comment, mask.apply(body));
    } finally {
      comments.delete(String(pull.number));
    }
    return marker;
  }

  /** Posts the commit status. @returns it if a later GitLab pipeline may need it posted again. */
  async #postStatus(
    pull: OpenPullRequest,
    status: PostedStatus,
  ): Promise<PostedStatus | undefined> {
    const { config, mask } = this.#stack.setup;
    if (config.previews?.commitStatus === false) return undefined;
    const masked = { ...status, description: mask.apply(status.description) };
    const { previews } = this.#repository.forge;
    return (await previews.ensureStatus(pull, this.#statusContext, masked)) ? masked : undefined;
  }

  async #writeComment(
    number: number,
    comment: ForgeComment | undefined,
    body: Masked<string>,
  ): Promise<void> {
    const { forge } = this.#repository;
    if (comment === undefined) return forge.comment(number, body);
    if (comment.body === body) return;
    try {
      await forge.previews.editComment(number, { id: comment.id, body });
    } catch (error) {
      // Post a new comment if the old one was deleted, or is another user's copy of ours.
      if (!(error instanceof ForgeError) || !["forbidden", "not-found"].includes(error.code)) {
        throw error;
      }
      await forge.comment(number, body);
    }
  }

  /** Rethrows a rate limit. Other errors are only logged, so the remaining previews continue. */
  #warnUnlessRateLimited({ number }: OpenPullRequest, error: unknown): void {
    if (error instanceof ForgeError && error.code === "rate-limited") throw error;
    this.#warn(`cannot preview pull request ${number}`, error);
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
  readonly family: RunningFamily;
  readonly signal: AbortSignal;
  readonly tip: string;
  /** The parts of the stack's state, besides the tip, that affect a preview. */
  readonly stackState: string;
}
