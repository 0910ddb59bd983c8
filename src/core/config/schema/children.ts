import { z } from "zod";
import { type Checked, invalid } from "../values/checked.ts";
import { STRING_CHECKS } from "../values/text.ts";
import { section, text, wholeNumber } from "./fields.ts";

/** The formats in which rendered manifests may declare child stacks. */
const DECLARATION_FORMATS = ["lockstep"] as const;

/** `stacks[].children`. */
export const childrenConfig = section({
  folders: z.array(text(checkFolderPattern)).default([]),
  from: z.array(z.enum(DECLARATION_FORMATS)).default([]),
  allow: section({
    repositories: z.array(text(STRING_CHECKS.plain)).default([]),
    serviceAccounts: z.array(text(checkAccountPattern)).default([]),
    stacks: z.array(text(STRING_CHECKS.stackName)).default([]),
  }).prefault({}),
  limit: section({
    stacks: wholeNumber({ min: 1, max: 100_000 }).default(2_000),
    depth: wholeNumber({ min: 1, max: 32 }).default(8),
  }).prefault({}),
});

export function checkFolderPattern(pattern: string): Checked<string> {
  const folder = STRING_CHECKS.folder(pattern.replace(/^!?\/?/, ""));
  if (folder.ok && folder.value !== "." && !/\*\*|[?[\]{}]/.test(pattern)) {
    return { ok: true, value: pattern };
  }
  return invalid(
    "is not a valid folder pattern",
    'a path in which * matches within one name, such as /apps/*, or "!/apps/draft" to exclude',
  );
}

function checkAccountPattern(pattern: string): Checked<string> {
  if (/^[a-z\d*-]{1,63}\/[a-z\d*.-]{1,253}$/.test(pattern)) return { ok: true, value: pattern };
  return invalid("is not a valid service account", 'namespace/name, such as "team-*/deployer"');
}
