import { type Random, seededRandom } from "../random.ts";
import { ReleaseLaws } from "./laws.ts";
import type { Behavior } from "./pod.ts";
import { type Content, drawExtras, isWorkload, type Part, type Workload } from "./repository.ts";
import { EVENTS, RoutineEvents, startTimeMs } from "./routine-events.ts";
import { SafetyLaws } from "./safety-laws.ts";
import { PROMOTE_AFTER_MS, ReleaseWorld, STABLE_FOR_MS } from "./world.ts";

/** For the old pods to go, and for the next run of the check. */
const SLACK_MS = 20_000;
/** The longest that a rollback or a promotion may take, while routine events go on. */
const DEADLINE_MS = 1_500_000;
/** Longer than a rollback takes without routine events. */
const STAYS_MS = 400_000;
const CRASHES = ["late-crash", "out-of-memory", "liveness-kill"] as const;

const PLANS = [
  "good",
  "good",
  "good",
  "good",
  "bad",
  "bad",
  "bad",
  "bad",
  "bad good",
  "bad bad",
  "good bad",
  "migration",
] as const;

class ReleaseScenario {
  readonly world: ReleaseWorld;
  readonly safety: SafetyLaws;
  readonly #random: Random;
  readonly #laws: ReleaseLaws;
  readonly #workloads: readonly [Workload, ...Workload[]];
  #version = 1;
  readonly #events: RoutineEvents;

  constructor(seed: number) {
    const random = seededRandom(seed);
    this.#random = random;
    const parts = drawParts(seed, random);
    const gates = ["db", parts.includes("api") ? "api" : "db", "stack", "none"] as const;
    this.#workloads = ["db", ...parts.slice(1).filter(isWorkload)];
    this.world = new ReleaseWorld(seed, {
      gate: random.pick(gates),
      parts,
      rateWindowMs: random.pick([0, 60_000]),
      replicas: seed % 11 === 3 ? 2 : 1,
      extras: drawExtras(random),
    });
    this.#laws = new ReleaseLaws(this.world);
    this.safety = new SafetyLaws(this.world);
    this.#events = new RoutineEvents(this.world, random);
    this.world.note(JSON.stringify(this.world.settings));
  }

  async run(): Promise<void> {
    const { world } = this;
    await world.wait(this.#random.pick([20_000, 100_000]));
    const plan = this.#random.pick(PLANS);
    for (const step of plan.split(" ")) {
      if (world.violations.length > 0) return;
      if (step === "migration") await this.#releaseWithMigration();
      else await (step === "good" ? this.#releaseGood() : this.#releaseBad());
    }
  }

  async #releaseGood(): Promise<void> {
    const { world } = this;
    const failedStarts = this.#random.pick([0, 0, 2, 3]);
    const version = this.#release(
      this.#random.pick(this.#workloads),
      { failedStarts },
      world.settings.parts,
    );
    const index = world.git.commits.length - 1;
    const { gate, parts, rateWindowMs } = world.settings;
    const provingMs = gate === "none" ? 0 : STABLE_FOR_MS * (parts.includes("api") ? 2 : 1);
    const lingeringMs = this.#laws.mayRollBack ? rateWindowMs + SLACK_MS : 0;
    const dueMs = startTimeMs({ failedStarts }) + lingeringMs + provingMs + PROMOTE_AFTER_MS;
    const isPromoted = await this.#disturbUntil(() => {
      if (world.versionOf("db") === version) this.#laws.mayRollBack = false;
      return world.git.promoted >= index;
    }, dueMs + SLACK_MS);
    if (!isPromoted) {
      world.report("Progress", `the good release ${version} is not promoted in time`);
    }
  }

  async #releaseBad(): Promise<void> {
    const { world } = this;
    const { gate } = world.settings;
    const behavior = this.#drawFault();
    const drawn = this.#workloads.includes("api") && this.#random.chance(0.5) ? "api" : "db";
    const culprit = behavior.servesErrors && (gate === "db" || gate === "api") ? gate : drawn;
    this.#laws.mayRollBack = true;
    let version = this.#release(culprit, behavior, world.settings.parts);
    const deployment = world.deployments[culprit];
    // A check of the whole stack does not show that `db` is at fault, so it keeps its image for its data.
    const isUnblamed = gate === "stack" && behavior.servesErrors;
    if (isUnblamed && culprit === "db" && world.settings.extras?.hasClaim) {
      this.#laws.kept.add(`db:${version}`);
      await world.wait(STAYS_MS);
      return;
    }
    if (behavior.crash !== undefined && this.#random.chance(0.2)) {
      // A fix that is no better arrives between the failure and the rollback.
      await world.wait(DEADLINE_MS, () => deployment.pods.some(({ kubelet }) => kubelet.exits > 2));
      await world.wait(5_000);
      version = this.#release(culprit, this.#drawCrash(), [culprit]);
    }
    const isBack = await this.#disturbUntil(() => {
      const wasWritten = this.#laws.written.has(`${culprit}:${version}`);
      return wasWritten && this.#laws.mayReturnTo(culprit, deployment.version) && deployment.isUp;
    }, DEADLINE_MS);
    if (isBack) await this.#commitDuringRollback();
    else world.report("Rollback", `${culprit}:${version} is not taken back`);
  }

  /** Others go on committing, and know nothing of the rollback. */
  async #commitDuringRollback(): Promise<void> {
    this.#events.beginRelease();
    for (let count = this.#random.int(3); count >= 0; count -= 1) {
      await this.world.wait(this.#random.pick([5_000, 5_000, 70_000]));
      if (count > 0) await this.#events.play(this.#random.pick(["commit", "bump", "bump", "kill"]));
    }
  }

  /** The bad release stays. The laws check that nothing goes back. */
  async #releaseWithMigration(): Promise<void> {
    const { extras, parts } = this.world.settings;
    this.#laws.mayRollBack = true;
    this.#release("db", this.#drawFault(), parts, extras?.hasHook ? { hook: 2 } : { migration: 1 });
    const endMs = this.world.clock.now() + STAYS_MS;
    await this.#disturbUntil(() => this.world.clock.now() >= endMs, STAYS_MS);
  }

  #drawFault(): Behavior {
    const random = this.#random;
    if (this.world.settings.gate === "none" || random.chance(0.5)) return this.#drawCrash();
    const errors = { servesErrors: true };
    return random.pick<Behavior>([
      errors,
      errors,
      { isNeverReady: true },
      { failedStarts: Infinity },
    ]);
  }

  #drawCrash(): Behavior {
    return {
      crash: { kind: this.#random.pick(CRASHES), afterMs: 4_000 + this.#random.int(30_000) },
    };
  }

  #release(
    name: string,
    behavior: Behavior,
    parts: readonly string[],
    more: Partial<Content> = {},
  ): number {
    this.#version += 1;
    const version = this.#version;
    this.#events.beginRelease();
    this.world.note(`release ${version} of ${parts.join()}; ${name}: ${JSON.stringify(behavior)}`);
    this.world.behaviors.set(`${name}:${version}`, behavior);
    this.world.git.commit({ ...Object.fromEntries(parts.map((part) => [part, version])), ...more });
    return version;
  }

  /**
   * Lets routine events happen until `isDone`.
   * @param dueMs How long that may take without them. Each adds the time for which it may pause things.
   */
  async #disturbUntil(isDone: () => boolean, dueMs: number): Promise<boolean> {
    const { world } = this;
    const random = this.#random;
    const events = [random.pick(EVENTS), random.pick(EVENTS), "scale"] as const;
    const startMs = world.clock.now();
    let allowedMs = dueMs;
    let quietMs = random.int(random.pick([300, 6_000, 15_000, 60_000]));
    for (;;) {
      const leftMs = startMs + Math.min(allowedMs, DEADLINE_MS) - world.clock.now();
      const waitMs = Math.max(0, Math.min(quietMs, leftMs));
      if (await world.wait(waitMs, () => isDone() || world.violations.length > 0)) return true;
      if (leftMs <= quietMs) return false;
      allowedMs += await this.#events.play(random.pick(events));
      quietMs = 35_000 + random.int(20_000);
    }
  }
}

/** Most scenarios have one stack and one workload, because a family takes three times as many passes. */
function drawParts(seed: number, random: Random): readonly Part[] {
  if (seed % 8 !== 7) return ["db", random.chance(0.2) ? "api" : "flags"];
  return random.pick([
    ["db", "web"],
    ["db", "api", "web"],
    ["db", "mail"],
  ]);
}

export async function playReleases(
  seed: number,
): Promise<Pick<ReleaseWorld, "violations" | "trace">> {
  const scenario = new ReleaseScenario(seed);
  await scenario.run();
  scenario.world.close();
  return scenario.world;
}
