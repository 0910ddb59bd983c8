import { uniqueBy } from "../../model/base/collections.ts";
import { compareText } from "../../model/base/text.ts";
import { type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { describeOrigin } from "../../rollout/graph/model/origin.ts";
import type { Message } from "../../rollout/messages/message.ts";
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
  readonly why: Message;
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
    const why = explainWait(dependent, graph);
    return why === undefined ? [] : [{ by: objectKey(dependent.id), why }];
  });
  const dependentKeys = new Set(dependents.map(({ id }) => objectKey(id)));
  const uses = cycleKeys
    .flatMap((each) => graph.uses.get(each) ?? [])
    .filter(({ by }) => !dependentKeys.has(by));
  const allWaits = [...waits, ...uses];
  const sorted = allWaits.toSorted((a, b) => compareText(a.by, b.by)).map(({ why }) => why);
  const reasons = uniqueBy(sorted, (why) => JSON.stringify(why));
  if (reasons.length === 0) return undefined;
  const count = reasons.length - NAMES_MAX;
  const more = count > 0 ? [{ code: "MoreWaits", count } as const] : [];
  const cycleNote = cycle ? [{ code: "InCycle", detail: cycle.text } as const] : [];
  const keys = [...new Set(allWaits.map(({ by }) => by))];
  const endsWithRollout = uses.length === 0 && dependents.every(({ isInGit }) => !isInGit);
  return {
    why: { code: "Waits", parts: [...cycleNote, ...reasons.slice(0, NAMES_MAX), ...more] },
    blockingStacks: [...new Set([...uses, ...dependents].map(({ stack }) => stack))].filter(
      Boolean,
    ),
    waits: keys,
    ...(endsWithRollout && { after: keys }),
  };
}

type Wait = Pick<OtherStackUse, "by" | "why">;

function explainWait(
  { id, isInGit, origin }: LiveDependent,
  graph: OrphanGraph,
): Message | undefined {
  const [object, name] = [objectKey(id), describeOrigin(origin)];
  const dependentOrphan = graph.orphans.get(object);
  if (dependentOrphan !== undefined) {
    return dependentOrphan.keepReason === undefined
      ? { code: "PrunedFirst", object }
      : { code: "KeptDependent", object, name };
  }
  if (isInGit) return { code: "DependentInGit", object, name };
  return graph.context.states.has(object) ? { code: "LiveDependent", object, name } : undefined;
}
