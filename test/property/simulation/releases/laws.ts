import { type Commit, isWorkload, type Part } from "./repository.ts";
import { PROMOTE_AFTER_MS, type ReleaseWorld, STABLE_FOR_MS } from "./world.ts";

/** Checks each write of the agent and each promotion against the true behavior of the images. */
export class ReleaseLaws {
  /** Whether Git has a bad release that no good one has replaced in the cluster. */
  mayRollBack = false;
  readonly #world: ReleaseWorld;
  /** By `name:version`: when the Deployment first had only ready pods of it. */
  readonly #upAtMs = new Map<string, number>();
  /** The images of which a container has exited. */
  readonly #crashed = new Set<string>();
  /** The images that the agent has written, as `name:version`. */
  readonly written = new Set<string>();
  /** The bad images that a rollback must keep, because they have had the data and nothing points at them. */
  readonly kept = new Set<string>();

  constructor(world: ReleaseWorld) {
    this.#world = world;
    world.onWrite = (part, version) => this.#checkWrite(part, version);
    world.onPromoted = (commit) => this.#checkPromotion(commit);
    world.onChange = () => {
      for (const { isUp, name, pods, version } of Object.values(world.deployments)) {
        const image = `${name}:${version}`;
        if (pods.some((pod) => pod.version === version && pod.kubelet.exits > 0)) {
          this.#crashed.add(image);
        }
        if (isUp && !this.#upAtMs.has(image)) this.#upAtMs.set(image, world.clock.now());
      }
    };
  }

  isBad(part: Part, version: number): boolean {
    return this.#world.isBad(part, version);
  }

  mayReturnTo(part: Part, version: number): boolean {
    return !this.isBad(part, version) || this.kept.has(`${part}:${version}`);
  }

  /** Evictions may end each pod of an image before its first crash. Then nothing shows that it is bad. */
  #isSeenBad(part: Part, version: number): boolean {
    const { crash } = this.#world.behaviorOf(part, version);
    return crash === undefined
      ? this.isBad(part, version)
      : this.#crashed.has(`${part}:${version}`);
  }

  #upMs(part: Part, version: number): number {
    return this.#world.clock.now() - (this.#upAtMs.get(`${part}:${version}`) ?? Infinity);
  }

  #checkWrite(part: Part, version: number): void {
    const world = this.#world;
    const image = `${part}:${version}`;
    this.written.add(image);
    if (version < world.versionOf(part)) {
      if (!this.mayRollBack) world.report("Blame", `${part} is rolled back to ${version}`);
      if (!this.mayReturnTo(part, version)) {
        world.report("Last good", `the agent returns to ${image}`);
      }
      return;
    }
    const { gate } = world.settings;
    if (gate === "none" || part === "db" || part === "oven" || version === 1) return;
    const runs = world.versionOf("db");
    // A stack's check holds only dependent stacks.
    const mayFollow =
      gate === "stack" && part !== "mail" && world.behaviorOf("db", runs).servesErrors;
    if (this.#isSeenBad("db", runs) && !mayFollow) {
      world.report("Spread", `${image} follows db:${runs}`);
    }
    if (this.#upMs("db", runs) < STABLE_FOR_MS) {
      world.report("Gate", `${image} follows db:${runs} before stableFor`);
    }
  }

  #checkPromotion({ content }: Commit): void {
    const world = this.#world;
    world.note(`  the agent promotes ${JSON.stringify(content)}`);
    for (const part of world.settings.parts) {
      const image = `${part}:${content[part]}`;
      if (this.#isSeenBad(part, content[part])) world.report("Promotion", `${image} is bad`);
      else if (isWorkload(part) && this.#upMs(part, content[part]) < PROMOTE_AFTER_MS) {
        world.report("Soak", `${image} is promoted too early`);
      }
    }
  }
}
