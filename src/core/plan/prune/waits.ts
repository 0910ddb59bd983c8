import { compareText } from "../../model/base/text.ts";
import { type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { describeOrigin } from "../../rollout/graph/model/origin.ts";
import type { PlanContext } from "../context/plan-context.ts";
import type { OrphanCycle } from "./cycles.ts";
import type { Dependents, LiveDependent, Orphan } from "./dependents.ts";
import type { OtherStackUse } from "./other-stacks.ts";

/** The maximum number of objects that one reason names. */
const NAMES_MAX = 5;

/** What depends on each orphan, and the dependency cycles among the orphans. */
export interface OrphanGraph {
  readonly context: PlanContext;
  /** All orphans. */
  readonly orphans: ReadonlyMap<ObjectKey, Orphan>;
  readonly dependents: Dependents;
  /** For each orphan, the objects of other stacks that use it. */
  readonly uses: ReadonlyMap<ObjectKey, readonly OtherStackUse[]>;
  readonly cyclicComponents: ReadonlyMap<ObjectKey, OrphanCycle>;
}

/** What has to happen before an orphan is deleted. */
export interface OrphanWait {
  readonly reason: string;
  readonly blockingStacks: readonly string[];
  /** The objects that must be deleted or stop using the orphan. */
  readonly waits: readonly ObjectKey[];
  /** The same, unless one of them is in another stack, or needs the orphan in Git. */
  readonly after?: readonly ObjectKey[];
}

/**
 * An orphan waits until its dependents are deleted or no longer refer to it. The orphans in a cycle
 * share all their waits.
 */
export function findOrphanWaits(key: ObjectKey, graph: OrphanGraph): OrphanWait | undefined {
  const cycle = graph.cyclicComponents.get(key);
  const cycleKeys = cycle?.keys ?? [key];
  const cycleKeySet = new Set(cycleKeys);
  const dependents = cycleKeys
    .flatMap((each) => graph.dependents.get(each) ?? [])
    .filter(({ id }) => !cycleKeySet.has(objectKey(id)));
  const waits = dependents.flatMap((dependent): Wait[] => {
    const reason = explainWait(dependent, graph);
    return reason === undefined ? [] : [{ by: objectKey(dependent.id), reason }];
  });
  const dependentKeys = new Set(dependents.map(({ id }) => objectKey(id)));
  const uses = cycleKeys
    .flatMap((each) => graph.uses.get(each) ?? [])
    .filter(({ by }) => !dependentKeys.has(by));
  const allWaits = [...waits, ...uses];
  const reasons = [...new Set(allWaits.map(({ reason }) => reason))].toSorted(compareText);
  if (reasons.length === 0) return undefined;
  const more = reasons.length > NAMES_MAX ? [`and for ${reasons.length - NAMES_MAX} more`] : [];
  const cycleNote =
    cycle === undefined
      ? []
      : [`will be pruned with the rest of the dependency cycle ${cycle.text}`];
  const keys = [...new Set(allWaits.map(({ by }) => by))];
  const endsWithRollout = uses.length === 0 && dependents.every(({ isInGit }) => !isInGit);
  return {
    reason: [...cycleNote, ...reasons.slice(0, NAMES_MAX), ...more].join("; "),
    blockingStacks: [...new Set([...uses, ...dependents].map(({ stack }) => stack))].filter(
      Boolean,
    ),
    waits: keys,
    ...(endsWithRollout && { after: keys }),
  };
}

type Wait = Pick<OtherStackUse, "by" | "reason">;

function explainWait(
  { id, isInGit, origin }: LiveDependent,
  graph: OrphanGraph,
): string | undefined {
  const key = objectKey(id);
  const dependentOrphan = graph.orphans.get(key);
  if (dependentOrphan !== undefined) {
    return dependentOrphan.keepReason === undefined
      ? `waits for ${key}, which must be pruned first`
      : `waits for ${key}, which is kept and depends on it (${describeOrigin(origin)})`;
  }
  if (isInGit) return `waits for ${key}, which depends on it in Git (${describeOrigin(origin)})`;
  return graph.context.states.has(key)
    ? `waits for ${key}, which still depends on it (${describeOrigin(origin)})`
    : undefined;
}
