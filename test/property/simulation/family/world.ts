import { setImmediate } from "node:timers/promises";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { generationOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import type { ObjectKey } from "../../../../src/core/model/object/object-id.ts";
import { type Random, seededRandom } from "../random.ts";
import { SimClock } from "../sim-clock.ts";
import { type AgentProcess, type FamilySettings, startProcess } from "./agent-process.ts";
import { FamilyCluster, rollOutServer } from "./cluster.ts";
import { SimClone, SimGitServer } from "./git-server.ts";
import { drawFirstCommit } from "./history.ts";

/** The longest time that a request takes, and that an operator needs for a rollout. */
const DELAY_MS_MAX = { request: 20, rollout: 6_000 } as const;

/** Something that checks laws. */
export interface WorldObserver {
  /** Called before a write of the agent takes effect. `after` is `undefined` for a delete. */
  onAgentWrite?(key: ObjectKey, before?: JsonObject, after?: JsonObject): void;
  onFetched?(): void;
  /** Called several times in each simulated second. */
  sample?(): void;
}

/** A few renders take this long, which is more than a pass waits. They are this far apart. */
const SLOW_RENDER = { probability: 0.03, durationMs: 7_000, intervalMs: 30_000 } as const;

const SAMPLE_MS = 250;

/** The Git server, the cluster with its operator, and the agent, on one clock. */
export class FamilyWorld {
  /** Draws the steps. They do not depend on how many requests the agent sends. */
  readonly random: Random;
  readonly clock = new SimClock();
  readonly git: SimGitServer;
  readonly settings: FamilySettings;
  readonly observers: WorldObserver[] = [];
  readonly violations: string[] = [];
  readonly trace: string[] = [];
  cluster: FamilyCluster;
  agent: AgentProcess;
  readonly #delays: Random;
  readonly #workDirectory = new Set<string>();
  readonly #end = new AbortController();
  #slowRender = { path: "", startMs: this.clock.now() + 1_000 - SLOW_RENDER.intervalMs };
  #process = { isKilled: false, startMs: this.clock.now() };

  constructor(seed: number) {
    this.random = seededRandom(seed);
    this.#delays = seededRandom(-seed - 2);
    this.git = new SimGitServer(drawFirstCommit(this.random));
    this.settings = { hasWindows: this.random.chance(0.5), revisions: seed % 2 === 0 ? 1 : 3 };
    this.cluster = this.#connect(new Map());
    this.agent = this.#start();
  }

  get isWindowOpen(): boolean {
    return !this.settings.hasWindows || Math.floor(this.clock.now() / 60_000) % 2 === 0;
  }

  /** Whether the running process has not reached Git yet. */
  get isStartedWithoutGit(): boolean {
    return (this.git.failingSinceMs ?? Infinity) <= this.#process.startMs + DELAY_MS_MAX.request;
  }

  /** Whether a slow render delays the first passes of the running process. */
  get isStartDelayed(): boolean {
    const delayMs = this.#slowRender.startMs - this.#process.startMs;
    return this.slowFile !== undefined && delayMs >= 0 && delayMs < 1_000;
  }

  /** The file whose slow render is in progress. */
  get slowFile(): string | undefined {
    const { path, startMs } = this.#slowRender;
    return this.clock.now() < startMs + SLOW_RENDER.durationMs ? path : undefined;
  }

  note(text: string): void {
    this.trace.push(`${new Date(this.clock.now()).toISOString().slice(14, 22)} ${text}`);
  }

  /** Records that a law is broken. Repetitions are left out. */
  report(law: string, text: string): void {
    const violation = `${law}: ${text}`;
    if (this.violations.includes(violation)) return;
    this.violations.push(violation);
    this.note(`VIOLATION ${violation}`);
  }

  /** Lets time pass, until `isDone` if that comes first. */
  async wait(forMs: number, isDone = () => false): Promise<void> {
    const endMs = this.clock.now() + forMs;
    await setImmediate();
    while (this.clock.now() < endMs && !isDone()) {
      for (const observer of this.observers) observer.sample?.();
      const sampleAtMs = Math.min(endMs, this.clock.now() + SAMPLE_MS);
      while (this.clock.fireNextTimer(sampleAtMs)) await setImmediate();
    }
  }

  /** Kills the agent, whatever it is doing, and starts another. */
  restart({ keepsWorkDirectory }: { readonly keepsWorkDirectory: boolean }): void {
    this.#process.isKilled = true;
    this.#process = { isKilled: false, startMs: this.clock.now() };
    if (!keepsWorkDirectory) this.#workDirectory.clear();
    this.cluster = this.#connect(this.cluster.objects);
    this.agent = this.#start();
  }

  /** Frees the agents. Node.js keeps whatever listens to a combined signal until that aborts. */
  close(): void {
    this.#process.isKilled = true;
    this.#end.abort();
  }

  /** A write by a user. `undefined` deletes the object. */
  change(key: ObjectKey, after: JsonObject | undefined): void {
    this.#runOperator(key, after);
    this.cluster.change(key, after);
  }

  #connect(objects: ReadonlyMap<ObjectKey, JsonObject>): FamilyCluster {
    const cluster = new FamilyCluster(objects, (key, before, after) => {
      for (const observer of this.observers) observer.onAgentWrite?.(key, before, after);
      this.#runOperator(key, after);
    });
    cluster.onRequest = this.#networkOfProcess();
    return cluster;
  }

  #start(): AgentProcess {
    const process = this.#process;
    const now = (): number => this.clock.now();
    return startProcess({
      settings: this.settings,
      cluster: this.cluster,
      source: new SimClone(this.git, {
        workDirectory: this.#workDirectory,
        travel: this.#networkOfProcess(),
        readFile: async (path) => this.#readFile(path),
        now,
        onFetched: () => {
          for (const observer of this.observers) observer.onFetched?.();
        },
      }),
      clock: {
        now,
        random: () => 0.5,
        after: (delayMs, callback) =>
          this.clock.after(delayMs, () => {
            if (!process.isKilled) callback();
          }),
      },
      signal: this.#end.signal,
      onCrash: (error) => this.report("Crash", String(error instanceof Error && error.stack)),
    });
  }

  /** Delays each request, which interleaves the stacks. That of a killed process never arrives. */
  #networkOfProcess(extraMs = 0): () => Promise<void> {
    const process = this.#process;
    return async () =>
      new Promise((resolve) => {
        this.clock.after(extraMs + this.#delays.int(DELAY_MS_MAX.request), () => {
          if (!process.isKilled) resolve();
        });
      });
  }

  async #readFile(path: string): Promise<void> {
    const startMs = this.clock.now();
    const isTooSoon = startMs < this.#slowRender.startMs + SLOW_RENDER.intervalMs;
    if (isTooSoon || !this.#delays.chance(SLOW_RENDER.probability)) return;
    this.#slowRender = { path, startMs };
    this.note(`  the render of ${path} is slow`);
    await this.#networkOfProcess(SLOW_RENDER.durationMs)();
  }

  /** Starts the rollout of a Server whose spec is about to change. */
  #runOperator(key: ObjectKey, after: JsonObject | undefined): void {
    const before = this.cluster.objects.get(key);
    if (after?.["kind"] !== "Server" || isSameSpec(before, after)) return;
    this.clock.after(this.#delays.int(DELAY_MS_MAX.rollout), () => {
      const live = this.cluster.objects.get(key);
      if (live === undefined || !isSameSpec(live, after)) return;
      this.note(`  the operator finishes ${key}`);
      this.cluster.change(key, rollOutServer(live));
    });
  }
}

function isSameSpec(a: JsonObject | undefined, b: JsonObject): boolean {
  return a !== undefined && uidOf(a) === uidOf(b) && generationOf(a) === generationOf(b);
}
