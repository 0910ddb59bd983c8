import { keyFrom } from "../../../support/plan/snapshot-builder.ts";
import { type Random, seededRandom } from "../random.ts";
import type { Behavior } from "./pod.ts";
import { drawExtras, type Wiring } from "./repository.ts";
import { SafetyLaws } from "./safety-laws.ts";
import { ReleaseWorld } from "./world.ts";

/** Longer than the kubelet's longest back-off, `onFailure.after` and a rollout together. */
const SETTLED_MS = 1_500_000;
/** A late failure must begin within `onFailure.within`. */
const WITHIN_MS = 500_000;

/**
 * `api` needs `db`, its settings and a password. Each story has a cause of failure that the cluster shows,
 * and knows which version must run in the end.
 */
class CauseScenario {
  readonly world: ReleaseWorld;
  readonly random: Random;
  readonly #laws: SafetyLaws;
  /** The versions of `api` that the agent has written. */
  readonly #written: number[] = [];
  #isDbDown = false;
  #isPasswordWrong = false;
  #badSettings = 0;

  constructor(seed: number, wiring: Partial<Wiring> = {}) {
    const random = seededRandom(seed);
    this.random = random;
    const world = new ReleaseWorld(seed, {
      gate: random.pick(["none", "none", "api"]),
      parts: ["db", "api", "flags"],
      rateWindowMs: 0,
      replicas: 1,
      wiring: { isDeclared: random.chance(0.6), reads: "volume", isJobHarmless: false, ...wiring },
      extras: drawExtras(random),
    });
    this.world = world;
    this.#laws = new SafetyLaws(world);
    world.note(JSON.stringify(world.settings));
    world.onWrite = (part, version) => void (part === "api" && this.#written.push(version));
    world.isBroken = (name) => {
      if (name !== "api") return name === "db" && this.#isDbDown;
      const hasDb = world.deployments.db.pods.some(({ kubelet }) => kubelet.isReady);
      const hasBadSettings = world.versionOf("flags") === this.#badSettings;
      return !hasDb || this.#isPasswordWrong || hasBadSettings;
    };
  }

  /** Installs version 1. An outage soon after that concerns the installation too. */
  async install(): Promise<void> {
    this.#writePassword();
    await this.world.wait(this.random.chance(0.3) ? 200_000 : 700_000);
  }

  async release(version: number, behavior: Behavior = {}, migration = 0): Promise<void> {
    const { world } = this;
    world.note(`release ${version}: ${JSON.stringify(behavior)}`);
    world.behaviors.set(`api:${version}`, behavior);
    world.git.commit({ api: version, migration });
    await world.wait(SETTLED_MS, () => world.versionOf("api") === version);
  }

  drawFault(): Behavior {
    const afterMs = 5_000 + this.random.int(40_000);
    return this.random.pick<Behavior>([
      { crash: { kind: "late-crash", afterMs } },
      { crash: { kind: "liveness-kill", afterMs } },
      { readyForMs: afterMs },
      { readyForMs: afterMs, unreadyForMs: 10_000 + this.random.int(40_000) },
      { failedStarts: Infinity },
    ]);
  }

  /** `db` crashes, or is evicted and takes long to start. `api` notices that within seconds. */
  async loseDb(forMs = this.random.pick([20_000, 65_000, 180_000, 700_000])): Promise<void> {
    const { random, world } = this;
    const isEvicted = random.chance(0.3);
    world.note(`db ${isEvicted ? "is evicted" : "crashes"} for ${forMs} ms`);
    this.#isDbDown = !isEvicted;
    if (isEvicted) world.deployments.db.evict(forMs, { stopsAtOnce: true });
    else world.deployments.db.crash();
    await world.wait(1_000 + random.int(9_000));
    world.deployments.api.crash();
    await this.waitWithRestart(forMs);
    this.#isDbDown = false;
  }

  async setPassword(isWrong: boolean): Promise<void> {
    this.world.note(`someone sets a ${isWrong ? "wrong" : "right"} password`);
    this.#writePassword();
    await this.world.wait(this.random.int(90_000));
    this.#isPasswordWrong = isWrong;
    if (isWrong) this.world.deployments.api.crash();
  }

  async breakSettings(): Promise<void> {
    const { world } = this;
    world.note("a commit breaks the settings");
    this.#badSettings = 2;
    world.git.commit({ flags: 2 });
    await world.wait(SETTLED_MS, () => world.versionOf("flags") === 2);
    await world.wait(2_000 + this.random.int(90_000));
    if (world.settings.wiring?.reads === "volume") world.deployments.api.crash();
  }

  /** In one of three waits, the agent is replaced. */
  async waitWithRestart(forMs: number): Promise<void> {
    const { random, world } = this;
    const endMs = world.clock.now() + forMs;
    if (random.chance(0.3)) {
      await world.wait(random.int(forMs));
      world.note("the agent is replaced");
      await world.stopAgent(random.pick(["stop", "kill"]));
      world.startAgents();
    }
    await world.wait(Math.max(0, endMs - world.clock.now()));
  }

  /** Waits until `isDone`, and checks the versions that the agent has written. */
  async expect(law: string, versions: readonly number[], isDone: () => boolean): Promise<void> {
    const { world } = this;
    const hasEnded = await world.wait(SETTLED_MS, isDone);
    if (this.#written.join() !== versions.join()) {
      world.report(law, `api has had the versions ${this.#written.join()}, not ${versions.join()}`);
    } else if (!hasEnded) world.report(law, "it has not ended as it should");
  }

  async expectRollback(versions: readonly number[]): Promise<void> {
    const { api } = this.world.deployments;
    await this.expect(
      "Rollback",
      versions,
      () => this.#written.length >= versions.length && api.isUp,
    );
  }

  /** Commits that do not change the pods of `api`. */
  async commitOthers(): Promise<void> {
    const { random, world } = this;
    for (let count = 2; count < 5; count += 1) {
      const key = random.pick(["oven", "oven", "db", "replicas", "shopNote", "readme"]);
      world.note(`a commit sets ${key} to ${count}`);
      world.git.commit({ [key]: count });
      await this.waitWithRestart(random.pick([5_000, 60_000]));
    }
  }

  resume(): void {
    this.world.note("someone resumes");
    this.#laws.onResume();
    this.world.resume();
  }

  /** It must also stay once it has recovered, although it was in doubt. */
  async expectGood(): Promise<void> {
    const { world } = this;
    await this.expect("Blame", [1, 2], () => {
      const [status] = world.statuses;
      const [record] = world.records;
      return status?.inSync === true && record?.outcome === "succeeded" && !record.doubt;
    });
  }

  #writePassword(): void {
    const { clock } = this.world;
    const key = keyFrom("Secret/shop/password");
    const time = new Date(clock.now()).toISOString();
    const fieldsV1 = { "f:data": { "f:password": {} } };
    const entry = { manager: "kubectl-edit", operation: "Update", apiVersion: "v1", time };
    const metadata = {
      name: "password",
      namespace: "shop",
      creationTimestamp: "2020-01-01T00:00:00Z",
      managedFields: [{ ...entry, fieldsType: "FieldsV1", fieldsV1 }],
    };
    this.world.store(key, { apiVersion: "v1", kind: "Secret", metadata });
  }
}

type Story = readonly [wiring: Partial<Wiring>, play: (scenario: CauseScenario) => Promise<void>];

const STORIES = {
  "a good release survives an outage of its dependency": [
    {},
    async (scenario) => {
      await scenario.install();
      await scenario.release(2);
      await scenario.world.wait(scenario.random.int(scenario.random.pick([5_000, WITHIN_MS])));
      await scenario.loseDb();
      await scenario.expectGood();
    },
  ],
  "a good release survives a wrong password that someone else sets": [
    {},
    async (scenario) => {
      await scenario.install();
      await scenario.release(2);
      await scenario.world.wait(5_000 + scenario.random.int(300_000));
      await scenario.setPassword(true);
      await scenario.waitWithRestart(400_000);
      await scenario.setPassword(false);
      await scenario.expectGood();
    },
  ],
  "a release that fails by itself is rolled back": [
    { isJobHarmless: true },
    async (scenario) => {
      await scenario.install();
      await scenario.release(2, scenario.drawFault(), scenario.random.int(2));
      await scenario.waitWithRestart(60_000);
      await scenario.expectRollback([1, 2, 1]);
    },
  ],
  "other commits wait behind a rollback, until a fix or a resume": [
    {},
    async (scenario) => {
      const { random, world } = scenario;
      await scenario.install();
      await scenario.release(2, scenario.drawFault());
      await scenario.expectRollback([1, 2, 1]);
      await scenario.commitOthers();
      const isFixed = random.chance(0.5);
      if (isFixed) await scenario.release(3);
      else scenario.resume();
      await scenario.expect(
        "Progress",
        [1, 2, 1, isFixed ? 3 : 2],
        () => world.versionOf("api") > 1 && world.versionOf("db") === world.git.tip.db,
      );
    },
  ],
  "a client goes back without the database that came with it": [
    {},
    async (scenario) => {
      await scenario.install();
      scenario.world.git.commit({ db: 2 });
      await scenario.release(2, scenario.drawFault());
      await scenario.expectRollback([1, 2, 1]);
      await scenario.waitWithRestart(60_000);
    },
  ],
  "a bad release is judged again after an outage": [
    {},
    async (scenario) => {
      await scenario.install();
      await scenario.release(2, scenario.drawFault());
      await scenario.world.wait(scenario.random.int(20_000));
      await scenario.loseDb();
      await scenario.expectRollback([1, 2, 1]);
    },
  ],
  "no rollback crosses a migration": [
    {},
    async (scenario) => {
      await scenario.install();
      await scenario.release(2, scenario.drawFault(), 1);
      await scenario.waitWithRestart(600_000);
      await scenario.expect("Migration", [1, 2], () =>
        /Job.batch\/shop\/migrate-1 has started/.test(
          scenario.world.statuses[0]?.onFailure?.noRollback ?? "",
        ),
      );
    },
  ],
  "a release that was replaced while it crashed is no target": [
    {},
    async (scenario) => {
      const crash = { kind: "late-crash", afterMs: 5_000 + scenario.random.int(30_000) } as const;
      await scenario.install();
      await scenario.release(2, { crash });
      const exits = 1 + scenario.random.int(2);
      await scenario.world.wait(SETTLED_MS, () =>
        scenario.world.deployments.api.pods.some(({ kubelet }) => kubelet.exits >= exits),
      );
      await scenario.world.wait(500 + scenario.random.int(4_000));
      await scenario.release(3, scenario.drawFault());
      await scenario.expectRollback([1, 2, 3, 1]);
    },
  ],
  "a commit that breaks a mounted ConfigMap is rolled back, and not the release before it": [
    {},
    async (scenario) => {
      const { world } = scenario;
      await scenario.install();
      await scenario.release(2);
      await world.wait(scenario.random.pick([120_000, 900_000]));
      await scenario.breakSettings();
      await scenario.expect("Rollback", [1, 2], () => world.versionOf("flags") === 1);
    },
  ],
  "a rollback goes back past a ConfigMap that no pod had read": [
    { reads: "env" },
    async (scenario) => {
      await scenario.install();
      await scenario.breakSettings();
      await scenario.waitWithRestart(scenario.random.pick([60_000, 10_000_000]));
      await scenario.release(2);
      await scenario.expectRollback([1, 2, 1]);
      await scenario.expect("Last good", [1, 2, 1], () => scenario.world.versionOf("flags") === 1);
    },
  ],
} as const satisfies Record<string, Story>;

async function playStory(
  [wiring, play]: Story,
  seed: number,
): Promise<Pick<ReleaseWorld, "violations" | "trace">> {
  const scenario = new CauseScenario(seed, wiring);
  await play(scenario);
  scenario.world.close();
  return scenario.world;
}

/** The stories take turns, so that any ten seeds in a row play all of them. */
export async function playCauses(seed: number): ReturnType<typeof playStory> {
  const stories = Object.values(STORIES);
  return playStory(
    stories[seed % stories.length] ?? STORIES["no rollback crosses a migration"],
    seed,
  );
}
