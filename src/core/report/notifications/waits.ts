import type { Change } from "../documents/notification.ts";
import type { StackStatus } from "../documents/status-document.ts";
import { explainWindow } from "../messages/incidents.ts";

/** What waits for a deployment window. */
export function listWaits(status: StackStatus): readonly Change[] {
  const { tip, window } = status;
  if (window === undefined) return [];
  const summary = explainWindow(window, status);
  const held: Change = { event: "held", commit: tip, summary, details: [] };
  return [window.inheritedFrom === undefined ? held : { ...held, inherited: true }];
}
