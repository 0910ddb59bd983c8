import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { annotationOf, idOf, labelOf } from "../../../../src/core/model/object/live-object.ts";
import type { ObjectKey } from "../../../../src/core/model/object/object-id.ts";
import { parseRollouts } from "../../../../src/core/state/records/rollout-history.ts";
import { isGoodRollout } from "../../../../src/core/state/status/rollout-record.ts";
import { CHART_KEYS, HOOK_KEY, releaseNumberOf, stateKeyOf } from "./cluster.ts";
import { MEMBERS, memberOf, namesOf } from "./history.ts";
import type { FamilyWorld, WorldObserver } from "./world.ts";

/** Checks that each revision is stored before it is applied, and that none is kept without need. */
export class StoreLaws implements WorldObserver {
  readonly #world: FamilyWorld;
  readonly #applied: ReadonlyMap<ObjectKey, number>;
  /** Whether a child may keep its parent's rollback targets beside its own, after a failure or an override. */
  #mayTargetsDiffer: boolean;

  /** @param applied `WriteLaws.applied`. This observer must come first, to see it before a write. */
  constructor(world: FamilyWorld, applied: ReadonlyMap<ObjectKey, number>) {
    this.#world = world;
    this.#applied = applied;
    // A child may also store its revision before it sees the rollout that another replica records for the parent.
    this.#mayTargetsDiffer = world.settings.replicas > 1;
  }

  onAgentWrite(key: ObjectKey, _?: JsonObject, after?: JsonObject): void {
    if (key.startsWith(stateKeyOf(""))) {
      this.#mayTargetsDiffer ||= parseRollouts(textAt(after, "data", "rollouts")).some(
        (each) =>
          each.overrodeWindow === true ||
          each.trigger === "rollback" ||
          (each.outcome !== "in-progress" && !isGoodRollout(each)),
      );
    }
    if (CHART_KEYS.has(key)) return;
    const member = after && memberOf(idOf(after).namespace);
    const number = releaseNumberOf(after);
    if (after === undefined || member === undefined || number === this.#applied.get(key)) return;
    const commits = this.#world.cluster.storedCommitsOf(labelOf(after, "lockstep.dev/stack") ?? "");
    if (commits.some((id) => this.#world.git.find(id)?.releases[member].number === number)) return;
    this.#world.report("Stored first", `${key} gets r${number}, which is not stored`);
  }

  /** Checks a family that is in sync, so that no held object needs a revision. */
  checkNothingAccumulates(): void {
    const { cluster, git, settings } = this.#world;
    const names = namesOf(git.tip);
    for (const key of cluster.objects.keys()) {
      const [, name] = /^Secret\/[^/]+\/lockstep-([^.]+)\.revisions/.exec(key) ?? [];
      if (name !== undefined && !names.includes(name)) {
        this.#world.report("Accumulation", `${key} outlives its stack`);
      }
    }
    // The tip stands for the parent's newest rollout if it began none.
    const [newest] = parseRollouts(textAt(cluster.states().get("prod"), "data", "rollouts"));
    for (const member of MEMBERS) {
      const commits = cluster.storedCommitsOf(git.tip.names[member]);
      // A child may list the running content under two commits, which share all their parts.
      const contents = commits.map((id) => {
        if (member !== "prod") return git.find(id)?.releases[member];
        return id === git.tip.id ? newest?.commit : id;
      });
      // A hook from a backup stays until the next rollout, and so does the revision that it is from.
      const hook =
        member === "web" ? annotationOf(cluster.objects.get(HOOK_KEY) ?? {}, "release") : undefined;
      const hasOldHook = hook !== undefined && hook !== String(git.tip.releases.web.number);
      const countMax =
        1 +
        settings.revisions +
        Number(hasOldHook) +
        (member !== "prod" && this.#mayTargetsDiffer ? 2 : 0);
      if (Math.max(new Set(contents).size, commits.length - 1) > countMax) {
        const ids = commits.map((id) => id.slice(0, 3));
        this.#world.report("Accumulation", `${member} stores ${ids.join(", ")}`);
      }
    }
  }
}
