import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import { idOf } from "../../../../src/core/model/object/live-object.ts";
import { objectKey } from "../../../../src/core/model/object/object-id.ts";
import { editObject, withStatus } from "../../../support/agent/server-side-apply.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";
import { type Random, seededRandom } from "../random.ts";
import { type Application, DEPLOYMENTS, NAMESPACE, SETTINGS, TOKENS } from "./application.ts";
import { DefaultsLaws } from "./laws.ts";
import { DefaultsWorld } from "./world.ts";

const SKIP_LABEL = "lockstep.dev/skip-reconciliation";
/** Longer than a takeover of the Lease and the longest back-off together. */
const SETTLED_MS = 900_000;

/** A team changes an ordinary application, and confirms only what puts its data at risk. */
class DefaultsScenario {
  readonly #world: DefaultsWorld;
  readonly #laws: DefaultsLaws;
  readonly #random: Random;
  #serial = 1;

  constructor(seed: number) {
    this.#random = seededRandom(seed);
    this.#world = new DefaultsWorld(seed);
    this.#laws = new DefaultsLaws(this.#world);
  }

  async run(): Promise<DefaultsWorld> {
    const [random, world] = [this.#random, this.#world];
    await this.#converge();
    for (let count = 3 + random.int(5); count > 0 && world.violations.length === 0; count -= 1) {
      this.#serial += 1;
      const roll = random.int(10);
      if (roll < 5) this.#commit();
      else if (roll < 8) this.#disturb();
      else await this.#riskData();
      await world.wait(random.pick([random.int(200), random.int(6_000), 30_000]));
    }
    await this.#converge();
    world.close();
    return world;
  }

  /** Changes images, settings and tokens, in any combination. */
  #commit(): void {
    const random = this.#random;
    const { hasNotes, images, settings, tokens } = this.#world.application;
    // A value may also return to its first version.
    const version = random.chance(0.15) ? 1 : this.#serial;
    const image = random.pick([...DEPLOYMENTS, "db"]);
    this.#push({
      ...(random.chance(0.4) && { images: { ...images, [image]: this.#serial } }),
      ...(random.chance(0.7) && { settings: { ...settings, [random.pick(SETTINGS)]: version } }),
      ...(random.chance(0.3) && { tokens: { ...tokens, [random.pick(TOKENS)]: version } }),
      ...(random.chance(0.15) && { hasNotes: !hasNotes }),
    });
  }

  #push(changes: Partial<Application>): void {
    this.#world.note(`commit ${JSON.stringify(changes)}`);
    this.#world.commit(changes);
  }

  #disturb(): void {
    const world = this.#world;
    const name = this.#random.pick(DEPLOYMENTS);
    const key = keyFrom(`Deployment.apps/${NAMESPACE}/${name}`);
    const faults = {
      "the agent is killed": () => world.replaceAgent(),
      "the state is refused": () => void (world.isStateRefused = true),
      [`${name} is skipped`]: () => this.#skip(name, "true"),
      [`the pods of ${name} are evicted`]() {
        world.controllers.evict(name);
        world.controllers.notice(key, name);
      },
    };
    const [text = "", fault] = Object.entries(faults)[this.#random.int(4)] ?? [];
    world.note(text);
    fault?.();
  }

  #skip(name: string, value: string | null): void {
    const key = keyFrom(`Deployment.apps/${NAMESPACE}/${name}`);
    const live = this.#world.objects.get(key);
    const patch = { metadata: { labels: { [SKIP_LABEL]: value } } };
    const isSkipped = objectAt(live, "metadata", "labels")?.[SKIP_LABEL] !== undefined;
    if (live === undefined || isSkipped === (value !== null)) return;
    this.#world.store(key, editObject(live, "kubectl-label", patch));
  }

  /** Renames or removes a database, or deletes all objects. The user confirms a while later, or takes the commit back. */
  async #riskData(): Promise<void> {
    const [random, world] = [this.#random, this.#world];
    await this.#converge();
    const before = world.application;
    const changes = random.pick<Partial<Application> | undefined>([
      { database: `db-${this.#serial}` },
      { cloudDatabase: `orders-${this.#serial}` },
      { cloudDatabase: undefined },
      undefined,
    ]);
    if (changes) this.#push(changes);
    else this.#deleteAll();
    for (let count = random.int(3); count >= 0; count -= 1) {
      await world.wait(random.pick([random.int(200), 10_000, 200_000]));
      if (random.chance(0.3)) this.#disturb();
    }
    if (changes?.database !== undefined && random.chance(0.3)) this.#push(before);
    else {
      world.note("the user confirms");
      this.#laws.isConfirmed = true;
      world.commit({}, "Lockstep-Confirm-Prune: prod");
    }
    await this.#converge();
    this.#laws.isConfirmed = false;
  }

  /** As deleting the namespace does. The volumes are retained. */
  #deleteAll(): void {
    const world = this.#world;
    world.note("someone deletes all objects of the namespace");
    for (const pod of world.controllers.pods) world.controllers.evict(pod.workload);
    for (const live of world.objects.values()) {
      const key = objectKey(idOf(live));
      if (idOf(live).namespace === NAMESPACE) world.store(key, undefined);
      else if (live["kind"] === "PersistentVolume") world.store(key, release(live));
    }
  }

  /** Ends all faults. The stack must then get in sync, without a further confirmation. */
  async #converge(): Promise<void> {
    const world = this.#world;
    world.isStateRefused = false;
    for (const name of DEPLOYMENTS) this.#skip(name, null);
    await world.wait(2_000);
    const isInSync = await world.wait(
      SETTLED_MS,
      () =>
        world.violations.length > 0 ||
        (world.status?.inSync === true && this.#laws.listOutdated().length === 0),
    );
    if (isInSync) return;
    world.report("Convergence", "the stack stays out of sync");
    world.note(JSON.stringify(world.status));
  }
}

function release(volume: JsonObject): JsonObject {
  return withStatus(volume, { phase: "Released" });
}

export async function playDefaults(seed: number): Promise<DefaultsWorld> {
  return new DefaultsScenario(seed).run();
}
