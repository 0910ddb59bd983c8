import type { Lint } from "../manifest/manifest.ts";
import { countText } from "./count-text.ts";

/** Kinds that are named; a narrow service account may list few of a hundred. */
const NAMED_MAX = 5;

/** What follows from kinds that may have members and that nobody lets us list; empty where there are none. */
export function explainUnlistable(kinds: Iterable<string>): readonly Lint[] {
  const all = [...kinds].toSorted();
  if (all.length === 0) return [];
  const more = all.length - NAMED_MAX;
  const named = [...all.slice(0, NAMED_MAX), ...(more > 0 ? [countText(more, "more kind")] : [])];
  const what = `cannot be listed (permission denied): objects of ${all.length === 1 ? "this kind" : "these kinds"} are not pruned when removed from Git, and do not block the pruning of their dependencies; grant the agent list and watch`;
  return [{ where: "cluster", what: `${named.join(", ")} ${what}` }];
}
