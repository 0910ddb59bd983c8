import { setImmediate } from "node:timers/promises";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { generationOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import type { ObjectKey } from "../../../../src/core/model/object/object-id.ts";
import type { Renderer } from "../../../../src/ports/renderer.ts";
import { PLAIN_RENDERERS } from "../../../support/agent/plain-renderers.ts";
import { type Random, seededRandom } from "../random.ts";
import { SimClock } from "../sim-clock.ts";
import {
  type AgentProcess,
  type FamilySettings,
  familyStackOf,
  startProcess,
} from "./agent-process.ts";
import { openChartRenderer } from "./chart.ts";
import { FamilyCluster, rollOutServer, withTimes } from "./cluster.ts";
import { ClusterConnection } from "./connection.ts";
import { SimClone, SimGitServer } from "./git-server.ts";
import { drawFirstCommit, type Member } from "./history.ts";
import { SimLeases } from "./leases.ts";

/** The longest time that a request takes, and that an operator needs for a rollout. */
const DELAY_MS_MAX = { request: 20, rollout: 6_000 } as const;

/** Something that checks laws. */
export interface WorldObserver {
  /** Called before a write of the agent takes effect. `after` is `undefined` for a delete. */
  onAgentWrite?(key: ObjectKey, before?: JsonObject, after?: JsonObject, replica?: string): void;
  onFetched?(): void;
  /** Called when the agent sends a write that will take long. */
  onSlowWrite?(key: string): void;
  onObjectsRestored?(member: Member): void;
  onStateRestored?(backupAtMs: number): void;
  /** Called several times in each simulated second. */
  sample?(): void;
}

/** A few renders take this long, which is more than a pass waits. They are this far apart. */
const SLOW_RENDER = { probability: 0.03, durationMs: 7_000, intervalMs: 30_000 } as const;

/** Some writes of a Server take this long, as behind a slow webhook. A pass waits for 3 seconds. */
const SLOW_WRITE = { probability: 0.3, durationsMs: [100, 2_000, 4_000] } as const;

const SAMPLE_MS = 250;

/** A running process of the agent. */
export interface SimReplica extends AgentProcess {
  readonly id: string;
  readonly startMs: number;
  readonly connection: ClusterConnection;
  readonly workDirectory: Set<string>;
  readonly hasReadGit: () => boolean;
}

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
  readonly cluster = new FamilyCluster();
  /** By id, oldest first. */
  readonly replicas = new Map<string, SimReplica>();
  /** When each slow write that is on its way was sent, by object key. */
  readonly slowWrites = new Map<string, number>();
  /** When a replica was last killed. */
  killedAtMs = -Infinity;
  readonly #leases = new SimLeases(this.clock);
  readonly #renderers: readonly Renderer[];
  readonly #delays: Random;
  readonly #end = new AbortController();
  #slowRender = { path: "", startMs: this.clock.now() + 1_000 - SLOW_RENDER.intervalMs };
  #startCount = 0;

  constructor(seed: number) {
    this.random = seededRandom(seed);
    this.#delays = seededRandom(-seed - 2);
    const first = drawFirstCommit(this.random);
    // The divisors have no common factor, so all combinations occur.
    this.settings = {
      hasWindows: this.random.chance(0.5),
      revisions: seed % 2 === 0 ? 1 : 3,
      replicas: seed % 3 === 1 ? 2 : 1,
      hasChart: seed % 5 < 2,
      hasRemovals: seed % 7 > 3,
      hasRestores: seed % 11 > 4,
      hasSlowWrites: seed % 13 < 6,
    };
    this.git = new SimGitServer(first, this.settings.hasChart);
    this.#renderers = [...PLAIN_RENDERERS, openChartRenderer()];
    this.#startMissing();
  }

  get isWindowOpen(): boolean {
    return !this.settings.hasWindows || Math.floor(this.clock.now() / 60_000) % 2 === 0;
  }

  /** Whether a slow render delays the first passes of a process. */
  get isStartDelayed(): boolean {
    return [...this.replicas.values()].some(({ startMs }) => {
      const delayMs = this.#slowRender.startMs - startMs;
      return this.slowFile !== undefined && delayMs >= 0 && delayMs < 1_000;
    });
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

  /** The running replica that holds a stack's Lease. */
  leaderOf(stack: string): SimReplica | undefined {
    return this.replicas.get(this.#leases.holderOf(stack) ?? "");
  }

  poll(): void {
    for (const replica of this.replicas.values()) replica.poll();
  }

  /** Kills the oldest replica, whatever it is doing, and starts another. */
  restart({ keepsWorkDirectory }: { readonly keepsWorkDirectory: boolean }): void {
    const [oldest] = this.replicas.values();
    if (oldest === undefined) return;
    this.replicas.delete(oldest.id);
    this.killedAtMs = this.clock.now();
    // Without a peer, nothing would happen until the Leases expire.
    if (this.replicas.size === 0 || this.random.chance(0.5)) this.#leases.expire(oldest.id);
    this.#start(keepsWorkDirectory ? oldest.workDirectory : new Set());
  }

  /** Kills all replicas, and starts new ones after `meanwhile`. */
  reinstall(meanwhile: () => void): void {
    for (const id of this.replicas.keys()) this.#leases.expire(id);
    this.replicas.clear();
    this.killedAtMs = this.clock.now();
    meanwhile();
    this.#startMissing();
  }

  /** Frees the agents. Node.js keeps whatever listens to a combined signal until that aborts. */
  close(): void {
    this.replicas.clear();
    this.#end.abort();
  }

  /** A write by a user. `undefined` deletes the object. */
  change(key: ObjectKey, after: JsonObject | undefined): void {
    const lastApplied = this.cluster.objects.get(key) ?? after;
    this.#store(key, after && withTimes(after, this.clock.now(), lastApplied));
  }

  #store(key: ObjectKey, after: JsonObject | undefined): void {
    this.#runOperator(key, after);
    this.cluster.store(key, after);
    for (const { connection } of this.replicas.values()) connection.deliver(key);
  }

  #connect(id: string): ClusterConnection {
    const connection = new ClusterConnection(this.cluster, (key, after) => {
      const before = this.cluster.objects.get(key);
      for (const observer of this.observers) observer.onAgentWrite?.(key, before, after, id);
      this.#store(key, after && withTimes(after, this.clock.now()));
    });
    connection.onRequest = async (line) => this.#travel(id, this.#drawWriteDelayMs(line));
    return connection;
  }

  #drawWriteDelayMs(request: string): number {
    if (!this.settings.hasSlowWrites || !request.startsWith("apply Server")) return 0;
    if (this.slowWrites.size > 0 || !this.#delays.chance(SLOW_WRITE.probability)) return 0;
    const key = request.slice("apply ".length);
    const delayMs = this.#delays.pick<number>(SLOW_WRITE.durationsMs);
    this.note(`  a write of ${key} takes ${delayMs} ms`);
    this.slowWrites.set(key, this.clock.now());
    this.clock.after(delayMs + DELAY_MS_MAX.request, () => void this.slowWrites.delete(key));
    for (const observer of this.observers) observer.onSlowWrite?.(key);
    return delayMs;
  }

  #startMissing(): void {
    while (this.replicas.size < this.settings.replicas) this.#start(new Set());
  }

  #start(workDirectory: Set<string>): void {
    this.#startCount += 1;
    const id = `p${this.#startCount}`;
    const now = (): number => this.clock.now();
    const connection = this.#connect(id);
    let hasReadGit = false;
    const agent = startProcess({
      stack: familyStackOf(this.settings),
      cluster: connection,
      lease: this.#leases.portOf(id),
      renderers: this.#renderers,
      source: new SimClone(this.git, {
        workDirectory,
        travel: async () => this.#travel(id),
        readFile: async (path) => this.#readFile(id, path),
        now,
        onFetched: () => {
          hasReadGit = true;
          for (const observer of this.observers) observer.onFetched?.();
        },
      }),
      clock: {
        now,
        random: () => 0.5,
        after: (delayMs, callback) => this.#setTimer(id, delayMs, callback),
      },
      signal: this.#end.signal,
      onCrash: (error) => this.report("Crash", String(error instanceof Error && error.stack)),
    });
    const facts = { id, startMs: now(), connection, workDirectory, hasReadGit: () => hasReadGit };
    this.replicas.set(id, { ...agent, ...facts });
  }

  #setTimer(id: string, delayMs: number, callback: () => void): () => void {
    return this.clock.after(delayMs, () => {
      if (this.replicas.has(id)) callback();
    });
  }

  /** Delays a request, which interleaves the stacks. That of a killed process never arrives. */
  async #travel(id: string, extraMs = 0): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#setTimer(id, extraMs + this.#delays.int(DELAY_MS_MAX.request), resolve);
    });
  }

  async #readFile(id: string, path: string): Promise<void> {
    const startMs = this.clock.now();
    const isTooSoon = startMs < this.#slowRender.startMs + SLOW_RENDER.intervalMs;
    if (isTooSoon || !this.#delays.chance(SLOW_RENDER.probability)) return;
    this.#slowRender = { path, startMs };
    this.note(`  the render of ${path} is slow on ${id}`);
    await this.#travel(id, SLOW_RENDER.durationMs);
  }

  /** Starts the rollout of a Server whose spec is about to change. */
  #runOperator(key: ObjectKey, after: JsonObject | undefined): void {
    const before = this.cluster.objects.get(key);
    if (after?.["kind"] !== "Server" || isSameSpec(before, after)) return;
    this.clock.after(this.#delays.int(DELAY_MS_MAX.rollout), () => {
      const live = this.cluster.objects.get(key);
      if (live === undefined || !isSameSpec(live, after)) return;
      this.note(`  the operator finishes ${key}`);
      this.#store(key, rollOutServer(live));
    });
  }
}

function isSameSpec(a: JsonObject | undefined, b: JsonObject): boolean {
  return a !== undefined && uidOf(a) === uidOf(b) && generationOf(a) === generationOf(b);
}
