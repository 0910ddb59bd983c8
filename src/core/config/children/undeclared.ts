import { dequal } from "dequal";
import type { ObjectId } from "../../model/object/object-id.ts";
import type { ConvertedDeclarations } from "./conversion.ts";
import type { ChildConfig } from "./inheritance.ts";

interface Siblings extends Pick<ConvertedDeclarations, "leftOut"> {
  readonly stacks: readonly ChildConfig[];
}

/** Whether a tool's object is still in Git, but becomes no stack. */
export function isLeftOut(
  id: ObjectId | undefined,
  { leftOut = [] }: Pick<ConvertedDeclarations, "leftOut"> = {},
): boolean {
  return leftOut.some((each) => dequal(each.id, id));
}

/**
 * A removed child is at its parent's commit, which removed it. Its own source and its stored inputs
 * only serve to read the commits that its objects were applied at.
 *
 * @param byParent The declared children of each parent.
 */
export function asRemoved(
  child: ChildConfig,
  byParent: ReadonlyMap<string, Siblings>,
): ChildConfig {
  const { chart: _, valuesFrom: __, ...helm } = child.helm;
  const isEnabled = child.prune.isEnabled && !wouldToolKeep(child, byParent);
  return {
    ...child,
    helm,
    substitute: undefined,
    prune: { ...child.prune, isEnabled },
    parent: { ...child.parent, isRemoved: true, sharesCommit: true },
  };
}

/**
 * Whether Flux or Argo CD would not delete the child's declaration, and so would run no finalizer: it
 * is now for another cluster, or it has only lost one of its sources and does not prune.
 */
function wouldToolKeep(
  { parent: { name, tool } }: ChildConfig,
  byParent: ReadonlyMap<string, Siblings>,
): boolean {
  if (tool === undefined) return false;
  if ([...byParent.values()].some((each) => isLeftOut(tool.id, each))) return true;
  const { stacks = [] } = byParent.get(name) ?? {};
  const remaining = stacks.find(
    ({ parent }) => parent.isRemoved !== true && dequal(parent.tool?.id, tool.id),
  );
  return (
    remaining !== undefined &&
    (!remaining.prune.isEnabled || remaining.parent.invalid !== undefined)
  );
}
