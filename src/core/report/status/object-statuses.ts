import { dequal } from "dequal";
import { findDifferingIndexes, once } from "../../model/base/memoize.ts";
import { objectKey } from "../../model/object/object-id.ts";
import type { ObjectPlan } from "../../plan/model/plan.ts";
import type { ObjectStatus } from "../../state/status/status-document.ts";

export interface ObjectSummary {
  readonly objects: readonly ObjectStatus[];
  /** The index of each object in `objects`, by id. */
  readonly positions: ReadonlyMap<string, number>;
}

/**
 * Maintains the status of each planned object. An unchanged status stays the same instance, and so
 * does the array if no status changes.
 */
export class ObjectStatuses {
  #plans: readonly ObjectPlan[] = [];
  #objects: readonly ObjectStatus[] = [];
  #positions: ReadonlyMap<string, number> = new Map();
  /**
   * The indexes of objects with a planned write. Their status also depends on the pass's results,
   * and on whether it is a preview.
   */
  #indexesWithWrites: readonly number[] = [];

  update(
    plans: readonly ObjectPlan[],
    previous: readonly ObjectStatus[],
    summarize: (plan: ObjectPlan, before: ObjectStatus | undefined) => ObjectStatus,
  ): ObjectSummary {
    const changedByIndex = new Map<number, ObjectStatus>();
    const indexesWithWrites: number[] = [];
    const previousById = once(() => indexStatuses(previous));
    const outdatedIndexes = new Set([
      ...this.#indexesWithWrites,
      ...findDifferingIndexes(plans, this.#plans),
      ...findDifferingIndexes(previous, this.#objects),
    ]);
    for (const index of outdatedIndexes) {
      const plan = plans[index];
      if (plan === undefined) continue;
      const id = objectKey(plan.ref.id);
      const before = previous[index]?.id === id ? previous[index] : previousById().get(id);
      const computed = summarize(plan, before);
      const cached = this.#objects[this.#positions.get(id) ?? -1];
      const status = cached !== undefined && dequal(cached, computed) ? cached : computed;
      if (status !== this.#objects[index]) changedByIndex.set(index, status);
      if ((plan.step ?? plan.acknowledge ?? plan.restartsPods) !== undefined) {
        indexesWithWrites.push(index);
      }
    }
    this.#plans = plans;
    this.#indexesWithWrites = indexesWithWrites;
    if (changedByIndex.size > 0 || plans.length !== this.#objects.length) {
      this.#replaceStatuses(changedByIndex, plans.length);
    }
    return { objects: this.#objects, positions: this.#positions };
  }

  #replaceStatuses(changedByIndex: ReadonlyMap<number, ObjectStatus>, length: number): void {
    const objects = this.#objects.slice(0, length);
    let hasSameIds = length === this.#objects.length;
    for (const [index, status] of changedByIndex) {
      hasSameIds &&= objects[index]?.id === status.id;
      objects[index] = status;
    }
    this.#objects = objects;
    if (!hasSameIds) this.#positions = new Map(objects.map(({ id }, index) => [id, index]));
  }
}

export function indexStatuses(objects: readonly ObjectStatus[]): ReadonlyMap<string, ObjectStatus> {
  return new Map(objects.map((each) => [each.id, each]));
}
