import type { StackStatus, SuspensionStatus } from "../documents/status-document.ts";

/** A status with the suspension that the state ConfigMap has now, which may have changed since the last complete pass. */
export function withSuspension(
  status: StackStatus,
  suspended: SuspensionStatus | undefined,
): StackStatus {
  const { suspended: _, ...otherFields } = status;
  return suspended === undefined ? otherFields : { ...otherFields, suspended };
}

/** An ancestor's suspension, as the stacks below it report it. */
export function inheritSuspension(
  suspension: SuspensionStatus,
  ancestor: string,
): SuspensionStatus {
  const detail = suspension.reason === "" ? "" : ` (${suspension.reason})`;
  return { ...suspension, reason: `stack ${ancestor} above it is suspended${detail}` };
}
