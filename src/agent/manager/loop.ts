import { pollScheduleOf } from "../../core/config/values/schedule.ts";
import { ClusterError, tolerate } from "../../core/model/base/errors.ts";
import type { Slots } from "../../core/model/base/slots.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { SchedulePort } from "../../ports/schedule-port.ts";
import type { PassOutcome } from "../reconcile/pass.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { warnOnApiError } from "../runtime/errors.ts";
import { pause, Timer, untilAborted } from "../runtime/timers.ts";
import { acquireSlotIfEdited } from "./missed-edits.ts";

/** How often a running pass checks whether the stack is still in sync. */
const IN_SYNC_CHECK_MS = 1_000;

/** How long the first fetch may take before the stack goes on without it. */
const FIRST_FETCH_MS = 10_000;

export interface RunOptions {
  readonly signal: AbortSignal;
  readonly schedule: SchedulePort;
  /** Limits how many stacks render and plan a new commit at once. */
  readonly slots?: Slots | undefined;
  /** Replaces `source.fetch` for a parent, whose fetches also answer its children. */
  readonly fetch?: (() => Promise<void>) | undefined;
  /** Runs before each pass, outside its slot. */
  readonly beforePass?: (() => Promise<void>) | undefined;
  /** Called if the first fetch is slow, and there is no stored revision to go on with. */
  readonly onSlowStart?: () => void;
  /**
   * Called after each pass with its outcome, and without one when the status changes during a pass.
   */
  readonly onStatus: (status: StackStatus, outcome?: PassOutcome) => void;
  /** Called after each pass. Returning true ends the run. */
  readonly isDone?: (outcome: PassOutcome) => boolean;
}

/**
 * Runs a stack until the signal aborts. Git is fetched concurrently with the passes, so a new
 * commit stops a running pass between two steps.
 */
export async function runStack(stack: Reconciler, options: RunOptions): Promise<void> {
  if (options.signal.aborted) return;
  const { queue, requests, setup, source } = stack;
  const abortController = new AbortController();
  const { signal } = abortController;
  function wake(): void {
    source.fetchTrigger.fire();
    queue.requestPass();
  }
  function stopRun(): void {
    abortController.abort();
    wake();
  }
  async function fetch(): Promise<void> {
    if (signal.aborted) return;
    // A fetch writes nothing, so a stopping agent does not wait for a repository that hangs. A
    // one-shot `lockstep sync`, which sets `isDone`, does wait, so that it can report the error.
    const fetched = fetchTip(stack, options);
    await (options.isDone === undefined ? untilAborted(fetched, signal) : fetched);
  }
  options.signal.addEventListener("abort", stopRun, { once: true });
  const stopWatching = stack.followsParent
    ? undefined
    : setup.ports.source.watch?.(() => source.fetchTrigger.fire());
  let stopSchedule: (() => void) | undefined;
  /**
   * A child that gets its commits from its parent needs a schedule only to check floating versions or Helm
   * lookups.
   */
  function startScheduleIfNeeded(): void {
    const needsSchedule =
      source.chart.isFollowing || source.rendersOnSchedule || source.dependsOnCrds;
    if (signal.aborted || (stack.followsParent && !needsSchedule)) return;
    const expression = pollScheduleOf(setup.config.schedule, setup.clusterName);
    stopSchedule ??= options.schedule.repeat(expression, () => setup.background.run(poll));
  }
  function poll(): void {
    source.chart.startVersionCheck();
    setup.background.watch(
      warnOnApiError(setup.ports.log, setup.config.name, async () => source.recheckApis()),
    );
    if (stack.followsParent) source.recheckLookups();
    else wake();
  }
  function onStatus(status: StackStatus, outcome?: PassOutcome): void {
    startScheduleIfNeeded();
    options.onStatus(status, outcome);
  }
  startScheduleIfNeeded();
  requests.enableBackground();
  if (options.isDone !== undefined) stack.created.require();
  // Fetch before the first pass, so that an older revision is not applied.
  source.fetchTrigger.fire();
  const firstFetch = source.fetchTrigger.wait().then(fetch);
  const firstSlot = acquireSlotIfEdited(stack, options.slots);
  const loops = [
    firstFetch.then(async () => fetchLoop(stack, fetch, signal)),
    Promise.all([firstSlot, awaitFirstFetch(stack, firstFetch, options)])
      .then(async ([release]) => passLoop(stack, { ...options, onStatus }, signal, release))
      .finally(stopRun),
    // A one-shot `lockstep sync` ends with the rollout, so it cannot observe the healthy period
    // that a promotion needs.
    options.isDone === undefined ? stack.readers.promoter?.run(signal) : undefined,
    stack.planning.external.poll(signal, () => queue.requestPass()),
  ].filter((each) => each !== undefined);
  for (const loop of loops) setup.background.watch(loop);
  try {
    await Promise.all(loops);
  } finally {
    stopRun();
    options.signal.removeEventListener("abort", stopRun);
    stopWatching?.();
    stopSchedule?.();
    // If one loop has failed, a pass may still be writing.
    await Promise.allSettled([...loops, firstSlot.then((release) => release?.())]);
    await requests.disableBackgroundAndDrain();
    await stack.recorder.deferredWrite;
    await stack.readers.notifier?.settle();
    if (setup.term?.isValid === true) await flushStatus(stack);
  }
}

async function fetchTip(
  { errors, queue, source, watchdog }: Reconciler,
  { fetch }: RunOptions,
): Promise<void> {
  await watchdog.guard("source", fetch ?? (async () => void (await source.fetch())));
  if (errors.has("source") || source.desired === undefined) queue.requestPass();
}

/**
 * Waits for the first fetch. If it is slow, a running agent goes on with its stored revision.
 * Otherwise the leader marks the stored status as outdated.
 */
async function awaitFirstFetch(
  stack: Reconciler,
  firstFetch: Promise<void>,
  { onSlowStart, onStatus, isDone }: RunOptions,
): Promise<void> {
  const { config, ports } = stack.setup;
  const timer = new Timer(ports.clock);
  const isSlow = await Promise.race([
    firstFetch.then(() => false),
    new Promise<boolean>((resolve) => timer.set(FIRST_FETCH_MS, () => resolve(true))),
  ]).finally(() => timer.stop());
  if (!isSlow) return;
  let hasStoredRevision = false;
  await warnOnApiError(ports.log, config.name, async () => {
    hasStoredRevision = isDone === undefined && (await stack.source.loader.hasLastGood());
    if (hasStoredRevision) return;
    if (!(await stack.markStoredStatusOutdated())) return;
    onStatus(stack.status);
    await stack.recorder.flush();
  });
  if (hasStoredRevision) return;
  onSlowStart?.();
  await firstFetch;
}

async function fetchLoop(
  stack: Reconciler,
  fetch: () => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    await stack.source.fetchTrigger.wait();
    await fetch();
  }
}

/** @param releaseFirstSlot Set if the first pass already has its slot. */
async function passLoop(
  stack: Reconciler,
  options: RunOptions,
  signal: AbortSignal,
  releaseFirstSlot: (() => void) | undefined,
): Promise<void> {
  const { queue, setup } = stack;
  const { clock } = setup.ports;
  const rateLimit = new PassRateLimit();
  const timer = new Timer(clock);
  let didLastPassTryToApply = false;
  let hasSlot = releaseFirstSlot !== undefined;
  queue.requestPass();
  while (!signal.aborted) {
    await queue.wait(async () => stack.cache.absorbStatusWrites());
    timer.stop();
    if (signal.aborted) break;
    // A pass over a new commit waits for a slot. So does the pass that checks its writes, which
    // then runs after the other stacks' writes and handles more watch events at once. Other passes,
    // such as those that revert drift, do not wait.
    const needsSlot = didLastPassTryToApply || !stack.source.isCurrent(stack.status.revision);
    const slots: Slots | undefined = needsSlot && !hasSlot ? options.slots : undefined;
    const outcome = await runPass(stack, { ...options, signal, slots });
    releaseFirstSlot?.();
    hasSlot = false;
    if (outcome === undefined) break;
    didLastPassTryToApply = outcome.steps.some(({ why }) => why === "create" || why === "change");
    options.onStatus(outcome.status, outcome);
    if (options.isDone?.(outcome) === true) break;
    rateLimit.recordPass(outcome, clock.now());
    const atMs = outcome.needsRequeue
      ? clock.now() + rateLimit.requeueDelayMs
      : outcome.requeueAtMs;
    if (atMs !== undefined) timer.set(atMs - clock.now(), () => queue.requestPass());
    await pause(clock, Math.max(rateLimit.pauseMs, parentPauseMs(outcome.status)), signal);
  }
  timer.stop();
}

/** Runs a pass. If the stack stops being in sync meanwhile, that is reported before the pass ends. */
async function runPass(stack: Reconciler, options: RunOptions): Promise<PassOutcome | undefined> {
  const { onStatus } = options;
  const timer = new Timer(stack.setup.ports.clock);
  const statusFlushes: Promise<void>[] = [];
  const { recorder } = stack;
  // While a status is deferred, or after a pass that did not store it, the stored one may still say "in sync".
  let isShownInSync =
    stack.status.inSync ||
    recorder.isStoredStatusOutdated ||
    (stack.health.passEndedAtMs !== undefined && recorder.mayStoreFalseInSync);
  function check(): void {
    // Keep checking until the pass ends, because it may find the stack in sync again and then hang.
    timer.set(IN_SYNC_CHECK_MS, check);
    const hasLeftSync = stack.clearInSyncIfChanged() || (isShownInSync && !stack.status.inSync);
    if (!hasLeftSync) return;
    isShownInSync = false;
    onStatus(stack.status);
    statusFlushes.push(flushStatus(stack));
  }
  async function awaitFlushes(): Promise<void> {
    // Not `Promise.all`: while one flush hangs, `check` may append another.
    for (const flush of statusFlushes) await flush;
  }
  timer.set(IN_SYNC_CHECK_MS, check);
  let outcome: PassOutcome | undefined;
  try {
    outcome = await passWithSlot(stack, options);
    if (outcome === undefined) return undefined;
    await awaitFlushes();
    const { source, status } = stack;
    // A commit may have arrived since the pass compared the objects.
    if (status.inSync && !source.isNewest(status.revision)) check();
  } finally {
    await awaitFlushes().finally(() => timer.stop());
  }
  return { ...outcome, status: stack.status };
}

/**
 * Runs a pass, in a slot if `slots` is set. An edit ends the wait for it, so that a revert does not queue behind
 * the first syncs of other stacks. @returns `undefined` if the run was stopped first.
 */
async function passWithSlot(
  stack: Reconciler,
  { beforePass, signal, slots }: RunOptions,
): Promise<PassOutcome | undefined> {
  await stack.recorder.deferredWrite;
  await beforePass?.();
  await stack.setup.ports.clock.takeTurn?.(stack.queue.hasEdit);
  // Run no pass after a stop: a parent would record its stopping children as not in sync.
  if (signal.aborted) return undefined;
  if (slots === undefined) return stack.pass();
  // Read the state first, so that the stacks that start together share the requests. The pass
  // reports API errors.
  await stack.restore().catch(tolerate(ClusterError));
  const slot = slots.acquire();
  try {
    await Promise.race([slot, stack.queue.waitForEdit()]);
    return signal.aborted ? undefined : await stack.pass();
  } finally {
    void slot.then((release) => release());
  }
}

async function flushStatus({ recorder, setup }: Reconciler): Promise<void> {
  await warnOnApiError(setup.ports.log, setup.config.name, async () => recorder.flush());
}

/** The normal pause between passes. It lets one pass handle a burst of events. */
const PAUSE_MS = 20;

/** The longest pause of a parent whose children are rolling out. */
const PARENT_PAUSE_MS_MAX = 1_000;

/**
 * Each change of a child requeues its parent, whose pass reads all children. A longer pause lets
 * one pass handle many changes.
 */
function parentPauseMs({ children }: StackStatus): number {
  return Math.min(PAUSE_MS * (children?.progressing ?? 0), PARENT_PAUSE_MS_MAX);
}

/** The pause between passes that keep repeating reverts, or keep requeuing without a write. */
const CONTENDED_PAUSE_MS = 1_000;

/**
 * The number of consecutive passes that may requeue without a successful write before the loop
 * slows down.
 */
const NO_PROGRESS_PASSES_MAX = 5;

const NO_PROGRESS_DELAY_MS_MAX = 10_000;

/**
 * The number of passes within `REVERT_WINDOW_MS` that may only repeat earlier reverts before
 * the loop slows down.
 */
const REPEATED_REVERTS_MAX = 60;

const REVERT_WINDOW_MS = 60_000;

/**
 * Slows the loop down in a fight, or when passes make no progress. Edits of many different objects
 * are all reverted at full speed.
 */
class PassRateLimit {
  /** When each object was last reverted, oldest first. */
  readonly #revertedAtMs = new Map<string, number>();
  #repeatedRevertsAtMs: readonly number[] = [];
  #noProgressPasses = 0;

  get pauseMs(): number {
    return this.#repeatedRevertsAtMs.length > REPEATED_REVERTS_MAX ||
      this.#noProgressPasses > NO_PROGRESS_PASSES_MAX
      ? CONTENDED_PAUSE_MS
      : PAUSE_MS;
  }

  /** The delay before the next pass, if the last one set `needsRequeue`. */
  get requeueDelayMs(): number {
    return Math.min(
      Math.max(0, this.#noProgressPasses - NO_PROGRESS_PASSES_MAX) * CONTENDED_PAUSE_MS,
      NO_PROGRESS_DELAY_MS_MAX,
    );
  }

  recordPass(
    { steps, needsRequeue }: Pick<PassOutcome, "steps" | "needsRequeue">,
    nowMs: number,
  ): void {
    const writtenSteps = steps.filter(({ kind }) => kind === "written");
    this.#noProgressPasses =
      needsRequeue && writtenSteps.length === 0 ? this.#noProgressPasses + 1 : 0;
    for (const [id, atMs] of this.#revertedAtMs) {
      if (nowMs - atMs < REVERT_WINDOW_MS) break;
      this.#revertedAtMs.delete(id);
    }
    const reverts = writtenSteps.filter(({ why }) => why === "revert");
    // An `answer` step only removes the annotation of a completed revert request.
    const isRepeat =
      writtenSteps.length > 0 &&
      steps.every(({ why }) => why === "revert" || why === "answer") &&
      reverts.every(({ id }) => this.#revertedAtMs.has(id));
    for (const { id } of reverts) {
      this.#revertedAtMs.delete(id);
      this.#revertedAtMs.set(id, nowMs);
    }
    this.#repeatedRevertsAtMs = [...this.#repeatedRevertsAtMs, ...(isRepeat ? [nowMs] : [])].filter(
      (atMs) => nowMs - atMs < REVERT_WINDOW_MS,
    );
  }
}
