import type { StackStatus, SuspensionStatus } from "../documents/status-document.ts";

/** A status with the suspension that the state ConfigMap has now, which may have changed since the last complete pass. */
export function withSuspension(
  status: StackStatus,
  suspended: SuspensionStatus | undefined,
): StackStatus {
  const { suspended: _, ...otherFields } = status;
  return suspended === undefined ? otherFields : { ...otherFields, suspended };
}
