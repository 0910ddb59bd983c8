import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { parseRollouts } from "../../../../src/core/state/records/rollout-history.ts";
import { chooseRollback } from "../../../../src/core/state/rollback/rollback-target.ts";
import { AgentWorld } from "../defaults/agent-world.ts";
import { stateKeyOf, withData } from "../family/cluster.ts";
import { type Random, seededRandom } from "../random.ts";
import { CallLaws } from "./laws.ts";
import {
  drawLayout,
  filesOf,
  imageAt,
  type Layout,
  listChildren,
  settingsOf,
  type Versions,
} from "./layout.ts";

/** Longer than a takeover of the Leases and five rollouts, and shorter than the progress deadline. */
const DUE_MS = 180_000;
/** Long enough for a crash loop to fail a release, and for its automatic rollback. */
const FAILURE_MS = 100_000;

/** A team releases services that call each other, without an annotation for that. */
class CallsScenario {
  readonly #random: Random;
  readonly #layout: Layout;
  readonly #world: AgentWorld;
  readonly #laws: CallLaws;
  /** What the newest commit declares. */
  #versions: Versions;
  #serial = 1;

  constructor(seed: number) {
    this.#random = seededRandom(seed);
    this.#layout = drawLayout(this.#random);
    this.#world = new AgentWorld(seed, settingsOf(this.#layout));
    this.#laws = new CallLaws(this.#world, this.#layout);
    this.#versions = Object.fromEntries(this.#layout.services.map((each) => [each, 1]));
  }

  async run(): Promise<AgentWorld> {
    const [random, world] = [this.#random, this.#world];
    world.note(JSON.stringify(this.#layout));
    this.#commit({});
    world.replaceAgent();
    await this.#converge();
    await random.pick([
      async () => this.#releaseAndRevert(),
      async () => this.#releaseAndRollBack(),
      async () => this.#breakRelease(),
      async () => this.#stopChild(),
      async () => this.#overlapCommits(),
    ])();
    await this.#converge();
    world.close();
    return world;
  }

  async #releaseAndRevert(): Promise<void> {
    const before = this.#versions;
    const changed = this.#release(this.#drawServices());
    await this.#disturb();
    await this.#converge();
    this.#commit(before);
    this.#laws.rollout = { versions: before, changed, kind: "revert" };
    await this.#disturb();
  }

  /** `lockstep rollback` of the parent. Git then follows. */
  async #releaseAndRollBack(): Promise<void> {
    const world = this.#world;
    const before = this.#versions;
    const changed = this.#release(this.#drawServices());
    await this.#converge();
    const choice = chooseRollback({
      stack: "prod",
      records: parseRollouts(textAt(world.objects.get(stateKeyOf("prod")), "data", "rollouts")),
      current: undefined,
      to: undefined,
      reason: "",
      nowMs: world.clock.now(),
      comparesContent: listChildren(this.#layout).length === 0,
    });
    if (choice.kind !== "chosen") return;
    this.#changeState("prod", { rollback: JSON.stringify(choice.rollback) });
    this.#laws.rollout = { versions: before, changed, kind: "rollback" };
    await this.#disturb({ mayCommit: false });
    await this.#require("Progress", changed, before);
    if (world.violations.length === 0) this.#release(changed);
  }

  /** One image crashes. A caller may then get a release of its own, and a fix or a revert follows. */
  async #breakRelease(): Promise<void> {
    const [laws, random, world] = [this.#laws, this.#random, this.#world];
    const { dependsOn, after, rollsBack, stacks } = this.#layout;
    const before = this.#versions;
    const changed = this.#release(this.#drawServices());
    const broken = changed[random.int(changed.length)] ?? "";
    world.note(`${broken} crashes`);
    world.brokenImages.add(imageAt(broken, this.#versions));
    await this.#disturb();
    await world.wait(FAILURE_MS);
    await this.#disturb({ mayCommit: false });
    // A parent's rollback takes its children back too.
    const undone = changed.filter(
      (each) => rollsBack && [stacks[each], "prod"].includes(stacks[broken]),
    );
    const held = laws.findHeld([broken, ...undone], changed);
    await this.#require(
      "Hold",
      changed.filter((each) => !held.has(each)),
    );
    const [caller] = [...held].filter((each) => each !== broken && !undone.includes(each));
    if (caller !== undefined && !(after ?? dependsOn) && random.chance(0.6)) {
      await this.#require("Hold", this.#release([caller]));
    }
    if (random.chance(0.5)) this.#release(changed);
    else this.#commit(before);
    laws.rollout = undefined;
  }

  /** A child is suspended or invalid. It holds its callers only with a change of the same commit. */
  async #stopChild(): Promise<void> {
    const [random, world] = [this.#random, this.#world];
    const { after, dependsOn, services, stacks } = this.#layout;
    const children = listChildren(this.#layout);
    const child = children[random.int(children.length)];
    if (child === undefined || (after ?? dependsOn)) return this.#breakRelease();
    const others = services.filter((each) => stacks[each] !== child);
    if (random.chance(0.3)) {
      world.note(`${child} gets an invalid file`);
      await this.#require(
        "Hold",
        this.#release(others, { [`${child}/typo.yaml`]: "apiVersion: v1\nkind: [" }),
      );
      return this.#commit({});
    }
    this.#changeState(child, { suspendedSince: new Date(world.clock.now()).toISOString() });
    await world.wait(2_000);
    const changed = this.#release(this.#drawServices());
    const held = this.#laws.findHeld(
      changed.filter((each) => !others.includes(each)),
      changed,
    );
    await this.#disturb();
    await this.#require(
      "Hold",
      changed.filter((each) => !held.has(each)),
    );
    await world.wait(random.pick([0, FAILURE_MS]));
    this.#changeState(child, { suspendedSince: null });
  }

  /** Releases and reverts follow each other at any time. Only their end is judged. */
  async #overlapCommits(): Promise<void> {
    const before = this.#versions;
    for (let count = 2 + this.#random.int(3); count > 0; count -= 1) {
      const services = this.#drawServices();
      if (this.#random.chance(0.6)) this.#release(services);
      else this.#commit(Object.fromEntries(services.map((each) => [each, before[each] ?? 1])));
      this.#laws.rollout = undefined;
      await this.#disturb();
    }
  }

  #drawServices(): readonly string[] {
    const drawn = this.#layout.services.filter(() => this.#random.chance(0.75));
    return drawn.length > 0 ? drawn : this.#layout.services;
  }

  #release(changed: readonly string[], files = {}): readonly string[] {
    this.#serial += 1;
    this.#commit(Object.fromEntries(changed.map((each) => [each, this.#serial])), files);
    this.#laws.rollout = { versions: this.#versions, changed, kind: "release" };
    return changed;
  }

  #commit(changes: Versions, files = {}): void {
    this.#versions = { ...this.#versions, ...changes };
    this.#world.note(`commit ${JSON.stringify(changes)}`);
    this.#world.push({ ...filesOf(this.#layout, this.#versions), ...files });
  }

  /** Up to twice within the next seconds, the agent is stopped or killed, or a commit changes no object. */
  async #disturb({ mayCommit = true } = {}): Promise<void> {
    const [random, world] = [this.#random, this.#world];
    for (let count = random.int(3); count > 0; count -= 1) {
      await world.wait(random.pick([0, random.int(300), random.int(6_000)]));
      const fault = random.pick(["kill", "restart", "commit"]);
      if (fault !== "commit") world.note(`${fault} of the agent`);
      if (fault === "kill") world.replaceAgent();
      else if (fault === "restart") await world.restartAgent();
      else if (mayCommit) this.#commit({}, { "README.md": `${world.clock.now()}` });
    }
  }

  #changeState(stack: string, changes: JsonObject): void {
    const key = stateKeyOf(stack);
    this.#world.note(`the state of ${stack} gets ${JSON.stringify(changes)}`);
    this.#world.store(key, withData(this.#world.objects.get(key), changes));
  }

  async #require(
    law: string,
    services: readonly string[],
    versions = this.#versions,
  ): Promise<void> {
    const laws = this.#laws;
    function listLate(): readonly string[] {
      return services.filter((each) => !laws.runs(each, versions));
    }
    await this.#await(
      law,
      () => listLate().length === 0,
      () => `${listLate().join(", ")} must not wait`,
    );
  }

  async #converge(): Promise<void> {
    const world = this.#world;
    await this.#require("Progress", this.#layout.services);
    await world.wait(2_000);
    function isInSync(): boolean {
      return world.statuses.length > 0 && world.statuses.every(({ inSync }) => inSync);
    }
    await this.#await("Progress", isInSync, () => "a stack stays out of sync");
    await world.wait(2_000);
  }

  async #await(law: string, isDone: () => boolean, describe: () => string): Promise<void> {
    const world = this.#world;
    if (await world.wait(DUE_MS, () => world.violations.length > 0 || isDone())) return;
    world.report(law, describe());
    world.noteStatuses();
  }
}

export async function playCalls(seed: number): Promise<AgentWorld> {
  return new CallsScenario(seed).run();
}
