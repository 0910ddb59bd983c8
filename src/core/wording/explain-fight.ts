import { readablePath } from "../report/readable-path.ts";
import type { FightStatus } from "../report/status-document.ts";
import { countText } from "./count-text.ts";

/** Who took what, how often, and how it goes on: `k9s and kubectl changed spec.replicas 7 times: further reverts are rate-limited`. */
export function explainFight(
  fight: Pick<
    FightStatus,
    "path" | "managers" | "count" | "contested" | "stopped" | "state" | "left"
  >,
): string {
  const who = fight.managers.join(" and ") || "somebody";
  const what = fight.path === "" ? "the whole object" : readablePath(fight.path);
  return `${who} changed ${what} ${countText(fight.count, "time")}: ${explainPace(fight)}`;
}

/** How reverts of it go on. */
export function explainPace(
  fight: Pick<FightStatus, "contested" | "stopped" | "state" | "left">,
): string {
  switch (fight.state ?? stateOf(fight)) {
    case "in-budget":
      return "reverted each time, within the budget";
    case "contested":
      return "further reverts are rate-limited";
    case "stopped":
      return "reverts are paused until the changes stop";
    case "quiet":
      return "contested earlier, unchanged since";
    case "again":
      return "contested earlier, since then reverted within the budget";
    case "left":
      return `no longer reverted: ${fight.left ?? "it is left unchanged"}`;
    case "calm":
      return "not contested now";
  }
}

/** Of what an earlier version wrote. */
function stateOf({
  contested,
  stopped,
}: Pick<FightStatus, "contested" | "stopped">): "calm" | "contested" | "stopped" {
  if (stopped === true) return "stopped";
  return contested ? "contested" : "calm";
}
