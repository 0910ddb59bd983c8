import { structuredPatch } from "diff";
import {
  isEmptyValue,
  isJsonList,
  isJsonObject,
  type Json,
  textAt,
  valueAt,
} from "../../model/object/json.ts";
import { parseQuantity } from "../../model/object/quantity.ts";

const CONTEXT_LINES = 5;
/** A line diff takes quadratic time, so with more differences the whole text counts as replaced. */
const EDITS_MAX = 500;

/**
 * The parts of a live object that its manifest sets, so that defaults and status do not show as
 * differences. A value that the server only spells differently is taken from the manifest. List items
 * that the manifest lacks are kept.
 */
export function limitToDeclared(
  live: Json | undefined,
  wanted: Json,
  isQuantity = false,
): Json | undefined {
  if (live === undefined) return isOmittedByServer(wanted) ? wanted : undefined;
  if (isJsonList(live) && isJsonList(wanted)) {
    const byName = new Map(wanted.map((each) => [textAt(each, "name"), each]));
    const hasNames = byName.size === wanted.length && !byName.has(undefined);
    return live.map((item, index) => {
      const declared = hasNames ? byName.get(textAt(item, "name")) : wanted[index];
      return declared === undefined ? item : (limitToDeclared(item, declared, isQuantity) ?? item);
    });
  }
  if (isJsonObject(live) && isJsonObject(wanted)) {
    const entries = Object.entries(wanted).flatMap(([key, value]) => {
      // The server moves a Secret's `stringData` into `data`.
      const liveKey = key === "stringData" && live["kind"] === "Secret" ? "data" : key;
      const holdsQuantities = isQuantity || QUANTITY_KEYS.has(key);
      const limited = limitToDeclared(valueAt(live, liveKey), value, holdsQuantities);
      return limited === undefined ? [] : [[key, limited] as const];
    });
    return Object.fromEntries(entries);
  }
  const amount = isQuantity ? parseQuantity(wanted) : undefined;
  const isSame = wanted === null || (amount !== undefined && amount === parseQuantity(live));
  return isSame ? wanted : live;
}

const QUANTITY_KEYS: ReadonlySet<string> = new Set([
  "capacity",
  "hard",
  "limits",
  "requests",
  "sizeLimit",
]);

function isOmittedByServer(value: Json): boolean {
  return isEmptyValue(value) || value === "" || value === false || value === 0;
}

/** The lines that differ and those around them, each marked `-`, `+` or with a space. */
export function diffTexts(before: string, after: string): readonly string[] {
  const options = { context: CONTEXT_LINES, maxEditLength: EDITS_MAX };
  const hunks = structuredPatch("", "", before, after, "", "", options)?.hunks;
  return (
    hunks?.flatMap(({ lines, oldStart }) => (oldStart > 1 ? [" …", ...lines] : lines)) ?? [
      ...markLines("-", before),
      ...markLines("+", after),
    ]
  );
}

function markLines(sign: string, text: string): readonly string[] {
  return text
    .trimEnd()
    .split("\n")
    .map((line) => sign + line);
}
