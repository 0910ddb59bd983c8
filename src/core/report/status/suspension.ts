import type { StackConfig } from "../../config/agent-config.ts";
import type { StackStatus, SuspensionStatus } from "../../state/status/status-document.ts";
import { approverOf } from "./approval.ts";

/**
 * Updates a status with the current suspension from the state ConfigMap, which may have changed
 * since the last complete pass. A `manual` suspension is not stored there, so it is kept.
 */
export function withSuspension(
  status: StackStatus,
  suspended: SuspensionStatus | undefined,
): StackStatus {
  if (suspended === undefined && status.suspended?.manual === true) return status;
  const { suspended: _, approval: __, ...otherFields } = status;
  return suspended === undefined ? otherFields : { ...otherFields, suspended };
}

/** The suspension that a stack with `apply.manual` reports between syncs. */
export function manualSuspension(config: StackConfig): SuspensionStatus {
  const flag = config.parent?.isRemoved && config.parent.isManualInTool ? " --prune" : "";
  const reason = `it is synced manually; run: lockstep sync --stack ${approverOf(config)}${flag}`;
  return { reason, until: "", since: "", manual: true };
}

/**
 * Rewords a suspension for a child that inherits it from an ancestor, from a stack that it replaces,
 * or from a former ancestor.
 */
export function inheritSuspension(
  suspension: SuspensionStatus,
  stackName: string,
  relation: "above" | "replaced" | "left" = "above",
): SuspensionStatus {
  const state = `is suspended${suspension.reason === "" ? "" : ` (${suspension.reason})`}`;
  const clause = relation === "replaced" ? "which it replaces" : "from which it moved";
  const reason =
    relation === "above"
      ? `stack ${stackName} above it ${state}`
      : `stack ${stackName}, ${clause}, ${state}; run: lockstep resume ${stackName}`;
  return { ...suspension, reason, ...(relation === "above" && { inheritedFrom: stackName }) };
}

/** The suspension of a child that came from a stack that is suspended in Git. */
export function suspensionAfterMove(stackName: string, cause: string): SuspensionStatus {
  return { reason: `it came from stack ${stackName}, and ${cause}`, until: "", since: "" };
}
