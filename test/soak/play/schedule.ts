import { setTimeout as delay } from "node:timers/promises";
import { textAt } from "../../../src/core/model/object/json.ts";
import { type Random, seededRandom } from "../../property/simulation/random.ts";
import type { FaultKind } from "../recording.ts";
import { type Changes, SEQUENCES } from "./changes.ts";
import type { ChartRepository } from "./charts.ts";
import { AGENT, type Cluster } from "./cluster.ts";
import { REPLICA_FAULTS, SERVER_FAULTS } from "./faults.ts";
import { PARENT } from "./fleet.ts";
import type { Forge } from "./forge.ts";
import type { Installation } from "./installation.ts";
import type { Recorder } from "./recorder.ts";
import type { Replica } from "./replica.ts";
import type { BadReleases } from "./rollbacks.ts";

export interface SoakSetup {
  readonly charts: ChartRepository;
  readonly cluster: Cluster;
  readonly forge: Forge;
  readonly recorder: Recorder;
  readonly installation: Installation;
  readonly changes: Changes;
  readonly replicas: readonly [Replica, Replica];
}

export interface ScheduleOptions {
  readonly seed: number;
  /** The run's duration from the start of the replicas. The last round may exceed it. */
  readonly durationMs: number;
  /** A round plays its changes this many times, and this many times as fast. */
  readonly pace: number;
}

/** How long a replica may take to get the Lease of one that has stopped. */
const TAKEOVER_LIMIT_MS = 60_000;

/**
 * Runs three sequences concurrently: changes, replica faults and server faults. The seed determines
 * each sequence, but not how they interleave. Every round includes every kind of change and fault,
 * except that kills stop in the last third of the run.
 */
export class Schedule {
  readonly changeCounts = new Map<string, number>();
  readonly faultCounts = new Map<string, number>();
  readonly #setup: SoakSetup;
  readonly #durationMs: number;
  readonly #pace: number;
  readonly #startMs: number;
  readonly #replicaRandom: Random;
  readonly #serverRandom: Random;

  constructor(setup: SoakSetup, { seed, durationMs, pace }: ScheduleOptions) {
    this.#startMs = Date.now();
    this.#setup = setup;
    this.#durationMs = durationMs;
    this.#pace = pace;
    // The changes use `seed` itself. These negative seeds differ from it and from each other.
    this.#replicaRandom = seededRandom(-3 * seed - 2);
    this.#serverRandom = seededRandom(-3 * seed - 3);
  }

  /** @param releases Those that must be rolled back during the round. */
  async playRound(releases: BadReleases | undefined): Promise<void> {
    if (releases !== undefined) {
      await releases.requestRollback();
      count(this.changeCounts, "rollback");
    }
    await Promise.all([
      this.#playChanges(),
      this.#playReplicaFaults(this.#replicaRandom),
      this.#playServerFaults(this.#serverRandom),
      releases && this.#playLateCrash(releases),
    ]);
  }

  /** Leaves `a` as the leader, and `b` as a standby that has never led. */
  async replaceStandby(): Promise<void> {
    const [a, b] = this.#setup.replicas;
    await this.#inject(
      "kill",
      async () => {
        await b.kill();
        await this.#untilLeading(a);
        await b.start();
      },
      b.name,
    );
    await a.rotateToken();
  }

  /** Makes a former leader of `a`. */
  async deposeLeader(): Promise<void> {
    const [a, b] = this.#setup.replicas;
    await this.#inject(
      "pause",
      async () => a.pauseDuring(async () => this.#untilLeading(b)),
      a.name,
    );
  }

  get remainingMs(): number {
    return this.#startMs + this.#durationMs - Date.now();
  }

  async #playChanges(): Promise<void> {
    const { changes } = this.#setup;
    const { random } = changes;
    const sequences = Array.from({ length: this.#pace }, () => shuffled(SEQUENCES, random));
    for (const sequence of sequences.flat()) {
      for (const change of sequence) {
        await changes.play(change);
        count(this.changeCounts, change);
        await delay((1_000 + random.int(5_000)) / this.#pace);
      }
    }
  }

  async #playReplicaFaults(random: Random): Promise<void> {
    const { replicas } = this.#setup;
    for (const [kind, inject] of shuffled(REPLICA_FAULTS, random)) {
      await delay(random.int(5_000));
      // A leak shows only in a long-lived process. Replica `a` is therefore killed only in the
      // first sixth of the run. Replica `b` is killed in the last third only if there has been no
      // kill yet.
      const progress = 1 - this.remainingMs / this.#durationMs;
      const picked = random.pick(replicas);
      const replica = kind === "kill" && progress > 1 / 6 ? replicas[1] : picked;
      if (kind === "kill" && progress > 2 / 3 && this.faultCounts.has(kind)) continue;
      await this.#inject(kind, async () => inject(replica), replica.name);
      // The kubelet would restart a replica that has crashed.
      for (const each of replicas) {
        await (each.pid === undefined ? each.start() : each.rotateToken());
      }
    }
  }

  async #playServerFaults(random: Random): Promise<void> {
    for (const [kind, inject] of shuffled(SERVER_FAULTS, random)) {
      await delay(random.int(10_000));
      await this.#inject(kind, async () => inject(this.#setup));
    }
  }

  async #playLateCrash(releases: BadReleases): Promise<void> {
    await delay(releases.crashDelayMs);
    await this.#inject("late-crash", async () => releases.crash());
  }

  async #untilLeading({ name, pid }: Replica): Promise<void> {
    const lease = {
      apiVersion: "coordination.k8s.io/v1",
      kind: "Lease",
      namespace: AGENT.namespace,
      name: `lockstep-${PARENT.name}`,
    };
    for (const deadlineMs = Date.now() + TAKEOVER_LIMIT_MS; Date.now() < deadlineMs;) {
      const live = await this.#setup.cluster.send(async (admin) => admin.get(lease));
      if (textAt(live, "spec", "holderIdentity")?.includes(`_${pid}_`)) return;
      await delay(1_000);
    }
    throw new Error(`Replica ${name} did not take over.`);
  }

  async #inject(kind: FaultKind, inject: () => Promise<void>, replica?: string): Promise<void> {
    const startMs = Date.now();
    await inject();
    const entry = { kind, ...(replica !== undefined && { replica }), startMs, endMs: Date.now() };
    this.#setup.recorder.append("journal", { type: "fault", ...entry });
    count(this.faultCounts, kind);
  }
}

function shuffled<Item>(items: readonly Item[], random: Random): readonly Item[] {
  const left = [...items];
  return items.flatMap(() => left.splice(random.int(left.length), 1));
}

function count(counts: Map<string, number>, key: string): void {
  counts.set(key, (counts.get(key) ?? 0) + 1);
}
