import pLimit from "p-limit";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { AgentError, tolerate } from "../../core/model/base/errors.ts";
import type { StackDetail } from "../../core/report/page-document.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { pause, Timer, untilAborted } from "../runtime/timers.ts";
import { type HeldDiffs, readHeldDiffs } from "./held-diffs.ts";

/** How long a stack stays open after the last request for it. An open page repeats its request more often. */
const IDLE_MS = 60_000;

/** The shortest time between two reads of a stack's objects. */
const OBSERVE_MS = 1_000;

const CONCURRENT_LOADS_MAX = 4;

interface Deps {
  readonly clock: ClockPort;
  /** Opens a stack without a term. @throws {AgentError} */
  readonly open: (config: StackConfig) => Promise<Reconciler>;
  /** Called when a stack has more to show, or has been closed. */
  readonly onChange: (name: string) => void;
  readonly onInternalError: (config: StackConfig, error: unknown) => void;
}

interface Visit {
  readonly onInternalError: (error: unknown) => void;
  /** Changes when the leader has stored another revision. */
  readonly version: string;
  readonly idleTimer: Timer;
  readonly end: AbortController;
  readonly loading: Promise<void>;
  readonly details: Map<StackDetail, Promise<void>>;
  stack?: Reconciler;
  diffs?: HeldDiffs | undefined;
}

/**
 * The stacks that a standby has opened for its visitors. Each has the revision that the leader stored, and
 * runs no pass, so it has no verdict.
 */
export class VisitedStacks {
  readonly #deps: Deps;
  readonly #visits = new Map<string, Visit>();
  readonly #loads = pLimit(CONCURRENT_LOADS_MAX);

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  get(name: string): Reconciler | undefined {
    return this.#visits.get(name)?.stack;
  }

  diffsOf(name: string): HeldDiffs | undefined {
    return this.#visits.get(name)?.diffs;
  }

  /** Opens a stack, or keeps it open. If it cannot be read, it only lacks the detail. */
  async load(config: StackConfig, version: string, detail: StackDetail): Promise<void> {
    const { name } = config;
    if (this.#visits.get(name)?.version !== version) this.#begin(config, version);
    const visit = this.#visits.get(name);
    if (visit === undefined) return;
    visit.idleTimer.set(IDLE_MS, () => this.close(name));
    const loading = visit.details.get(detail) ?? this.#addDetail(visit, detail);
    visit.details.set(detail, loading);
    await loading;
  }

  close(name: string): void {
    const visit = this.#visits.get(name);
    if (visit === undefined) return;
    this.#visits.delete(name);
    visit.idleTimer.stop();
    visit.end.abort();
    this.#deps.onChange(name);
    Promise.allSettled([visit.loading, ...visit.details.values()])
      .then(async () => visit.stack?.close())
      .catch(visit.onInternalError);
  }

  #begin(config: StackConfig, version: string): void {
    const { clock, onChange, open } = this.#deps;
    this.close(config.name);
    async function load(): Promise<void> {
      if (visit.end.signal.aborted) return;
      visit.stack = await open(config);
      // No tip has been fetched, so this is the revision that the cluster records.
      await visit.stack.state.read();
      await visit.stack.source.activate();
      onChange(config.name);
    }
    const visit: Visit = {
      version,
      idleTimer: new Timer(clock),
      end: new AbortController(),
      loading: this.#loads(load).catch(tolerate(AgentError)),
      details: new Map(),
      onInternalError: (error) => this.#deps.onInternalError(config, error),
    };
    this.#visits.set(config.name, visit);
  }

  async #addDetail(visit: Visit, detail: StackDetail): Promise<void> {
    await visit.loading;
    const { stack, end } = visit;
    if (stack === undefined || end.signal.aborted || detail === "revision") return;
    if (detail === "commits") {
      if (stack.setup.config.parent?.sharesCommit !== true) await stack.source.fetch();
      return;
    }
    await this.#observe(stack, visit);
    this.#follow(stack, visit).catch(visit.onInternalError);
  }

  async #follow(stack: Reconciler, visit: Visit): Promise<void> {
    const { signal } = visit.end;
    while (!signal.aborted) {
      await untilAborted(stack.queue.wait(), signal);
      await pause(this.#deps.clock, OBSERVE_MS, signal);
      if (!signal.aborted) await this.#observe(stack, visit);
    }
    // An observation that was under way may have started watches after the stack was closed.
    stack.cache.close();
  }

  async #observe(stack: Reconciler, visit: Visit): Promise<void> {
    const { cache, otherStacks, setup, source } = stack;
    const { desired, unknownKinds } = source.active ?? {};
    if (desired === undefined || unknownKinds === undefined) return;
    const options = { unknownKinds, watchByName: [], mayWrite: false };
    await cache.observe(desired, options).catch(tolerate(AgentError));
    await otherStacks.collectSecrets();
    visit.diffs = await readHeldDiffs(stack, visit.diffs).catch(tolerate(AgentError));
    this.#deps.onChange(setup.config.name);
  }
}
