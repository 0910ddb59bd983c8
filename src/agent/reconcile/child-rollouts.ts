import { declaresChildren } from "../../core/children/settings/names.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import type { ChildRollout } from "../../core/report/history/children.ts";
import { summarizeChildren, withChildren } from "../../core/report/status/children.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { currentStatusOf } from "../children/child-stacks.ts";
import { type ParentRecord, pinFor } from "../children/parent-record.ts";
import type { RegisteredStack, StackRegistry } from "../stacks/registry.ts";

export type RolloutRegistry = Pick<StackRegistry, "children" | "get" | "isInTransition">;

/** The children that are included in a parent's rollouts. */
export function listChildRollouts(
  parent: StackConfig,
  parentRecords: ChildRollout["records"],
  registry: RolloutRegistry,
): readonly ChildRollout[] {
  const { record } = registry.children.feedOf(parent.name);
  return registry.children.listFollowers(parent).flatMap((config) => {
    const { name, mode } = config;
    const child = registry.get(name);
    const hasOwnSource = config.parent?.sharesCommit !== true;
    if (hasOwnSource && child === undefined && !registry.isInTransition(name)) return [];
    const records = child?.rollouts.records.filter(({ observed }) => !observed) ?? [];
    const listsChildren = !hasOwnSource && declaresChildren(config);
    const children = listsChildren ? listChildRollouts(config, records, registry) : [];
    const status = child && statusOf(child, children.length > 0);
    return {
      name,
      hasOwnSource,
      isObserved: mode === "observe" || mode === "off",
      isStopped: child === undefined && !registry.isInTransition(name),
      status,
      followsRollback: followsRollback(config, status, record),
      isTipForChildren: child?.source.isTipForChildren,
      state: registry.children.stateOf(name, status),
      changedBy: child?.source.changedBy,
      records,
      log: child?.source.changes.log,
      parentRecords,
      children,
    };
  });
}

function followsRollback(
  { name, parent }: StackConfig,
  status: StackStatus | undefined,
  record: ParentRecord,
): boolean {
  const isPinned = parent?.sharesCommit === true && pinFor(record, name).rollback !== undefined;
  return isPinned || status?.rollback?.inheritedFrom !== undefined;
}

function statusOf(child: RegisteredStack, hasListedChildren: boolean): StackStatus | undefined {
  const status = child.state.current && currentStatusOf(child);
  // While the tip is rendered, the status may still have the errors of the commit before it.
  if (status?.reconciling && child.source.changedBy === undefined) return undefined;
  if (status === undefined || !hasListedChildren) return status;
  return withChildren(
    { ...child.ownStatus, ...(status.removed && { removed: true }) },
    summarizeChildren([], status.children?.rejected ?? []),
  );
}
