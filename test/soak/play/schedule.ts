import { setTimeout as delay } from "node:timers/promises";
import { type Random, seededRandom } from "../../property/simulation/random.ts";
import type { FaultKind } from "../recording.ts";
import { type Changes, SEQUENCES } from "./changes.ts";
import type { ChartRepository } from "./charts.ts";
import type { Cluster } from "./cluster.ts";
import { REPLICA_FAULTS, SERVER_FAULTS } from "./faults.ts";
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
  readonly #startMs: number;
  readonly #replicaRandom: Random;
  readonly #serverRandom: Random;

  constructor(setup: SoakSetup, seed: number, durationMs: number) {
    this.#startMs = Date.now();
    this.#setup = setup;
    this.#durationMs = durationMs;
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

  get remainingMs(): number {
    return this.#startMs + this.#durationMs - Date.now();
  }

  async #playChanges(): Promise<void> {
    const { changes } = this.#setup;
    const { random } = changes;
    for (const sequence of shuffled(SEQUENCES, random)) {
      for (const change of sequence) {
        await changes.play(change);
        count(this.changeCounts, change);
        await delay(1_000 + random.int(5_000));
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
