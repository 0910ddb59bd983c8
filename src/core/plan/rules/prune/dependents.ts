import { findOrphanWaits } from "../../prune/waits.ts";
import { holdWith, PASS } from "../rule.ts";
import type { PruneCheck, PruneSubject } from "./subject.ts";

/**
 * Holds a prune while another object depends on the orphan. In a cycle across stacks, one orphan is
 * chosen to be deleted first.
 */
export function checkDependents({ orphan: { key }, inputs }: PruneSubject): PruneCheck {
  const waits = findOrphanWaits(key, inputs);
  return waits === undefined || inputs.cycleBreakers().has(key) ? PASS : holdWith(waits, "event");
}
