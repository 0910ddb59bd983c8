import { SECRET_MASK, WITHHELD } from "../../model/base/credential-names.ts";
import { isJsonEqual, type Json } from "../../model/object/json.ts";
import type { DriftStatus } from "../../state/status/status-document.ts";
import { diffLines } from "./lines.ts";

/** The most lines of one field. */
const LINES_MAX = 20;

/** The lines that differ between Git and the cluster, without the field's path. */
export function driftLines({ desired, live, diff }: DriftStatus): readonly string[] {
  return diff ?? differingLines(desired, live);
}

/** Compares two masked values. `null` is an absent one. */
export function differingLines(desired: Json, live: Json): readonly string[] {
  if (isJsonEqual(desired, live) || live === SECRET_MASK || live === WITHHELD) {
    // The first lines of a long value would say nothing about the change.
    if (JSON.stringify(desired).length > HEAD_LENGTH) return ["    (the difference is masked)"];
  }
  const [before, after] = withoutCommonHead(desired, live);
  const field = { path: "", ...(before !== null && { before }), ...(after !== null && { after }) };
  return diffLines([field], LINES_MAX + 1).slice(1);
}

/** How much of a line may precede its first difference. `diffLines` cuts the end of long lines. */
const HEAD_LENGTH = 120;

/** Skips the start of two long one-line texts. It cuts between words, so secrets stay whole. */
function withoutCommonHead(before: Json, after: Json): readonly [Json, Json] {
  if (typeof before !== "string" || typeof after !== "string") return [before, after];
  if (`${before.trimEnd()}${after.trimEnd()}`.includes("\n")) return [before, after];
  let same = 0;
  while (same < before.length && before[same] === after[same]) same += 1;
  if (same <= HEAD_LENGTH) return [before, after];
  const start = same - HEAD_LENGTH + 1 + before.slice(same - HEAD_LENGTH, same).search(/[\s,;]/);
  return [`…${before.slice(start)}`, `…${after.slice(start)}`];
}
