// Substitution follows Flux's rules even where the author probably meant the text as written.
// These cases get a warning.

import { listText, pathText } from "../../../model/base/text.ts";
import type { Json, PathSegment } from "../../../model/object/json.ts";

export const OPT_OUT_KEY = "kustomize.toolkit.fluxcd.io/substitute";

const OPT_OUT_HINT = `to keep the text, annotate the object with ${OPT_OUT_KEY}: disabled`;

/** The warning for each cause. They name fields but never values, which may be passwords. */
const MESSAGES = {
  "lost-dollar": (fields) =>
    `variable substitution turns "$$" into "$" in ${fields}; ${OPT_OUT_HINT}`,
  "shell-variable": (fields) =>
    `variable substitution replaces what may be a shell variable with its default in ${fields}; to keep it, write $\${…}`,
  unset: (fields) =>
    `variable substitution drops a variable that is not set from ${fields}; to keep it, write $\${…}`,
  "line-break": (fields) =>
    `variable substitution removes the line breaks from a value in ${fields}; to keep them, encode the value in base64`,
  comment: (fields) =>
    `variable substitution drops the text from "#" on in ${fields}, as a YAML comment; to keep it, put quotes into the variable's value`,
  "changed-type": (fields) =>
    `variable substitution reads the value of ${fields} as a number or boolean with different text; to keep a string, put quotes into the variable's value`,
} as const satisfies Record<string, (fields: string) => string>;

export interface UnintendedChange {
  readonly cause: keyof typeof MESSAGES;
  readonly path: readonly PathSegment[];
}

const FIELDS_MAX = 10;

/** One warning for each cause, located at the first affected field. */
export function describeUnintendedChanges(
  unintendedChanges: readonly UnintendedChange[],
): readonly { readonly path: readonly PathSegment[]; readonly what: string }[] {
  return Array.from(
    Map.groupBy(unintendedChanges, ({ cause }) => cause),
    ([cause, group]) => {
      const fields = [...new Set(group.map(({ path }) => pathText(path)))];
      return { path: group[0]?.path ?? [], what: MESSAGES[cause](listText(fields, FIELDS_MAX)) };
    },
  );
}

/**
 * Whether substitution would turn `$$` into `$` by accident. `$${NAME}` is a deliberate escape,
 * except in a one-line Secret value, which is more likely a password.
 */
export function losesDollar(template: string, isInSecret: boolean): boolean {
  if (isInSecret && !template.includes("\n")) return template.includes("$$");
  return template.replaceAll(/(?<!\$)\$\$(?=\{[^{}\n]+[{}])/g, "").includes("$$");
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
