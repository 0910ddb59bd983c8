import type { Profile } from "../../catalogue/profiles/profiles.ts";
import type { ParsedManifest } from "../../manifests/manifest.ts";
import { parseFile } from "../../manifests/parsing/file.ts";
import { haveSameItems } from "../../model/base/memoize.ts";
import { isJsonEqual } from "../../model/object/json.ts";
import { objectKey } from "../../model/object/object-id.ts";
import { type EditableText, parseEditableText } from "./text/document.ts";

/**
 * How many more characters may be parsed. Parsing to verify edits takes most of an adoption's time.
 */
export interface ParseBudget {
  remaining: number;
  /** Whose rules every version of the file is parsed by. By default, Lockstep's. */
  readonly profile?: Profile | undefined;
}

/** The most characters to parse for one file. Parsing that many takes a few seconds. */
export const PARSE_BUDGET_MAX = 8 * 1024 * 1024;

/** A text with its YAML documents and manifests. */
export interface ParsedSource {
  readonly path: string;
  readonly editable: EditableText;
  readonly manifests: readonly ParsedManifest[];
}

/** Calls `parseEditableText`, and subtracts the text's length from the budget. */
export function parseWithBudget(text: string, budget: ParseBudget): EditableText | undefined {
  budget.remaining -= text.length;
  return parseEditableText(text, budget.profile?.yaml);
}

/**
 * Parses the manifests of a text, and subtracts its length from the budget. Returns `undefined` if
 * the text is invalid.
 */
export function parseManifestsWithBudget(
  path: string,
  text: string,
  budget: ParseBudget,
): readonly ParsedManifest[] | undefined {
  budget.remaining -= text.length;
  const parsed = parseFile({ path, text, profile: budget.profile });
  return parsed.ok ? parsed.value.manifests : undefined;
}

/**
 * Parses an edited file, and lists the manifests that have changed. Returns `undefined` unless it
 * has the same objects as before, in the same order.
 */
export function reparseManifests(
  before: Pick<ParsedSource, "path" | "manifests">,
  text: string,
  budget: ParseBudget,
): Readonly<Record<"manifests" | "changed", readonly ParsedManifest[]>> | undefined {
  const manifests = parseManifestsWithBudget(before.path, text, budget);
  if (manifests === undefined || !haveSameItems(keysOf(before.manifests), keysOf(manifests))) {
    return undefined;
  }
  const changed = manifests.filter(
    ({ body }, index) => !isJsonEqual(body, before.manifests[index]?.body),
  );
  return { manifests, changed };
}

function keysOf(manifests: readonly ParsedManifest[]): readonly string[] {
  return manifests.map(({ id }) => objectKey(id));
}
