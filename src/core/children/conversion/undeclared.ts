import { dequal } from "dequal";
import type { StackConfig } from "../../config/agent-config.ts";
import type { ObjectId } from "../../model/object/object-id.ts";
import { prunesByItself } from "../settings/holds.ts";
import { type ChildConfig, limitModes } from "../settings/inheritance.ts";
import type { ConvertedDeclarations } from "./conversion.ts";

interface Siblings extends Pick<ConvertedDeclarations, "leftOut"> {
  readonly stacks: readonly ChildConfig[];
}

/** Whether a Flux or Argo CD object is still in Git, but is not converted to a stack. */
export function isLeftOut(
  id: ObjectId | undefined,
  { leftOut = [] }: Pick<ConvertedDeclarations, "leftOut"> = {},
): boolean {
  return leftOut.some((each) => dequal(each.id, id));
}

/**
 * The settings of a child that Git no longer declares. It syncs its parent's commit, because that
 * is the commit that removed it. Its own source and stored inputs are used only to read the commits
 * that applied its objects.
 *
 * @param byParent The declared children of each parent.
 * @param renamedTo The child's new name, if it does not prune under that name.
 */
export function asRemoved(
  recorded: ChildConfig,
  parent: StackConfig,
  byParent: ReadonlyMap<string, Siblings>,
  renamedTo?: string,
): ChildConfig {
  const child = withRemovalHolds(recorded, parent);
  const { chart: _, valuesFrom: __, ...helm } = child.helm;
  const isEnabled =
    child.prune.isEnabled && renamedTo === undefined && !wouldToolKeepObjects(child, byParent);
  const { tool } = child.parent;
  const keptBecause = renamedTo && `is now stack ${renamedTo}, which does not prune`;
  return {
    ...child,
    helm,
    substitute: undefined,
    prune: { ...child.prune, isEnabled },
    parent: {
      ...child.parent,
      ...(tool && keptBecause && { tool: { ...tool, keptBecause } }),
      isRemoved: true,
      sharesCommit: true,
    },
  };
}

/** A removal is a change of the parent, so it waits while that is manual or suspended in Git. */
function withRemovalHolds(child: ChildConfig, { apply, mode, parent }: StackConfig): ChildConfig {
  const { isManualInTool, suspendedInGit } = parent ?? {};
  const held = suspendedInGit === undefined ? undefined : { suspendedInGit, modeMax: mode };
  return {
    ...child,
    ...(held && limitModes(child, mode)),
    apply: { ...child.apply, ...(apply.manual === true && { manual: true }) },
    parent: { ...child.parent, ...held, ...(isManualInTool && { isManualInTool }) },
  };
}

/**
 * Whether Flux or Argo CD would keep the removed child's objects. They do if the declaring object
 * is still in Git but is now left out (for example, it targets another cluster), or if an
 * Application lost only one of its sources and does not prune. An invalid Application counts as not
 * pruning.
 */
function wouldToolKeepObjects(
  { parent: { name, tool } }: ChildConfig,
  byParent: ReadonlyMap<string, Siblings>,
): boolean {
  if (tool === undefined) return false;
  if ([...byParent.values()].some((each) => isLeftOut(tool.id, each))) return true;
  const { stacks = [] } = byParent.get(name) ?? {};
  const siblingFromSameObject = stacks.find(
    ({ parent }) => parent.isRemoved !== true && dequal(parent.tool?.id, tool.id),
  );
  return (
    siblingFromSameObject !== undefined &&
    (!prunesByItself(siblingFromSameObject) || siblingFromSameObject.parent.invalid !== undefined)
  );
}
