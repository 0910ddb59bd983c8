import { groupBy } from "../../model/base/group-by.ts";
import type { Notification } from "../documents/notification.ts";
import { listNames } from "../messages/child-names.ts";
import { limitDetails } from "./state-changes.ts";

/** What several children did. */
const SUMMARIES: Readonly<Record<Notification["event"], string>> = {
  "rolled-out": "rolled out a commit",
  stalled: "are stalled",
  "commit-rejected": "rejected a commit",
  drift: "have drifted",
  fight: "have a field that another field manager keeps changing",
};

/** One notification of the configured stack `root` for each event of its children. */
export function mergeNotifications(
  root: string,
  notifications: readonly Notification[],
): readonly Notification[] {
  return [...groupBy(notifications, ({ event }) => event)].map(([event, all]) => {
    const names = [...new Set(all.map(({ stack }) => stack))].toSorted();
    const { commit = "", summary = "" } = all.at(-1) ?? {};
    return {
      event,
      stack: root,
      commit,
      summary:
        names.length === 1
          ? `child ${listNames(names)}: ${summary}`
          : `${names.length} children ${SUMMARIES[event]}: ${listNames(names)}`,
      details: limitDetails(
        all.flatMap(({ stack, details }) => details.map((each) => `${stack}: ${each}`)),
      ),
    };
  });
}
