import { setOrDelete } from "../../core/model/base/collections.ts";
import { findDifferingIndexes, memoizeScan } from "../../core/model/base/memoize.ts";
import { type ObjectKey, objectKey } from "../../core/model/object/object-id.ts";
import type { ObjectPlan, Plan } from "../../core/plan/model/plan.ts";

type Commits = ReadonlyMap<ObjectKey, string>;

/**
 * The commit that wrote each object which runs its manifest as declared. Every pass updates it, so it
 * reads only the slices of a plan that have changed.
 */
export class AppliedCommits {
  readonly #commits = new Map<ObjectKey, string>();
  readonly #findSlices = memoizeScan((objects: readonly ObjectPlan[]) => [commitsOf(objects)]);
  #slices: readonly Commits[] = [];
  /** It grows whenever an object's commit changes. One without a commit counts as at the plan's. */
  changeCount = 0;

  get(key: ObjectKey): string | undefined {
    return this.#commits.get(key);
  }

  update({ objects, revision }: Plan): void {
    const slices = this.#findSlices(objects);
    const indexes = findDifferingIndexes(this.#slices, slices);
    const before = new Map(indexes.flatMap((index) => [...(this.#slices[index] ?? [])]));
    const after = new Map(indexes.flatMap((index) => [...(slices[index] ?? [])]));
    for (const key of new Set([...before.keys(), ...after.keys()])) {
      if ((before.get(key) ?? revision) !== (after.get(key) ?? revision)) this.changeCount += 1;
      setOrDelete(this.#commits, key, after.get(key));
    }
    this.#slices = slices;
  }
}

function commitsOf(objects: readonly ObjectPlan[]): Commits {
  const applied = objects.filter((each) => each.isAppliedAsDeclared === true);
  return new Map(applied.map(({ appliedRevision, ref }) => [objectKey(ref.id), appliedRevision]));
}
