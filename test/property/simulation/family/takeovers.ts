import { type Random, seededRandom } from "../random.ts";
import type { SimCommit } from "./git-server.ts";
import type { FamilyWorld, SimReplica } from "./world.ts";

const FREEZE = { probability: 0.15, durationMsMin: 5_000, durationMsMax: 40_000 } as const;

/** A crash leaves the Leases to expire. After a kill they are free at once. */
const ANY_WAY = ["crash", "kill", "freeze", "freeze", "stop", "stop"] as const;
type Way = (typeof ANY_WAY)[number];

/** How likely a takeover is at each moment, how long after the moment's start it may come, and how. */
const MOMENTS = {
  "mid-render": { probability: 0.5, delayMsMax: 6_000, ways: ANY_WAY },
  "mid-release": { probability: 0.4, delayMsMax: 60, ways: ANY_WAY },
  "mid-hook": { probability: 0.4, delayMsMax: 200, ways: ANY_WAY },
  "mid-rollback": { probability: 0.4, delayMsMax: 30, ways: ANY_WAY },
} as const;

/** Leaves the agent time to recover, so that the laws about progress still apply. */
const INTERVAL_MS = 30_000;

/** Freezes a leader at random. With two replicas, it also kills, freezes or stops one at the worst moments. */
export class Takeovers<Commit extends SimCommit> {
  readonly #world: FamilyWorld<Commit>;
  readonly #onCall: { readonly isOnDuty: boolean };
  /** Apart from the world's, so that the agent's requests do not change the scenario's steps. */
  readonly #random: Random;
  #lastAtMs = -Infinity;

  constructor(world: FamilyWorld<Commit>, onCall: { readonly isOnDuty: boolean }, seed: number) {
    this.#world = world;
    this.#onCall = onCall;
    this.#random = seededRandom(seed + 2 ** 30);
  }

  /** May freeze the parent's leader while it reacts to a step. */
  afterStep(): void {
    const world = this.#world;
    if (!world.settings.hasFreezes || !this.#random.chance(FREEZE.probability)) return;
    world.clock.after(this.#random.int(400), () => {
      const leader = world.leaderOf("prod");
      if (leader !== undefined && this.#isCalm) this.#freeze(leader, "");
    });
  }

  /** May strike the replica shortly after the moment has begun. */
  aim(moment: keyof typeof MOMENTS, id: string): void {
    const { clock, replicas, settings } = this.#world;
    const { probability, delayMsMax, ways } = MOMENTS[moment];
    if (settings.replicas < 2 || !this.#random.chance(probability)) return;
    clock.after(this.#random.int(delayMsMax), () => {
      const leader = replicas.get(id);
      const isTooSoon = clock.now() < this.#lastAtMs + INTERVAL_MS;
      if (leader === undefined || isTooSoon || !this.#isCalm) return;
      this.#lastAtMs = clock.now();
      this.#strike(leader, this.#random.pick<Way>(ways), `takeover ${moment}: `);
    });
  }

  /** Whether faults are on, and all replicas serve. */
  get #isCalm(): boolean {
    const { serving, settings } = this.#world;
    return this.#onCall.isOnDuty && serving.length === settings.replicas;
  }

  #strike(leader: SimReplica, way: Way, prefix: string): void {
    const world = this.#world;
    if (way === "freeze") return this.#freeze(leader, prefix);
    world.note(`${prefix}${way} ${leader.id}`);
    if (way === "stop") world.stop(leader);
    else world.kill(leader, { expiresLeases: way === "kill" });
  }

  #freeze(leader: SimReplica, prefix: string): void {
    const { durationMsMin, durationMsMax } = FREEZE;
    const forMs = durationMsMin + this.#random.int(durationMsMax - durationMsMin);
    this.#world.note(`${prefix}freeze ${leader.id} for ${forMs} ms`);
    this.#world.freeze(leader, forMs);
  }
}
