import { structuredPatch } from "diff";
import { stringify } from "yaml";
import { countText, cutAt, escapeInvisibleCharacters } from "../../model/base/text.ts";
import { type Json } from "../../model/object/json.ts";
import { readablePath } from "../../model/object/pointer.ts";
import { type FieldDiff } from "../../state/status/status-document.ts";

const LINE_LENGTH_MAX = 240;
const CONTEXT_LINES = 2;
/**
 * If more lines than this differ, the whole value is shown as replaced, because a line diff takes
 * quadratic time.
 */
const EDITS_MAX = 500;

/**
 * Renders each field's path, then its lines, marked `-`, `+` or with a space. Control characters
 * are escaped.
 */
export function diffLines(fields: readonly FieldDiff[], linesMax: number): readonly string[] {
  const lines = fields.flatMap((field) => [`  ${readablePath(field.path)}:`, ...valueLines(field)]);
  const visibleLines = lines
    .slice(0, linesMax)
    .map((line) =>
      escapeInvisibleCharacters(
        line.length > LINE_LENGTH_MAX ? `${cutAt(line, LINE_LENGTH_MAX)} (cut)` : line,
      ),
    );
  const omittedCount = lines.length - visibleLines.length;
  return omittedCount === 0
    ? visibleLines
    : [...visibleLines, `  … (cut, ${countText(omittedCount, "more line")})`];
}

function valueLines(field: FieldDiff): readonly string[] {
  const [before, after] = [linesOf(field.before), linesOf(field.after)];
  const hunks =
    before.length > 1 && after.length > 1
      ? structuredPatch("", "", `${before.join("\n")}\n`, `${after.join("\n")}\n`, "", "", {
          context: CONTEXT_LINES,
          maxEditLength: EDITS_MAX,
        })?.hunks
      : undefined;
  // There are no hunks if masking made the two values equal.
  if (hunks === undefined || hunks.length === 0) {
    return [...before.map((line) => `-   ${line}`), ...after.map((line) => `+   ${line}`)];
  }
  return hunks.flatMap(({ lines }, index) => [
    ...(index === 0 ? [] : ["    …"]),
    ...lines.map((line) => `${line.charAt(0)}   ${line.slice(1)}`),
  ]);
}

function linesOf(value: Json | undefined): readonly string[] {
  if (value === undefined) return [];
  const text =
    typeof value === "string" && value.trimEnd().includes("\n")
      ? value
      : stringify(value, { lineWidth: 0, aliasDuplicateObjects: false });
  return text.replace(/\n$/, "").split("\n");
}
