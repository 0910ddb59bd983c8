import { SECRET_MASK } from "../base/credential-names.ts";
import { takeFitting, utf8Size } from "../base/encoding.ts";
import { maskCredentials, maskedName } from "../base/masking.ts";
import { escapeInvisibleCharacters } from "../base/text.ts";
import { isCredentialPath, maskLines, maskValue } from "../object/credentials.ts";
import {
  canonicalText,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  parseJson,
} from "../object/json.ts";
import type { ObjectId } from "../object/object-id.ts";
import { escapedSegments, pointerOf, pointerSegments } from "../object/pointer.ts";

/**
 * A value that is safe to show: no Secret data or credentials, and at most 1 KiB. The brand keeps
 * raw JSON out of reports.
 */
export type RedactedValue =
  | null
  | ((boolean | number | string | readonly Json[] | JsonObject) & {
      readonly __brand: "RedactedValue";
    });

const BYTES_MAX = 1024;
const DEPTH_MAX = 32;

/**
 * Fields of a Secret that hold no secret data. Annotations are not listed, because some tools store
 * a copy of the object there.
 */
const NON_SECRET_FIELDS: ReadonlySet<string> = new Set(["apiVersion", "kind", "type", "immutable"]);

/**
 * Redacts a value for display.
 *
 * @param location The object, and a path as in `Drift`. The path is empty for the whole object.
 */
export function redactValue(location: ValueLocation, value: Json | undefined): RedactedValue {
  return value === undefined ? null : limitSize(maskSecrets(location, value));
}

interface ValueLocation {
  readonly id: ObjectId;
  readonly path: string;
  readonly isSensitive?: boolean;
}

/** Like `redactValue`, but the result may have any size. */
export function maskSecrets(location: ValueLocation, value: Json): Json {
  const isSecret = location.id.kind === "Secret" && location.id.group === "";
  // The replica count is not hidden, because every rollout reveals it anyway.
  if (location.isSensitive === true && location.path !== "/spec/replicas") return SECRET_MASK;
  const result = isSecret ? redactSecret(escapedSegments(location.path), value) : value;
  return maskLeaves(maskValue(location.path, result), 0);
}

/**
 * Masks credentials and limits the size. Values from a stored document need this too, because users
 * can edit the document.
 */
export function redactStored(value: Json): RedactedValue {
  return limitSize(maskLeaves(value, 0));
}

/** @param masked A value without secrets, such as the result of `maskSecrets`. */
export function limitSize(masked: Json): RedactedValue {
  const text = typeof masked === "string" ? masked : canonicalText(masked);
  const sizeBytes = utf8Size(text);
  const result = sizeBytes <= BYTES_MAX ? masked : truncateToLimit(text, sizeBytes);
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the only place that makes a RedactedValue
  return result as RedactedValue;
}

/**
 * Masks all but the fields known to be harmless. A single mask replaces a whole subtree, so its
 * structure is hidden too.
 */
function redactSecret(path: readonly string[], value: Json): Json {
  const [field, subfield] = path;
  if (field === undefined) return redactSecretFields(path, value);
  if (NON_SECRET_FIELDS.has(field)) return value;
  if (field !== "metadata" || subfield === "annotations") return SECRET_MASK;
  return subfield === undefined ? redactSecretFields(path, value) : value;
}

function redactSecretFields(path: readonly string[], value: Json): Json {
  if (!isJsonObject(value)) return SECRET_MASK;
  return Object.fromEntries(
    Object.entries(value).map(([key, fieldValue]) => [
      key,
      redactSecret([...path, key], fieldValue),
    ]),
  );
}

function maskLeaves(value: Json, depth: number): Json {
  if (typeof value === "string") return maskCredentials(value);
  if (typeof value !== "object" || value === null) return value;
  if (depth >= DEPTH_MAX) return "(too deep to show)";
  if (isJsonList(value)) return value.map((item) => maskLeaves(item, depth + 1));
  const entries = Object.entries(value).map(
    ([key, fieldValue]) => [maskCredentials(key), maskLeaves(fieldValue, depth + 1)] as const,
  );
  return Object.fromEntries(entries.toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

function truncateToLimit(text: string, sizeBytes: number): string {
  const note = `… (cut, ${sizeBytes} bytes)`;
  let bytesLeft = BYTES_MAX - utf8Size(note);
  let end = 0;
  for (const character of text) {
    bytesLeft -= utf8Size(character);
    if (bytesLeft < 0) break;
    end += character.length;
  }
  return text.slice(0, end) + note;
}

/**
 * Redacts a pointer, which can contain the value of a set item as `[="value"]`. Segments are
 * unescaped first, so that URLs are recognized.
 */
export function redactPath(pointer: string): string {
  const isItemWithheld = pointer.includes("/[=") && isCredentialPath(pointer);
  const segments = pointerSegments(isItemWithheld ? maskSetItem(pointer) : pointer).map(
    maskSegment,
  );
  return maskedName(pointerOf(segments));
}

function maskSegment(segment: string): string {
  const item = segment.startsWith("[=") ? parseJson(segment.slice(2, -1)) : undefined;
  if (typeof item !== "string") return maskCredentials(segment);
  return `[=${JSON.stringify(maskCredentials(item))}]`;
}

/** Masks the value that identifies the first set item in a path. */
export function maskSetItem(pointer: string): string {
  return pointer.replace(/\/\[=[^/]*/, `/[="${SECRET_MASK}"]`);
}

export interface DriftValues {
  readonly path: string;
  readonly desired: RedactedValue;
  readonly live: RedactedValue;
  readonly diff?: readonly string[];
}

/** Redacts a stored drift entry by the current rules. Older Lockstep versions masked less. */
export function redactEntry<Entry extends DriftValues>(entry: Entry): Entry {
  const { path, desired, live, diff } = entry;
  return {
    ...entry,
    path: redactPath(path),
    desired: redactStored(maskValue(path, desired)),
    live: redactStored(maskValue(path, live)),
    ...(diff && { diff: redactDiff(diff) }),
  };
}

const DIFF_BYTES_MAX = 2048;
/** What precedes the text in a line of a diff. */
const DIFF_MARK = /^[-+ ] {0,3}/;

/** Masks each line of a drift's `diff`, and limits its size. */
export function redactDiff(lines: readonly string[]): readonly string[] {
  const masked = lines.map((line) => {
    const [mark = ""] = DIFF_MARK.exec(line) ?? [];
    return escapeInvisibleCharacters(mark + maskLines(maskCredentials(line.slice(mark.length))));
  });
  const kept = takeFitting(masked, DIFF_BYTES_MAX);
  return kept.length === lines.length ? kept : [...kept, "  … (cut)"];
}

export function withoutDiff<Entry extends DriftValues>(entry: Entry): Entry {
  const copy: Entry & { diff?: readonly string[] } = { ...entry };
  delete copy.diff;
  return copy;
}

/** All that an entry shows of Git's value and of the cluster's, for a search for secrets. */
export function shownValues({ desired, live, diff }: DriftValues): {
  readonly desired: Json;
  readonly live: Json;
} {
  if (diff === undefined) return { desired, live };
  const [before = "", after = ""] = ["+", "-"].map((otherMark) =>
    diff
      .filter((line) => !line.startsWith(otherMark))
      .map((line) => line.replace(DIFF_MARK, ""))
      .join("\n"),
  );
  return { desired: [desired, before], live: [live, after] };
}
