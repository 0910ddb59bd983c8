import { z } from "zod";
import { parseLabelSelector } from "../../model/object/label-selector.ts";
import { type Checked, invalid } from "../values/checked.ts";
import {
  checkIgnoredPath,
  checkManagerPattern,
  checkNamePattern,
  checkRegex,
  checkTime,
} from "../values/rules.ts";
import { STRING_CHECKS } from "../values/text.ts";
import { section, text } from "./fields.ts";

const POINTER_LENGTH_MAX = 512;
const ANY_FIELD = "/*";

const regex = text(checkRegex).optional();
const selector = text(checkSelector).optional();

/** An entry of `stacks[].ignore`. */
export const ignoreConfig = section({
  kinds: z.array(text(STRING_CHECKS.kind)).default([]),
  names: z.array(text(checkNamePattern)).default([]),
  namespaces: z.array(text(checkNamePattern)).optional(),
  target: section({
    group: regex,
    version: regex,
    kind: regex,
    name: regex,
    namespace: regex,
    labelSelector: selector,
    annotationSelector: selector,
  }).optional(),
  path: text(checkPath).optional(),
  pointer: text(checkPointer).optional(),
  /** If true, only drift is ignored: a commit that changes the value at `pointer` is still applied. */
  driftOnly: z.boolean().optional(),
  manager: text(checkManagerPattern).optional(),
  until: text(checkTime).optional(),
})
  .refine(({ path, pointer }) => (path === undefined) !== (pointer === undefined), {
    message: "has both path and pointer, or neither",
    params: { expected: "one of them, such as path: /spec/replicas" },
  })
  .refine(({ driftOnly, pointer }) => driftOnly !== true || pointer !== undefined, {
    message: "has driftOnly without pointer",
    params: { expected: "a pointer instead of the path" },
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
