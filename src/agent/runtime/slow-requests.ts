import pLimit, { type LimitFunction } from "p-limit";
import { AgentError } from "../../core/model/base/errors.ts";
import { type JsonObject, objectAt } from "../../core/model/object/json.ts";
import { isCrd } from "../../core/model/object/kind-family.ts";
import { idOf } from "../../core/model/object/live-object.ts";
import type { ObjectKey } from "../../core/model/object/object-id.ts";
import type { StackSetup } from "./setup.ts";
import { Timer } from "./timers.ts";
import type { Watchdog } from "./watchdog.ts";
import type { WorkQueue } from "./work-queue.ts";

/** How long a pass waits for one request before it continues without that object. */
const SLOW_MS = 3_000;

export const SLOW_REASON = "a slow request for it has not been answered yet";

/**
 * The maximum number of background requests. With this many, the whole server is probably slow, so
 * the pass waits for further requests instead of moving them to the background.
 */
const BACKGROUND_MAX = 64;

/**
 * The API server spends about a second of CPU time on each megabyte of a CRD, even in a dry run. Many at once
 * would all count as slow, and delay every other request.
 */
const LARGE_CRDS_MAX = 2;
const LARGE_CRD_LENGTH = 64 * 1024;
const limitLargeCrds = pLimit(LARGE_CRDS_MAX);

interface Request<Result> {
  /** The objects that passes skip while the request runs in the background. */
  readonly keys: readonly ObjectKey[];
  /** The object that is written or dry-run. */
  readonly body?: JsonObject | undefined;
  readonly send: () => Promise<Result>;
  readonly onLateResult?: (result: Result, durationMs: number) => void;
  readonly waitMs?: number | undefined;
}

/** Moves slow requests to the background, so that they delay only their own objects. */
export class SlowRequests {
  readonly #setup: StackSetup;
  readonly #queue: WorkQueue;
  readonly #watchdog: Watchdog;
  readonly #backgroundRequests = new Map<Promise<void>, readonly ObjectKey[]>();
  readonly #internalErrors: unknown[] = [];
  /** Keeps one stack from filling the queue for large CRDs. */
  #limitOwnCrds: LimitFunction | undefined;
  #isBackgroundEnabled = false;
  #wasBackgroundDisabled = false;

  constructor(setup: StackSetup, queue: WorkQueue, watchdog: Watchdog) {
    this.#setup = setup;
    this.#queue = queue;
    this.#watchdog = watchdog;
  }

  /**
   * Whether slow requests move to the background. True while the reconcile loop runs, because only the loop
   * can use a late result. A one-off pass waits for every request.
   */
  get movesToBackground(): boolean {
    return this.#isBackgroundEnabled;
  }

  /** Whether the stack's loop has run and stopped. */
  get hasLoopStopped(): boolean {
    return this.#wasBackgroundDisabled && !this.#isBackgroundEnabled;
  }

  /** The objects with a request running in the background. */
  get backgroundKeys(): readonly ObjectKey[] {
    return [...this.#backgroundRequests.values()].flat();
  }

  enableBackground(): void {
    this.#isBackgroundEnabled = true;
  }

  /**
   * Stops moving requests to the background, and waits for those that are running. Each has its own
   * time-out.
   */
  async disableBackgroundAndDrain(): Promise<void> {
    this.#isBackgroundEnabled = false;
    this.#wasBackgroundDisabled = true;
    await Promise.all(this.#backgroundRequests.keys());
    this.throwInternalError();
  }

  /** Rethrows the oldest unexpected exception of a background request, if there is one. */
  throwInternalError(): void {
    if (this.#internalErrors.length > 0) throw this.#internalErrors.shift();
  }

  /** Sends a request. @returns `undefined` if it moved to the background. */
  async run<Result>(request: Request<Result>): Promise<Result | undefined> {
    const { body } = request;
    // The bodies of a CRD's dry run and of its write share their `spec`.
    const spec = body && isCrd(idOf(body)) ? objectAt(body, "spec") : undefined;
    if (!spec || !this.#setup.workingSet.call(isLarge, spec)) return this.#run(request);
    this.#limitOwnCrds ??= pLimit(LARGE_CRDS_MAX);
    return this.#limitOwnCrds(async () => limitLargeCrds(async () => this.#run(request)));
  }

  async #run<Result>(request: Request<Result>): Promise<Result | undefined> {
    if (!this.#isBackgroundEnabled) return request.send();
    const { clock } = this.#setup.ports;
    const startedAtMs = clock.now();
    const response = request.send();
    const timer = new Timer(clock);
    try {
      return await new Promise<Result | undefined>((resolve, reject) => {
        response.then(resolve, reject);
        timer.set(request.waitMs ?? SLOW_MS, () => {
          if (this.#backgroundRequests.size >= BACKGROUND_MAX) return;
          this.#moveToBackground(
            request.keys,
            response.then((result) => request.onLateResult?.(result, clock.now() - startedAtMs)),
          );
          resolve(undefined);
        });
      });
    } finally {
      timer.stop();
      this.#watchdog.recordProgress("reconcile");
    }
  }

  #moveToBackground(keys: readonly ObjectKey[], response: Promise<void>): void {
    const { config, ports } = this.#setup;
    const [id] = keys;
    if (id !== undefined) {
      ports.log.info("a request is slow; continuing with the other objects", {
        stack: config.name,
        id,
      });
    }
    const completion = response
      .catch((error: unknown) => {
        // The next pass repeats a request that failed with an API error.
        if (!(error instanceof AgentError)) this.#internalErrors.push(error);
      })
      .finally(() => {
        this.#backgroundRequests.delete(completion);
        this.#queue.requestPass();
      });
    this.#backgroundRequests.set(completion, keys);
  }
}

function isLarge(spec: JsonObject): boolean {
  return JSON.stringify(spec).length > LARGE_CRD_LENGTH;
}
