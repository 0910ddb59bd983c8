import type { StackStatus } from "../../state/status/status-document.ts";
import { assess } from "../../state/verdict/assessment.ts";

/** The metric values that are derived from a stack's status. */
export interface StatusHealth {
  readonly name: string;
  readonly isInSync: boolean;
  /** False if the stack only waits for a manual sync. */
  readonly isSuspended: boolean;
  /** Only a deliberate hold, such as a rollback or a window, keeps it or its children from being in sync. */
  readonly isOnHold: boolean;
  /**
   * Whether it has a rollback of its own. Inherited ones do not count, so that one rollback raises one
   * alert.
   */
  readonly isRolledBack: boolean;
  readonly hotfixCount: number;
}

export function healthOfStatus(status: StackStatus): StatusHealth {
  const { hotfixes = [], name, rollback, suspended } = status;
  const { hold, reasons } = assess(status);
  return {
    name,
    isInSync: reasons.length === 0,
    isSuspended: suspended !== undefined && suspended.manual !== true,
    isOnHold: hold !== undefined,
    isRolledBack: rollback !== undefined && rollback.inheritedFrom === undefined,
    hotfixCount: hotfixes.length,
  };
}

/** The `outcome` label in the metrics of a pass that had no API error. */
export function passOutcomeOf(status: StackStatus): "in-sync" | "problem" | "out-of-sync" {
  if (status.inSync) return "in-sync";
  return status.problems.length > 0 ? "problem" : "out-of-sync";
}
