import { Index } from "../../core/model/base/collections.ts";
import { haveSameItems } from "../../core/model/base/memoize.ts";
import { idOf, isTerminating } from "../../core/model/object/live-object.ts";
import { kindKey, type ObjectKey, objectKey } from "../../core/model/object/object-id.ts";
import { mayReadClock } from "../../core/rollout/health/script.ts";
import { findPrimary } from "../../core/rollout/owned/primary.ts";
import { findTemplateWorkload } from "../../core/rollout/owned/template-workload.ts";
import type { RolloutStatus } from "../../core/rollout/rollout-status.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { isSameOwned } from "./owned-lists.ts";

type StatusObjects = Omit<RolloutStatus, "readAtMs" | "freshness">;

/** How long a status lasts if its health script may read the clock, which is the time of the status. */
const TIMED_STATUS_MS = 10_000;

/** The cached rollout status of each object. It keeps its identity until one of its objects changes, or it expires. */
export class RolloutStatuses {
  readonly #setup: StackSetup;
  readonly #byKey = new Map<ObjectKey, RolloutStatus>();
  /** By resource: the workloads in whose status it is `servedBy`. */
  readonly #servedWorkloads = new Index<ObjectKey>();
  readonly #expiryTimesMs = new Map<ObjectKey, number>();

  constructor(setup: StackSetup) {
    this.#setup = setup;
  }

  get all(): ReadonlyMap<ObjectKey, RolloutStatus> {
    return this.#byKey;
  }

  findExpiredKeys(): readonly ObjectKey[] {
    return [...this.#expiryTimesMs.keys()].filter((key) => this.#isExpired(key));
  }

  /**
   * Refreshes the statuses that include one of the changed objects, directly or not. Adds those that change
   * to `changed`.
   */
  propagate(
    changed: Set<ObjectKey>,
    findResources: (key: ObjectKey) => readonly ObjectKey[],
    refresh: (key: ObjectKey) => boolean,
  ): void {
    const pending = new Set(changed);
    for (const key of pending) {
      pending.delete(key);
      changed.add(key);
      for (const dependent of [...findResources(key), ...this.workloadsOf(key)]) {
        if (refresh(dependent)) pending.add(dependent);
      }
    }
  }

  /** The workloads that a resource serves for, or may begin to. */
  workloadsOf(resource: ObjectKey): readonly ObjectKey[] {
    const object = this.#byKey.get(resource)?.object;
    const target = object && findTemplateWorkload(object);
    return [...this.#servedWorkloads.get(resource), ...(target === undefined ? [] : [target])];
  }

  /**
   * @param resources The resources that take their pod template from the object.
   * @returns Whether the status changed.
   */
  update(
    key: ObjectKey,
    objects: StatusObjects | undefined,
    resources: readonly ObjectKey[],
  ): boolean {
    const previous = this.#byKey.get(key);
    if (previous?.servedBy) this.#servedWorkloads.delete(keyOf(previous.servedBy), key);
    if (objects === undefined) {
      this.#expiryTimesMs.delete(key);
      return this.#byKey.delete(key);
    }
    const servedBy = this.#findServing(resources);
    if (servedBy) this.#servedWorkloads.add(keyOf(servedBy), key);
    const status = { ...objects, servedBy };
    if (haveSameObjects(previous, status) && !this.#isExpired(key)) return false;
    const readAtMs = this.#setup.ports.clock.now();
    this.#byKey.set(key, { ...status, readAtMs, freshness: "cache" });
    const { lua } = this.#setup.rules.health.get(kindKey(idOf(status.object))) ?? {};
    if (lua !== undefined && mayReadClock(lua)) {
      this.#expiryTimesMs.set(key, readAtMs + TIMED_STATUS_MS);
    }
    return true;
  }

  #isExpired(key: ObjectKey): boolean {
    const expiresAtMs = this.#expiryTimesMs.get(key);
    return expiresAtMs !== undefined && expiresAtMs <= this.#setup.ports.clock.now();
  }

  #findServing(resources: readonly ObjectKey[]): RolloutStatus | undefined {
    const resource = resources
      .flatMap((each) => this.#byKey.get(each) ?? [])
      .find((each) => findPrimary(each) !== undefined && !isTerminating(each.object));
    const { health } = this.#setup.rules;
    return resource && { ...resource, rule: health.get(kindKey(idOf(resource.object))) };
  }
}

function keyOf({ object }: RolloutStatus): ObjectKey {
  return objectKey(idOf(object));
}

function haveSameObjects(a: StatusObjects | undefined, b: StatusObjects | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return (
    a.object === b.object &&
    a.facts === b.facts &&
    isSameOwned(a.owned, b.owned) &&
    haveSameItems(a.pods, b.pods) &&
    haveSameItems(a.related ?? [], b.related ?? []) &&
    haveSameItems(a.replicaSets, b.replicaSets) &&
    haveSameItems(a.copiedSources ?? [], b.copiedSources ?? []) &&
    haveSameObjects(a.servedBy, b.servedBy)
  );
}
