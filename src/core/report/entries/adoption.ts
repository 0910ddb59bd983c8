import { structuredPatch } from "diff";
import { type AdoptableDrift, type Adoption, isInGit } from "../../drift/adopt/adoption.ts";
import { decodeBase64Utf8 } from "../../model/base/encoding.ts";
import { maskCredentials } from "../../model/base/masking.ts";
import { redactPath, redactValue } from "../../model/masking/redaction.ts";
import { maskLines } from "../../model/object/credentials.ts";
import { isJsonObject, type Json } from "../../model/object/json.ts";
import { kindKey, objectKey } from "../../model/object/object-id.ts";
import type { StackStatus } from "../../state/status/status-document.ts";
import type { StackAdoption } from "../documents/adoption-document.ts";
import { explainUnadopted } from "../messages/adoption.ts";

/**
 * Describes an adoption for output, with values redacted. `context.files` has the texts before the
 * edit.
 */
export function describeAdoption(
  adoption: Adoption,
  context: {
    readonly status: StackStatus;
    readonly files: ReadonlyMap<string, string>;
    /** The commit that an edit undoes. */
    readonly undoneCommits?: ReadonlyMap<readonly AdoptableDrift[], string>;
  },
): StackAdoption {
  const undoing = new Map(
    [...(context.undoneCommits ?? [])].flatMap(([edit, undoes]) =>
      edit.map((drift) => [drift, { undoes }] as const),
    ),
  );
  const { name, revision, problems, refusals } = context.status;
  return {
    name,
    revision,
    edited: adoption.edited.map(({ drift, ...location }) => ({
      id: objectKey(drift.id),
      path: redactPath(drift.path),
      live: redactValue(drift, drift.live),
      where: formatLocation(location),
      ...undoing.get(drift),
    })),
    refused: adoption.unadopted.map(({ drift, reason, detail, ...location }) => ({
      id: objectKey(drift.id),
      path: redactPath(drift.path),
      reason,
      message: explainUnadopted(reason) + (detail === undefined ? "" : ` (${detail})`),
      where: formatLocation(location),
      ...undoing.get(drift),
      ...(drift.isRequested === true && !isInGit(reason) && describeKeptValue(drift)),
    })),
    files: describeFileEdits(context.files, adoption.files),
    problems,
    refusals,
  };
}

/** A value that cannot be written is printed, because the person who asked for it has no other copy. */
function describeKeptValue({ id, path, live }: AdoptableDrift): { readonly value?: string } {
  if (live === undefined) return {};
  const isEncoded = kindKey(id) === "Secret" && path.startsWith("/data");
  return { value: JSON.stringify(isEncoded ? decode(live) : live) };
}

/** Binary data stays in base64. */
function decode(data: Json): Json {
  if (typeof data === "string") return decodeBase64Utf8(data) ?? data;
  if (!isJsonObject(data)) return data;
  return Object.fromEntries(Object.entries(data).map(([key, value]) => [key, decode(value)]));
}

function formatLocation({
  file,
  line,
}: {
  readonly file?: string;
  readonly line?: number;
}): string {
  return file === undefined ? "" : `${file}:${String(line ?? 1)}`;
}

export function describeFileEdits(
  originals: ReadonlyMap<string, string>,
  edited: ReadonlyMap<string, string>,
): { readonly path: string; readonly diff: string }[] {
  return [...edited].map(([path, text]) => ({
    path,
    diff: maskCredentials(renderDiff(path, maskLines(originals.get(path) ?? ""), maskLines(text))),
  }));
}

/** The maximum number of added plus removed lines. Computing a diff takes quadratic time. */
const CHANGED_LINES_MAX = 4_000;

/**
 * A unified diff; empty if the texts are equal. It has no context lines, because those might belong
 * to a Secret in the same file.
 * @see https://www.gnu.org/software/diffutils/manual/html_node/Detailed-Unified.html
 */
export function renderDiff(path: string, before: string, after: string): string {
  if (before === after) return "";
  const patch = structuredPatch(path, path, `${before}\n`, `${after}\n`, "", "", {
    context: 0,
    maxEditLength: CHANGED_LINES_MAX,
  });
  const lines = patch?.hunks.flatMap((hunk) => [
    `@@ -${rangeText(hunk.oldStart, hunk.oldLines)} +${rangeText(hunk.newStart, hunk.newLines)} @@`,
    ...hunk.lines,
  ]) ?? [`More than ${CHANGED_LINES_MAX} lines differ and are not shown.`];
  return [`--- a/${path}`, `+++ b/${path}`, ...lines, ""].join("\n");
}

/** Like Git, omits a count of one, and gives an empty range the number of the line before it. */
function rangeText(start: number, count: number): string {
  return count === 1 ? String(start) : `${count === 0 ? start - 1 : start},${count}`;
}
