import { series } from "../../../support/agent/fake-external.ts";
import type { Random } from "../random.ts";
import type { SimDeployment } from "./deployment.ts";
import type { Behavior } from "./pod.ts";
import { isWorkload } from "./repository.ts";
import { CHECK_EVERY_MS, PROMOTE_AFTER_MS, type ReleaseWorld, STABLE_FOR_MS } from "./world.ts";

export const EVENTS = [
  "evict",
  "scale",
  "crash",
  "outage",
  "commit",
  "bump",
  "stop",
  "kill",
] as const;

const LEASE_MS = 15_000;
/** How long a container must stay up after two restarts. */
const RECOVERY_MS = 60_000;
/** The longest that one crash may pause the healthy time. */
const CRASH_PAUSE_MS = 600_000;

/** How long a good pod takes from its first start until it counts as ready and has replaced another. */
export function startTimeMs({ failedStarts = 0 }: Behavior): number {
  const recoveryMs = failedStarts >= 2 ? RECOVERY_MS : 0;
  return 4_000 + (failedStarts > 2 ? 33_000 : failedStarts * 6_000) + recoveryMs;
}

/** What happens in any cluster, and says nothing about a release. */
export class RoutineEvents {
  readonly #world: ReleaseWorld;
  readonly #random: Random;
  /** The events that happen only once in a release. */
  readonly #spent = new Set<string>();

  constructor(world: ReleaseWorld, random: Random) {
    this.#world = world;
    this.#random = random;
  }

  beginRelease(): void {
    this.#spent.clear();
  }

  /** @returns by how much the event may delay a promotion. */
  async play(event: (typeof EVENTS)[number]): Promise<number> {
    const world = this.#world;
    const name = this.#random.pick(["db", ...world.settings.parts.filter(isWorkload)]);
    const deployment = world.deployments[name];
    const lengthMs = this.#random.pick([1_500, 10_000, 30_000]);
    world.note(`${event} (${name}, ${lengthMs} ms)`);
    switch (event) {
      case "evict":
      case "scale":
        // A workload that is never ready, for whatever reasons, does miss its deadline.
        if (!deployment.isUp && !this.#takeOnce("unready")) return 0;
        deployment[event](lengthMs);
        return lengthMs + startTimeMs(world.behaviorOf(name, deployment.version));
      case "crash":
        return this.#crash(deployment);
      case "outage":
        return await this.#losePrometheus(lengthMs);
      case "commit":
        return this.#commit();
      case "bump":
        return this.#bump();
      case "stop":
      case "kill":
        return await this.#restart(event, lengthMs);
    }
  }

  #crash({ name, pods }: SimDeployment): number {
    const pod = pods.find(({ isTerminating, kubelet }) => kubelet.isReady && !isTerminating);
    if (pod?.kubelet.exits !== 0 || !this.#takeOnce(name)) return 0;
    pod.kubelet.crash();
    return STABLE_FOR_MS + CRASH_PAUSE_MS;
  }

  async #losePrometheus(shortMs: number): Promise<number> {
    const world = this.#world;
    const lengthMs = this.#drawLengthMs(shortMs + CHECK_EVERY_MS);
    const unreachable = { error: "not-connected" } as const;
    world.outage = this.#random.pick([series(), series("NaN"), unreachable]);
    await world.wait(lengthMs);
    world.outage = undefined;
    return lengthMs + CHECK_EVERY_MS;
  }

  #commit(): number {
    const { git } = this.#world;
    const drawn = this.#random.pick(["readme", "shopNote", "frontNote"] as const);
    const note = this.#takeOnce(drawn) ? drawn : "readme";
    this.#world.note(`  of ${note}`);
    git.commit({ [note]: git.commits.length });
    return note === "readme" ? 0 : PROMOTE_AFTER_MS;
  }

  #bump(): number {
    const { git, settings } = this.#world;
    if (!settings.extras?.hasOven || !this.#takeOnce("bump")) return 0;
    git.commit({ oven: git.tip.oven + 1 });
    return startTimeMs({}) + STABLE_FOR_MS + PROMOTE_AFTER_MS;
  }

  async #restart(how: "stop" | "kill", shortMs: number): Promise<number> {
    const world = this.#world;
    const lengthMs = this.#drawLengthMs(shortMs);
    await world.stopAgent(how);
    await world.wait(lengthMs);
    world.startAgents();
    // After a long time, a checked stack loses the time since it last noted that its checks ran.
    return lengthMs + LEASE_MS + (lengthMs > shortMs ? 60_000 + CHECK_EVERY_MS : 0);
  }

  /** One outage in a release may be longer than every deadline. */
  #drawLengthMs(shortMs: number): number {
    return this.#random.chance(0.4) && this.#takeOnce("long") ? 200_000 : shortMs;
  }

  #takeOnce(name: string): boolean {
    return !this.#spent.has(name) && this.#spent.add(name).has(name);
  }
}
