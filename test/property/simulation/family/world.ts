import { setImmediate } from "node:timers/promises";
import { recordedLeaseNameOf } from "../../../../src/core/config/lease-name.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { generationOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import type { ObjectId, ObjectKey } from "../../../../src/core/model/object/object-id.ts";
import { FakeLeases } from "../../../support/agent/fake-leases.ts";
import { PLAIN_RENDERERS } from "../../../support/agent/plain-renderers.ts";
import { type Random, seededRandom } from "../random.ts";
import { SimClock } from "../sim-clock.ts";
import { type AgentProcess, type FamilySettings, startProcess } from "./agent-process.ts";
import { SimChart } from "./chart.ts";
import {
  completeJob,
  FamilyCluster,
  HOOK_KEY,
  rollOutServer,
  stateKeyOf,
  withData,
  withTimes,
} from "./cluster.ts";
import { SimClone, type SimCommit, type SimGitServer } from "./git-server.ts";
import type { FamilyCommit, Member } from "./history.ts";
import { Lifecycle } from "./lifecycle.ts";
import { HELD_REQUEST, ProcessConnection } from "./process-connection.ts";
import { CHART_PATH, SlowRenders } from "./slow-renders.ts";

/** The longest time that a request takes, and that an operator needs for a rollout. */
const DELAY_MS_MAX = { request: 20, rollout: 6_000 } as const;

/** How long a hook runs. After a short one, a whole rollout fits into the time that a pass waits for a render. */
const HOOK_DURATIONS_MS = [200, 200, 1_000, 3_000] as const;

/** Something that checks laws. */
export interface WorldObserver {
  /** Called before a write of the agent takes effect. `after` is `undefined` for a delete. */
  onAgentWrite?(key: ObjectKey, before?: JsonObject, after?: JsonObject, replica?: string): void;
  /** Called when a write leaves a replica. A patch or delete has no `body`. */
  onWriteSent?(replica: string, id: ObjectId, body?: JsonObject): void;
  onFetched?(): void;
  onSlowRender?(replica: string, path: string): void;
  /** Called when a replica has been killed or has exited. */
  onReplicaEnded?(): void;
  /** Called when the agent sends a write that will take long. */
  onSlowWrite?(key: string): void;
  onObjectsRestored?(member: Member): void;
  onStateRestored?(backupAtMs: number): void;
  /** Called several times in each simulated second. */
  sample?(): void;
}

/** Some writes of a Server take this long, as behind a slow webhook. A pass waits for 3 seconds. */
const SLOW_WRITE = { probability: 0.3, durationsMs: [100, 2_000, 4_000] } as const;

const SAMPLE_MS = 250;

/** How long a pod takes to start after a takeover, and its default `terminationGracePeriodSeconds`. */
const POD_MS = { start: 8_000, grace: 30_000 } as const;

/** A running process of the agent. */
export interface SimReplica extends AgentProcess {
  readonly id: string;
  readonly lifecycle: Lifecycle;
  readonly connection: ProcessConnection;
  readonly workDirectory: Set<string>;
  readonly hasReadGit: () => boolean;
}

/** What a kind of scenario puts into the world. */
interface WorldSetup<Commit extends SimCommit> {
  readonly random: Random;
  readonly git: SimGitServer<Commit>;
  readonly settings: FamilySettings;
  /** The settings of the parent `prod`. */
  readonly stack: JsonObject;
  /** The newest release of the chart, if there is one. */
  readonly findChartRelease?: () => number;
}

/** The Git server, the cluster with its operator, and the agent, on one clock. */
export class FamilyWorld<Commit extends SimCommit = FamilyCommit> {
  /** Draws the steps. They do not depend on how many requests the agent sends. */
  readonly random: Random;
  readonly clock = new SimClock();
  readonly git: SimGitServer<Commit>;
  readonly settings: FamilySettings;
  readonly observers: WorldObserver[] = [];
  readonly violations: string[] = [];
  readonly trace: string[] = [];
  readonly cluster = new FamilyCluster();
  /** By id, oldest first. */
  readonly replicas = new Map<string, SimReplica>();
  /** When each slow write that is on its way was sent, by object key. */
  readonly slowWrites = new Map<string, number>();
  /** When a replica was last killed or frozen, either of which can leave a write announced. */
  killedAtMs = -Infinity;
  readonly #setup: WorldSetup<Commit>;
  readonly #leases = new FakeLeases(this.clock);
  readonly #chart = new SimChart();
  readonly #delays: Random;
  readonly #end = new AbortController();
  readonly #slowRenders: SlowRenders;
  #startCount = 0;

  constructor(seed: number, setup: WorldSetup<Commit>) {
    this.random = setup.random;
    this.git = setup.git;
    this.settings = setup.settings;
    this.#setup = setup;
    this.#delays = seededRandom(-seed - 2);
    this.#slowRenders = new SlowRenders(this.clock, this.#delays);
    this.#startMissing();
  }

  /** The replicas that are neither frozen nor stopping. */
  get serving(): readonly SimReplica[] {
    return [...this.replicas.values()].filter(({ lifecycle }) => lifecycle.isServing);
  }

  get isWindowOpen(): boolean {
    return this.#isWindowOpenAt(this.clock.now());
  }

  /** Whether the slow render began in a closed window, in which the parent renders its children to compare them. */
  get isSlowRenderHeld(): boolean {
    const render = this.#slowRenders.current;
    return render !== undefined && !this.#isWindowOpenAt(render.startMs);
  }

  /** Whether a slow render delays the first passes of a leader. */
  get isStartDelayed(): boolean {
    const render = this.#slowRenders.current;
    const termMs = this.#leases.lastAcquiredAtMs(leaseNameOf("prod")) ?? Infinity;
    return render !== undefined && render.startMs >= termMs && render.startMs < termMs + 1_000;
  }

  /** The file whose slow render is in progress. */
  get slowFile(): string | undefined {
    return this.#slowRenders.current?.path;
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

  /** The serving replica that holds a stack's Lease. */
  leaderOf(stack: string): SimReplica | undefined {
    const holder = this.replicas.get(this.#leases.holderOf(leaseNameOf(stack)) ?? "");
    return holder?.lifecycle.isServing === true ? holder : undefined;
  }

  lastHolderOf(stack: string): string | undefined {
    return this.#leases.lastHolderOf(leaseNameOf(stack));
  }

  /** Pushes a commit, which the agent fetches at once. */
  push(commit: Commit): void {
    this.git.push(commit, this.clock.now());
    this.poll();
  }

  poll(): void {
    for (const replica of this.replicas.values()) replica.lifecycle.run(() => replica.poll());
  }

  /** Kills the oldest replica, whatever it is doing, and starts another. */
  restart({ keepsWorkDirectory }: { readonly keepsWorkDirectory: boolean }): void {
    const [oldest] = this.replicas.values();
    if (oldest === undefined) return;
    // Without a peer, nothing would happen until the Leases expire.
    this.#kill(oldest, this.replicas.size === 1 || this.random.chance(0.5));
    this.#start(keepsWorkDirectory ? oldest.workDirectory : new Set());
  }

  /** Kills a replica. Its successor takes a while to start, so the other replica takes over. */
  kill(replica: SimReplica, { expiresLeases }: { readonly expiresLeases: boolean }): void {
    this.#kill(replica, expiresLeases);
    this.clock.after(POD_MS.start, () => this.#startMissing());
  }

  /** Asks a replica to stop, and kills it after its grace period. */
  stop(replica: SimReplica): void {
    const { id, lifecycle, exited } = replica;
    lifecycle.stop();
    lifecycle.after(POD_MS.grace, () => this.kill(replica, { expiresLeases: false }));
    void exited.finally(() => {
      if (lifecycle.hasEnded) return;
      this.note(`  ${id} exits`);
      this.#remove(replica);
      this.clock.after(POD_MS.start, () => this.#startMissing());
    });
  }

  freeze({ id, lifecycle }: SimReplica, forMs: number): void {
    this.killedAtMs = this.clock.now();
    lifecycle.freeze(forMs);
    lifecycle.after(forMs, () => this.note(`  ${id} goes on`));
  }

  /** Kills all replicas, and starts new ones after `meanwhile`. */
  reinstall(meanwhile: () => void): void {
    for (const id of this.replicas.keys()) this.#leases.expire(id);
    this.#endAll();
    this.killedAtMs = this.clock.now();
    meanwhile();
    this.#startMissing();
  }

  /** Frees the agents. Node.js keeps whatever listens to a combined signal until that aborts. */
  close(): void {
    this.#endAll();
    this.#end.abort();
  }

  /** A write by a user. `undefined` deletes the object. */
  change(key: ObjectKey, after: JsonObject | undefined): void {
    const lastApplied = this.cluster.objects.get(key) ?? after;
    this.#store(key, after && withTimes(after, this.clock.now(), lastApplied));
  }

  /** Sets keys of a state ConfigMap, as a command does. `null` removes one. */
  changeState(stack: string, changes: JsonObject): void {
    const key = stateKeyOf(stack);
    this.change(key, withData(this.cluster.objects.get(key), changes));
  }

  #isWindowOpenAt(atMs: number): boolean {
    return !this.settings.hasWindows || Math.floor(atMs / 60_000) % 2 === 0;
  }

  #store(key: ObjectKey, after: JsonObject | undefined): void {
    this.#runOperator(key, after);
    if (key === HOOK_KEY && after && !this.cluster.objects.has(key)) this.#runHook(after);
    this.cluster.store(key, after);
    for (const { connection } of this.replicas.values()) connection.deliver(key);
  }

  #connect(id: string, lifecycle: Lifecycle): ProcessConnection {
    const connection = new ProcessConnection(this.cluster, lifecycle, {
      onSent: (objectId, body) => {
        // The promises of a killed process still settle here, but its requests go nowhere.
        if (lifecycle.hasEnded) return;
        for (const observer of this.observers) observer.onWriteSent?.(id, objectId, body);
      },
      write: (key, after) => {
        const before = this.cluster.objects.get(key);
        for (const observer of this.observers) observer.onAgentWrite?.(key, before, after, id);
        this.#store(key, after && withTimes(after, this.clock.now()));
      },
    });
    connection.onRequest = async (line) => {
      if (!HELD_REQUEST.test(line)) return this.#travel(lifecycle);
      // This one arrives even if the process freezes meanwhile.
      const delayMs = this.#drawWriteDelayMs(line) + this.#delays.int(DELAY_MS_MAX.request);
      return new Promise<void>((resolve) => {
        this.clock.after(delayMs, () => {
          if (!lifecycle.hasEnded) resolve();
        });
      });
    };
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

  #endAll(): void {
    for (const { lifecycle } of this.replicas.values()) lifecycle.end();
    this.replicas.clear();
  }

  #kill(replica: SimReplica, expiresLeases: boolean): void {
    this.killedAtMs = this.clock.now();
    if (expiresLeases) this.#leases.expire(replica.id);
    this.#remove(replica);
  }

  #remove({ id, lifecycle }: SimReplica): void {
    lifecycle.end();
    this.replicas.delete(id);
    for (const observer of this.observers) observer.onReplicaEnded?.();
  }

  #startMissing(): void {
    while (this.replicas.size < this.settings.replicas) this.#start(new Set());
  }

  #start(workDirectory: Set<string>): void {
    this.#startCount += 1;
    const id = `p${this.#startCount}`;
    const now = (): number => this.clock.now();
    const lifecycle = new Lifecycle(this.clock);
    const connection = this.#connect(id, lifecycle);
    const chart = this.#chart.openRenderer(async (release) => {
      // A render of an earlier release is usually for a comparison, and is never applied.
      const isNewest = release === String(this.#setup.findChartRelease?.());
      if (isNewest) await this.#delayRender(id, lifecycle, CHART_PATH);
    });
    let hasReadGit = false;
    const agent = startProcess({
      stack: this.#setup.stack,
      cluster: connection,
      lease: this.#leases.portOf(id),
      renderers: [...PLAIN_RENDERERS, chart],
      source: new SimClone(this.git, {
        workDirectory,
        travel: async () => this.#travel(lifecycle),
        readFile: async (path) => this.#delayRender(id, lifecycle, path),
        now,
        onFetched: () => {
          hasReadGit = true;
          for (const observer of this.observers) observer.onFetched?.();
        },
      }),
      clock: {
        now,
        random: () => 0.5,
        after: (delayMs, callback) => lifecycle.after(delayMs, callback),
      },
      signal: AbortSignal.any([this.#end.signal, lifecycle.signal]),
      onCrash: (error) => this.report("Crash", String(error instanceof Error && error.stack)),
    });
    const facts = { id, connection, workDirectory, hasReadGit: () => hasReadGit };
    this.replicas.set(id, { ...agent, ...facts, lifecycle });
  }

  /** Delays a request, which interleaves the stacks. That of a killed process never arrives. */
  async #travel(lifecycle: Lifecycle): Promise<void> {
    await new Promise<void>((resolve) => {
      lifecycle.after(this.#delays.int(DELAY_MS_MAX.request), resolve);
    });
  }

  async #delayRender(id: string, lifecycle: Lifecycle, path: string): Promise<void> {
    const delay = this.#slowRenders.draw(lifecycle, path);
    if (delay === undefined) return;
    this.note(`  the render of ${path} is slow on ${id}`);
    for (const observer of this.observers) observer.onSlowRender?.(id, path);
    await delay;
  }

  /** Completes a new Job after a while. */
  #runHook(job: JsonObject): void {
    this.clock.after(this.#delays.pick<number>(HOOK_DURATIONS_MS), () => {
      const live = this.cluster.objects.get(HOOK_KEY);
      if (live === undefined || uidOf(live) !== uidOf(job)) return;
      this.note(`  ${HOOK_KEY} completes`);
      this.#store(HOOK_KEY, completeJob(live));
    });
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

function leaseNameOf(stack: string): string {
  return recordedLeaseNameOf(stack, stack === "prod" ? undefined : "prod");
}

function isSameSpec(a: JsonObject | undefined, b: JsonObject): boolean {
  return a !== undefined && uidOf(a) === uidOf(b) && generationOf(a) === generationOf(b);
}
