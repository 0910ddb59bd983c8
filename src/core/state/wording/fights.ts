import { joinSentences } from "../../model/base/sentences.ts";
import { countText } from "../../model/base/text.ts";
import { readablePath } from "../../model/object/pointer.ts";
import type { FightStatus } from "../status/status-document.ts";

/**
 * Describes a fight: `k9s and kubectl changed spec.replicas 7 times. Further reverts are
 * rate-limited`.
 */
export function explainFight(
  fight: Pick<
    FightStatus,
    "path" | "managers" | "count" | "contested" | "stopped" | "state" | "left"
  >,
): string {
  const who = fight.managers.join(" and ") || "an unknown field manager";
  const what = fight.path === "" ? "the whole object" : readablePath(fight.path);
  return joinSentences([
    `${who} changed ${what} ${countText(fight.count, "time")}`,
    explainFightState(fight),
  ]);
}

/** Describes whether and how reverts continue. */
export function explainFightState(
  fight: Pick<FightStatus, "contested" | "stopped" | "state" | "left">,
): string {
  // Older Lockstep versions stored a fight without `state`.
  const activeState = fight.contested ? "contested" : "uncontested";
  const state = fight.state ?? (fight.stopped === true ? "stopped" : activeState);
  if (state !== "left") return FIGHT_STATE_TEXTS[state];
  return `no longer reverted: ${fight.left ?? "it is left unchanged"}`;
}

const FIGHT_STATE_TEXTS = {
  "in-budget": "reverted each time",
  contested: "further reverts are rate-limited",
  stopped: "reverts are held until the changes stop",
  quiet: "contested earlier, unchanged since",
  again: "contested earlier, since then reverted within the budget",
  uncontested: "not contested now",
};
