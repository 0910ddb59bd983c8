import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { annotationOf } from "../../../../src/core/model/object/live-object.ts";
import type { ObjectKey } from "../../../../src/core/model/object/object-id.ts";
import { HOOK_KEY, LINEAGE_KEY } from "./cluster.ts";
import type { Member } from "./history.ts";
import type { FamilyOnCall } from "./on-call.ts";
import type { FamilyWorld, WorldObserver } from "./world.ts";

/**
 * Checks that each rollout of the chart has one render, and runs its hook once. A commit rolls a release
 * out once. Only a rollback or a restore calls for another rollout of it.
 */
export class HookLaws implements WorldObserver {
  readonly #world: FamilyWorld;
  readonly #onCall: FamilyOnCall;
  /** When the hook last ran, by release. */
  readonly #ranAtMs = new Map<string | undefined, number>();
  /** When `lineage` last got another render. */
  #renderedAtMs = 0;
  #restoredAtMs = -Infinity;

  constructor(world: FamilyWorld, onCall: FamilyOnCall) {
    this.#world = world;
    this.#onCall = onCall;
  }

  onStateRestored(): void {
    this.#restoredAtMs = this.#world.clock.now();
  }

  onObjectsRestored(member: Member): void {
    if (member === "web") this.#restoredAtMs = this.#world.clock.now();
  }

  onAgentWrite(key: ObjectKey, before?: JsonObject, after?: JsonObject): void {
    if (after === undefined) return;
    if (key === HOOK_KEY && before === undefined) this.#checkRun(annotationOf(after, "release"));
    if (key === LINEAGE_KEY) this.#checkRender(before ?? {}, after);
  }

  #checkRun(release: string | undefined): void {
    const ranAtMs = this.#ranAtMs.get(release);
    this.#ranAtMs.set(release, this.#world.clock.now());
    if (ranAtMs === undefined || this.#isRolloutDueSince(ranAtMs)) return;
    this.#world.report("Hook", `${HOOK_KEY} runs again for r${release}`);
  }

  #checkRender(before: JsonObject, after: JsonObject): void {
    const release = annotationOf(after, "release");
    const isSameRelease = annotationOf(before, "release") === release;
    const isSameAnswer = annotationOf(before, "previous") === annotationOf(after, "previous");
    if (isSameRelease && isSameAnswer) return;
    if (isSameRelease && !this.#isRolloutDueSince(this.#renderedAtMs)) {
      this.#world.report("Hook", `${LINEAGE_KEY} gets another render of r${release}`);
    }
    this.#renderedAtMs = this.#world.clock.now();
  }

  /** Whether a restore has happened since then, or a rollback that changes `web` has begun or ended. */
  #isRolloutDueSince(thenMs: number): boolean {
    // `web` may have begun a commit that its parent had not recorded when the rollback was ordered.
    const begun = [...this.#ranAtMs].flatMap(([release, atMs]) => (atMs > thenMs ? release : []));
    return (
      this.#restoredAtMs >= thenMs ||
      this.#onCall
        .rollbacksOf("web", thenMs)
        .filter(
          ({ from, to }) =>
            from.releases.web !== to.releases.web ||
            begun.some((each) => each !== String(to.releases.web.number)),
        )
        .some(({ sinceMs, endMs }) => sinceMs >= thenMs || endMs !== Infinity)
    );
  }
}
