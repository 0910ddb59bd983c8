import { z } from "zod";
import { parseLabelSelector } from "../../model/object/label-selector.ts";
import { type Checked, invalid } from "../../model/values/checked.ts";
import {
  checkIgnoredPath,
  checkManagerPattern,
  checkNamePattern,
  checkRegex,
  checkTime,
} from "../values/rules.ts";
import { kindName, optionalFlag, section, text } from "./fields.ts";

const POINTER_LENGTH_MAX = 512;
const ANY_FIELD = "/*";

const regex = text(checkRegex).optional();
const selector = text(checkSelector).optional();

/** An entry of `stacks[].ignore`. */
export const ignoreConfig = section({
  kinds: z.array(kindName).default([]).describe("Kinds that the rule applies to. Empty means all."),
  names: z
    .array(text(checkNamePattern))
    .default([])
    .describe("Object names or patterns such as `worker-*`. Empty means all."),
  namespaces: z
    .array(text(checkNamePattern))
    .optional()
    .describe("Namespaces or patterns. If omitted, all."),
  target: section({
    group: regex.describe("Regular expression for the whole API group."),
    version: regex.describe("Regular expression for the whole API version."),
    kind: regex.describe("Regular expression for the whole kind."),
    name: regex.describe("Regular expression for the whole name."),
    namespace: regex.describe("Regular expression for the whole namespace."),
    labelSelector: selector.describe("Selector for the labels in Git."),
    annotationSelector: selector.describe("Selector for the annotations in Git."),
  })
    .optional()
    .describe(
      "Selects objects as they are in Git. Apart from the selectors, each key is a regular expression for the whole value.",
    ),
  path: text(checkPath)
    .optional()
    .describe("Path to set only on create. With `manager`, `/*` is any."),
  pointer: text(checkPointer)
    .optional()
    .describe("Instead of `path`, a JSON pointer. It may have list indexes."),
  driftOnly: optionalFlag.describe("If `true`, a commit that changes an ignored value is applied."),
  manager: text(checkManagerPattern)
    .optional()
    .describe("Ignore the path only while this field manager owns it."),
  until: text(checkTime).optional().describe("RFC 3339 time at which the rule expires."),
})
  .refine(({ path, pointer }) => (path === undefined) !== (pointer === undefined), {
    message: "has both path and pointer, or neither",
    params: { expected: "one of them, such as path: /spec/replicas" },
  })
  .refine(({ path, manager }) => path !== ANY_FIELD || manager !== undefined, {
    path: ["path"],
    message: "is a path that cannot be ignored",
    params: { expected: "a field such as /spec/replicas, or a manager whose fields to ignore" },
  });

function checkPath(value: string): Checked<string> {
  return value === ANY_FIELD ? { ok: true, value } : checkIgnoredPath(value);
}

/** @see https://www.rfc-editor.org/rfc/rfc6901 */
function checkPointer(value: string): Checked<string> {
  const isValid = value.length <= POINTER_LENGTH_MAX && /^(?:\/|$)(?!.*~(?![01]))/s.test(value);
  if (isValid) return { ok: true, value };
  return invalid("is not a JSON pointer", 'a pointer such as /spec/ports/0, or "" for the object');
}

function checkSelector(value: string): Checked<string> {
  if (parseLabelSelector(value) !== undefined) return { ok: true, value };
  return invalid("is not a valid selector", "a selector such as app=web,tier in (a,b),!canary");
}
