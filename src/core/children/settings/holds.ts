import type { StackConfig } from "../../config/agent-config.ts";

/** Whether a manual Application or a suspension in Git keeps the stack from applying new declarations. */
export function holdsDeclarations({ parent }: StackConfig): boolean {
  if (parent?.tool === undefined || parent.isRemoved === true) return false;
  return parent.tool.suspension !== undefined || isApprovedAlone({ parent });
}

/** Whether the stack is manual only as an Application. Lockstep's own `apply.manual` covers a whole tree. */
export function isApprovedAlone({ parent }: Pick<StackConfig, "parent">): boolean {
  const { defaults, isManualInTool } = parent ?? {};
  return isManualInTool === true && defaults !== undefined && defaults.apply.manual !== true;
}

/** Whether a sync of the parent approves this child too. A removal is a change of the parent. */
export function isApprovedWithParent(
  { parent }: StackConfig,
  above: StackConfig | undefined,
): boolean {
  if (parent?.isRemoved === true) return true;
  return (parent?.defaults ?? above)?.apply.manual === true;
}

/** Whether the stack deletes its orphans without `sync --prune`. */
export function prunesByItself({ parent, prune }: StackConfig): boolean {
  return prune.isEnabled && parent?.isManualInTool !== true;
}
