import type { Phase } from "../report/status-document.ts";

/** The display name of each phase. JSON output and metric labels use the keys. */
export const PHASE_NAMES: Readonly<Record<Phase, string>> = {
  Pending: "Pending",
  DelayingChanges: "Held",
  ApplyingChanges: "Rolling out",
  Ready: "Ready",
  Stalled: "Stalled",
  Done: "Done",
  Skipped: "Skipped",
  Pruning: "Pruning",
};
