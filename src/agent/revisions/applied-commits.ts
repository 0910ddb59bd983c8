import { setOrDelete } from "../../core/model/base/collections.ts";
import { findDifferingIndexes, memoizeScan } from "../../core/model/base/memoize.ts";
import { type ObjectKey, objectKey } from "../../core/model/object/object-id.ts";
import type { ObjectPlan, Plan } from "../../core/plan/model/plan.ts";

type Commits = ReadonlyMap<ObjectKey, string>;

/** The content of `AppliedCommits` at one moment. */
export interface CommitsSnapshot {
  readonly slices: readonly Commits[];
  /** The commit of the objects that no slice has. */
  readonly fallback: string;
}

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

  snapshot(fallback: string): CommitsSnapshot {
    return { slices: this.#slices, fallback };
  }

  update({ objects, revision }: Plan): void {
    const slices = this.#findSlices(objects);
    for (const [key, commit] of findChangedCommits(this.#slices, slices)) {
      if ((this.#commits.get(key) ?? revision) !== (commit ?? revision)) this.changeCount += 1;
      setOrDelete(this.#commits, key, commit);
    }
    this.#slices = slices;
  }
}

/** The later commit of each object whose commit differs. `undefined` if it no longer has one. */
export function findChangedCommits(
  earlier: readonly Commits[],
  later: readonly Commits[],
): ReadonlyMap<ObjectKey, string | undefined> {
  const indexes = findDifferingIndexes(earlier, later);
  const changes = new Map<ObjectKey, string | undefined>(
    indexes.flatMap((index) => [...(later[index] ?? [])]),
  );
  for (const [key, commit] of indexes.flatMap((index) => [...(earlier[index] ?? [])])) {
    if (changes.get(key) === commit) changes.delete(key);
    else if (!changes.has(key)) changes.set(key, undefined);
  }
  return changes;
}

function commitsOf(objects: readonly ObjectPlan[]): Commits {
  const applied = objects.filter((each) => each.isAppliedAsDeclared === true);
  return new Map(applied.map(({ appliedRevision, ref }) => [objectKey(ref.id), appliedRevision]));
}
