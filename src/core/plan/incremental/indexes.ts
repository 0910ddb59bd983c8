import { dequal } from "dequal";
import { compareText } from "../../base/text.ts";
import type { ObjectKey } from "../../object/object-id.ts";
import type { PlanClassifier } from "../context/world.ts";
import type { Desired } from "../model/look.ts";
import type { ObjectPlan } from "../model/plan.ts";
import type { Entry } from "./entries.ts";
import type { ReadLog } from "./reads.ts";

/** The values that a selector finds among all objects. Only objects that changed are looked at again. */
export class Selection<Value> {
  readonly #values = new Map<ObjectKey, Value>();
  #stale: Set<ObjectKey>;
  #sorted: ReadonlyMap<ObjectKey, Value> | undefined;

  constructor(keys: Set<ObjectKey>) {
    this.#stale = keys;
  }

  get staleCount(): number {
    return this.#stale.size;
  }

  invalidate(key: ObjectKey): void {
    this.#stale.add(key);
  }

  read(log: ReadLog, select: (key: ObjectKey) => Value | undefined): ReadonlyMap<ObjectKey, Value> {
    const stale = this.#stale;
    if (stale.size > 0) this.#stale = new Set();
    for (const key of stale) {
      const { value, inputs } = log.record(key, () => select(key));
      // A selector that reads more than its own object is never up to date.
      if (inputs.length > 0) this.#stale.add(key);
      if (dequal(value, this.#values.get(key))) continue;
      if (value === undefined) this.#values.delete(key);
      else this.#values.set(key, value);
      this.#sorted = undefined;
    }
    this.#sorted ??= new Map([...this.#values].toSorted(([a], [b]) => compareText(a, b)));
    return this.#sorted;
  }
}

/** The planned objects, grouped by a classifier. */
export class PlanGroups {
  readonly #groups = new Map<number | true, Set<Entry>>();
  readonly #classify: PlanClassifier;
  readonly #desired: Pick<Desired, "graph">;

  constructor(
    classify: PlanClassifier,
    desired: Pick<Desired, "graph">,
    entries: readonly Entry[],
  ) {
    this.#classify = classify;
    this.#desired = desired;
    for (const entry of entries) this.move(entry, undefined);
  }

  move(entry: Entry, before: ObjectPlan | undefined): void {
    this.#groupOf(before)?.delete(entry);
    this.#groupOf(entry.plan)?.add(entry);
  }

  find(below: number): readonly Entry[] {
    return [...this.#groups].flatMap(([group, entries]) =>
      Number(group) < below ? Array.from(entries) : [],
    );
  }

  #groupOf(plan: ObjectPlan | undefined): Set<Entry> | undefined {
    const name = plan !== undefined && this.#classify(plan, this.#desired);
    if (name === false) return undefined;
    const group = this.#groups.get(name) ?? new Set();
    this.#groups.set(name, group);
    return group;
  }
}
