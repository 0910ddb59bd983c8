import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { type Content, type Part, versionOf } from "./repository.ts";
import { PROGRESS_DEADLINE_MS, type ReleaseWorld } from "./world.ts";

const POLL_MS = 10_000;
/** For the next pass, and for the polls at both ends. */
const DOUBT_SLACK_MS = 40_000;

/** What must hold for every rollback, whatever has caused it. */
export class SafetyLaws {
  readonly #world: ReleaseWorld;
  /** By `name:version`, the bad images that were taken back. */
  readonly #undone = new Set<string>();
  /** The version of `oven` in Git when a rollback last took it back. */
  #undoneOven = Infinity;
  /** The newest commit whose migration has started. */
  #migrated: Content | undefined;
  /** How long each workload's doubt has lasted without `needsPerson`, while the agent was running. */
  #doubtsMs = new Map<string, number>();

  constructor(world: ReleaseWorld) {
    this.#world = world;
    world.onAnyWrite = (part, after) => {
      if (part !== undefined) this.#checkWrite(part, versionOf(after));
      else if (after?.["kind"] === "Job") this.#noteJob(after);
    };
    this.#pollDoubts();
  }

  onResume(): void {
    this.#undone.clear();
  }

  #noteJob(job: JsonObject): void {
    const { git, settings } = this.#world;
    const name = textAt(job, "metadata", "name");
    const isMigration = name === "prepare" ? versionOf(job) > 1 : !settings.wiring?.isJobHarmless;
    const first = git.commits.find(({ content }) =>
      name === "prepare"
        ? content.hook === versionOf(job)
        : name === `migrate-${content.migration}`,
    );
    if (isMigration) this.#migrated = first?.content;
  }

  #checkWrite(part: Part, version: number): void {
    const world = this.#world;
    const running = world.versionOf(part);
    if (this.#undone.has(`${part}:${version}`) && !this.#mayBeFixed(part, version)) {
      world.report("Return", `${part}:${version} runs again without a fix or a resume`);
    }
    if (version >= running) return;
    if (part === "oven") this.#undoneOven = running;
    if (world.isBad(part, running)) this.#undone.add(`${part}:${running}`);
    else if (part === "db" && world.settings.extras?.hasClaim) {
      world.report("Data", `the healthy db goes from ${running} to ${version}`);
    }
    if (version < (this.#migrated?.[part] ?? 0)) {
      world.report("Migration", `${part} goes back to ${version}, which is before a migration`);
    }
  }

  /** A check of the whole stack blames no workload, so a change of any that went back may be the fix. */
  #mayBeFixed(part: Part, version: number): boolean {
    const world = this.#world;
    const isUnblamed =
      world.settings.gate === "stack" && world.behaviorOf(part, version).servesErrors;
    return isUnblamed === true && world.git.tip.oven > this.#undoneOven;
  }

  #pollDoubts(): void {
    const world = this.#world;
    world.clock.after(POLL_MS, () => this.#pollDoubts());
    if (world.isAgentDown) return;
    const doubts = world.statuses.flatMap(({ faults = [], name }) =>
      faults.flatMap(({ blame, commit, id, needsPerson }) =>
        blame !== "commit" && commit && !needsPerson ? `${id} of ${name}` : [],
      ),
    );
    this.#doubtsMs = new Map(doubts.map((id) => [id, (this.#doubtsMs.get(id) ?? 0) + POLL_MS]));
    for (const [id, forMs] of this.#doubtsMs) {
      if (forMs === PROGRESS_DEADLINE_MS + DOUBT_SLACK_MS) {
        world.report("Doubt", `that about ${id} outlasts the progress deadline`);
      }
    }
  }
}
