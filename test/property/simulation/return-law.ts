import type { Commit } from "./commit.ts";
import { highestVersion, type ObjectState } from "./observer.ts";
import type { SimClock } from "./sim-clock.ts";
import { isSettled, podsOf, type SimObject } from "./sim-object.ts";

const PROGRESS_DEADLINE_MS = 600_000;

/** Checks that a target returns to an earlier build only after its dependents. It knows the true order. */
export class ReturnLaw {
  readonly #objects: readonly SimObject[];
  readonly #clock: SimClock;
  readonly #builds = new Map<SimObject, readonly number[]>();
  readonly #lastBuilds = new Map<SimObject, number>();
  readonly #unsettledSinceMs = new Map<SimObject, number>();
  readonly #failedAtMs = new Map<SimObject, number>();

  constructor(objects: readonly SimObject[], clock: SimClock) {
    this.#objects = objects;
    this.#clock = clock;
  }

  appliedBuilds(object: SimObject): readonly number[] {
    return this.#builds.get(object) ?? [];
  }

  lastBuild(object: SimObject): number | undefined {
    return this.#lastBuilds.get(object);
  }

  noteWrite(object: SimObject, build: number): void {
    this.#builds.set(object, [...new Set([...this.appliedBuilds(object), build])]);
    this.#lastBuilds.set(object, build);
  }

  /** The agent may forget its last apply of an object that Git has dropped, and take it over like any other. */
  noteCommit({ specs }: Commit): void {
    for (const object of this.#objects) {
      if (specs[object.identity.index] === undefined) this.#lastBuilds.delete(object);
    }
  }

  /** The same holds for an object that a rollback has pruned. */
  noteDelete(object: SimObject): void {
    this.#lastBuilds.delete(object);
  }

  noteChange(object: SimObject): void {
    const nowMs = this.#clock.now();
    if (isSettled(object)) this.#unsettledSinceMs.delete(object);
    else if (!this.#unsettledSinceMs.has(object)) this.#unsettledSinceMs.set(object, nowMs);
    if (podsOf(object).some(({ replay }) => replay !== undefined)) {
      this.#failedAtMs.set(object, nowMs);
    }
  }

  noteRejection(object: SimObject | undefined): void {
    if (object !== undefined) this.#failedAtMs.set(object, this.#clock.now());
  }

  /** Whether waiting for the object may never end: its pods fail, its writes do, or its rollout hangs. */
  isFailing(object: SimObject): boolean {
    const startMs = this.#clock.now() - PROGRESS_DEADLINE_MS;
    return (
      (this.#failedAtMs.get(object) ?? -Infinity) > startMs ||
      (this.#unsettledSinceMs.get(object) ?? Infinity) <= startMs
    );
  }

  /** @param statesSinceRead The states of an object that the agent may have seen. */
  check(
    target: SimObject,
    build: number,
    commit: Commit | undefined,
    statesSinceRead: (object: SimObject) => readonly ObjectState[],
  ): readonly string[] {
    if (commit === undefined || target.identity.tagging === undefined) return [];
    if (!this.#returns(target, build) || build >= (this.lastBuild(target) ?? 0)) return [];
    return this.#objects.flatMap((dependent) => {
      const { edges = [], version = 0 } = commit.specs[dependent.identity.index] ?? {};
      const gate = edges.find((edge) => edge.target === target.identity.index)?.gate;
      if ((gate !== "lockstep" && gate !== "rolled-out") || !this.#returns(dependent, version)) {
        return [];
      }
      const later = this.appliedBuilds(dependent).filter((each) => each > version);
      const runsLater = statesSinceRead(dependent).every(
        (each) => each.isActive && later.includes(highestVersion(each)),
      );
      const isStuck = this.#withTargets(dependent, commit).some((each) => this.isFailing(each));
      return runsLater && !isStuck
        ? `o${target.identity.index} returns to ${build} before o${dependent.identity.index}`
        : [];
    });
  }

  #returns(object: SimObject, build: number): boolean {
    return this.appliedBuilds(object).includes(build);
  }

  #withTargets(object: SimObject, commit: Commit): readonly SimObject[] {
    const edges = commit.specs[object.identity.index]?.edges ?? [];
    const targets = edges.flatMap(({ target }) => this.#objects[target] ?? []);
    return [object, ...targets.flatMap((each) => this.#withTargets(each, commit))];
  }
}
