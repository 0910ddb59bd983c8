import { shortCommit } from "../../model/base/text.ts";
import type { Change } from "../documents/notification.ts";
import type { StackStatus } from "../documents/status-document.ts";
import { explainWindow } from "../messages/incidents.ts";

/** What waits for a deployment window, or for the merge of a promotion. */
export function listWaits(status: StackStatus): readonly Change[] {
  const { promotion, tip, window } = status;
  const waits: Change[] = [];
  if (window !== undefined) {
    const summary = explainWindow(window, status);
    const held: Change = { event: "held", commit: tip, summary, details: [] };
    waits.push(window.inheritedFrom === undefined ? held : { ...held, inherited: true });
  }
  if (promotion?.state === "proposed") {
    const { branch, commit, url } = promotion;
    const summary = `a pull request promotes commit ${shortCommit(commit)} to branch ${branch}`;
    waits.push({
      event: "promotion-proposed",
      commit,
      summary,
      details: [],
      url,
      next: "merge it",
    });
  }
  return waits;
}
