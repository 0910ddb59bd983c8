// Substitution follows Flux's rules even where the author probably meant the text as written. Such a value
// gets a warning, which needs no cluster. A sync refuses it unless it is live already, or Flux would apply it.

import { listText, pathText } from "../../../model/base/text.ts";
import type { Json, PathSegment } from "../../../model/object/json.ts";
import type { UnintendedChange } from "../../manifest.ts";

export const OPT_OUT_KEY = "kustomize.toolkit.fluxcd.io/substitute";

/** What each cause does, and how to avoid it. The texts name fields but never values, which may be passwords. */
const CAUSES = {
  "lost-dollar": {
    what: (fields) => `turns "$$" into "$" in ${fields}`,
    expected: `"$" for one dollar sign and "$$$$" for two, or the annotation ${OPT_OUT_KEY}: disabled`,
  },
  "shell-variable": {
    what: (fields) => `replaces what may be a shell variable with its default in ${fields}`,
    expected: "$${…} to leave it to the shell, or the variable in substitute.vars, even if empty",
  },
  unset: {
    what: (fields) => `drops a variable that is not set from ${fields}`,
    expected: "$${…} to keep it",
  },
  "line-break": {
    what: (fields) => `removes the line breaks from a value in ${fields}`,
    expected: "a value of one line, such as base64",
  },
  comment: {
    what: (fields) => `drops the text from "#" on in ${fields}, as a YAML comment`,
    expected: "quotes in the variable's value",
  },
  "changed-type": {
    what: (fields) => `reads the value of ${fields} as a number or boolean with different text`,
    expected:
      "quotes in the variable's value for a string, or else a plain form such as 1.5 or false",
  },
} as const satisfies Record<
  UnintendedChange["cause"],
  { what: (fields: string) => string; expected: string }
>;

/** What is probably wrong with the value at a path of a manifest. */
export interface Doubt {
  readonly path: readonly PathSegment[];
  readonly what: string;
  readonly expected: string;
}

const FIELDS_MAX = 10;

/** One description for each cause, located at the first affected field. */
export function describeUnintendedChanges(changes: readonly UnintendedChange[]): readonly Doubt[] {
  return Array.from(
    Map.groupBy(changes, ({ cause }) => cause),
    ([cause, group]) => {
      const fields = [...new Set(group.map(({ path }) => pathText(path)))];
      const what = `variable substitution ${CAUSES[cause].what(listText(fields, FIELDS_MAX))}`;
      return { path: group[0]?.path ?? [], what, expected: CAUSES[cause].expected };
    },
  );
}

/**
 * Whether substitution would turn `$$` into `$` by accident. `$$$$` is a deliberate escape. So is `$${NAME}`,
 * except in a one-line Secret value, which is more likely a password, and `$$NAME` as a word of a longer text.
 */
export function losesDollar(template: string, isInSecret: boolean): boolean {
  const text = template.replaceAll(/(?<!\$)\${4}(?![${])/g, "x");
  if (isInSecret && !text.includes("\n")) return text.includes("$$");
  const rest = text.replaceAll(/(?<!\$)\$\$(?=\{[^{}\n]+[{}])/g, "");
  const mayEscapeNames = !isInSecret && /\s/.test(rest);
  return (mayEscapeNames ? /[\w$]\$\$|\$\$(?![A-Za-z_])/ : /\$\$/).test(rest);
}

/**
 * Whether parsing as YAML changed the text, as from `1.10` to `1.1`, or from `no` to `false`. File
 * modes are exempt, because they are meant as octal.
 */
export function isChangedByParsing(
  text: string,
  parsedValue: Json,
  path: readonly PathSegment[],
): boolean {
  if (typeof parsedValue !== "number" && typeof parsedValue !== "boolean") return false;
  return (
    String(parsedValue) !== text.toLowerCase() &&
    !/^(?:mode|defaultMode)$/.test(String(path.at(-1)))
  );
}

/**
 * Whether the field looks like a shell script, where `${NAME:-default}` with an unknown name is
 * probably meant for the shell.
 */
export function isScript(template: string, path: readonly PathSegment[]): boolean {
  const [parentKey, key] = path.slice(-2);
  if (parentKey === "command" || parentKey === "args") return /\s/.test(template);
  return template.startsWith("#!") || String(key).endsWith(".sh");
}
