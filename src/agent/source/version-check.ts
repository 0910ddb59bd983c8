import { splitDigest } from "../../core/manifests/render/published-chart.ts";
import { compareLooseVersions, parseLooseVersion } from "../../core/model/versions/version.ts";
import { type Backoff, nextAttemptAtMs } from "../runtime/backoff.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { SlowRequests } from "../runtime/slow-requests.ts";
import { Timer } from "../runtime/timers.ts";
import type { WorkQueue } from "../runtime/work-queue.ts";

/**
 * How long a running agent's first pass waits for the repository. Without the wait, a commit could roll
 * out with the old version, followed at once by a second upgrade.
 */
const FIRST_CHECK_WAIT_MS = 2_000;

const BACKOFF: Backoff = { firstMs: 5_000, maxMs: 300_000 };

export interface CheckDeps {
  readonly queue: Pick<WorkQueue, "requestPass">;
  readonly requests: Pick<SlowRequests, "movesToBackground">;
}

interface Subject {
  /** Names the range in the log. */
  readonly label: string;
  readonly resolve: () => Promise<string>;
  readonly describeDowngrade: (applied: string, newest: string) => Error;
}

interface FailedCheck {
  readonly error: unknown;
  readonly count: number;
  readonly retryAtMs: number;
}

/** Resolves one floating version in the background, so that a repository that hangs delays no pass. */
export class VersionCheck {
  readonly #setup: Pick<StackSetup, "background" | "config" | "ports">;
  readonly #deps: CheckDeps;
  readonly #subject: Subject;
  /** The result of the last successful check. */
  #newestMatch: string | undefined;
  #failure: FailedCheck | undefined;
  #runningCheck: Promise<void> | undefined;
  #startedAtMs = -Infinity;
  #hasAwaitedFirstCheck = false;

  constructor(
    setup: Pick<StackSetup, "background" | "config" | "ports">,
    deps: CheckDeps,
    subject: Subject,
  ) {
    this.#setup = setup;
    this.#deps = deps;
    this.#subject = subject;
  }

  get hasResult(): boolean {
    return this.#newestMatch !== undefined || this.#failure !== undefined;
  }

  get retryAtMs(): number | undefined {
    return this.#runningCheck === undefined ? this.#failure?.retryAtMs : undefined;
  }

  /** Looks for the newest match, and requests a pass if the result is new. */
  start(): void {
    this.#runningCheck ??= this.#check().finally(() => {
      this.#runningCheck = undefined;
    });
    this.#setup.background.watch(this.#runningCheck);
  }

  /** Resolves when a check has ended that began at `sinceMs` or later. */
  async runSince(sinceMs: number): Promise<void> {
    await this.#runningCheck;
    if (this.#startedAtMs < sinceMs) this.start();
    await this.#runningCheck;
  }

  /**
   * Starts the first check, or a retry. Only the first check is awaited. A running agent waits for
   * it briefly, and a one-off pass waits until it ends.
   */
  async runIfDue(): Promise<void> {
    const { clock } = this.#setup.ports;
    if (!this.hasResult || clock.now() >= (this.retryAtMs ?? Infinity)) this.start();
    if (this.#hasAwaitedFirstCheck) return;
    this.#hasAwaitedFirstCheck = true;
    const timer = new Timer(clock);
    await new Promise<void>((resolve, reject) => {
      Promise.resolve(this.#runningCheck).then(resolve, reject);
      if (this.#deps.requests.movesToBackground) timer.set(FIRST_CHECK_WAIT_MS, resolve);
    });
    timer.stop();
  }

  /** The newest match, but never one lower than the applied version. */
  choose(applied: string | undefined): { version: string | undefined; error: unknown } {
    const [newest, error] = [this.#newestMatch, this.#failure?.error];
    if (newest === undefined || applied === undefined || !isLowerVersion(newest, applied)) {
      return { version: newest ?? applied, error };
    }
    return { version: applied, error: error ?? this.#subject.describeDowngrade(applied, newest) };
  }

  async #check(): Promise<void> {
    const { config, ports } = this.#setup;
    this.#startedAtMs = ports.clock.now();
    try {
      const version = await this.#subject.resolve();
      if (version === this.#newestMatch && this.#failure === undefined) return;
      ports.log.info(`the newest match of ${this.#subject.label} is ${version}`, {
        stack: config.name,
      });
      this.#newestMatch = version;
      this.#failure = undefined;
    } catch (error) {
      const count = (this.#failure?.count ?? 0) + 1;
      const retryAtMs = nextAttemptAtMs(BACKOFF, { atMs: ports.clock.now(), count });
      this.#failure = { error, count, retryAtMs };
    }
    this.#deps.queue.requestPass();
  }
}

/** Whether one chart version is lower than another. Digests and commits have no order. */
export function isLowerVersion(version: string, other: string): boolean {
  const [a, b] = [version, other].map((each) => parseLooseVersion(splitDigest(each).tag));
  return a !== undefined && b !== undefined && compareLooseVersions(a, b) < 0;
}
