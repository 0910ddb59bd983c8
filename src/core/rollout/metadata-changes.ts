import { md5 } from "@noble/hashes/legacy.js";
import { sha3_224 } from "@noble/hashes/sha3.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";
import { findAcknowledgement } from "../catalogue/acknowledgements.ts";
import { isEntryTrue } from "../catalogue/schema/entries.ts";
import { CONTROL_KEYS } from "../model/base/control-keys.ts";
import { type JsonObject, objectAt, textAt } from "../model/object/json.ts";
import { annotationOf } from "../model/object/live-object.ts";
import { conditionStatus } from "./status-fields.ts";
import { findWriteTime } from "./write-times.ts";

/** The newest generation that needs no more work, if the status gives it as part of an acknowledgement. */
export function findSyncedGeneration(live: JsonObject): number | undefined {
  const entry = findAcknowledgement(live);
  if (entry?.form !== "metadata-hash") return undefined;
  const [, digits] = /^(\d+)-/.exec(textAt(live, "status", entry.field) ?? "") ?? [];
  if (digits === undefined) return undefined;
  return isEntryTrue(entry.unless, live) ? Infinity : Number(digits);
}

/** Describes the change of metadata that the resource's operator has yet to answer, if any. */
export function findUnansweredChange(live: JsonObject): string | undefined {
  const entry = findAcknowledgement(live);
  if (entry === undefined) return undefined;
  const answer = textAt(live, "status", entry.field);
  const isAnswered =
    entry.form === "echo"
      ? (answer === undefined && entry.isRequired !== true) ||
        [undefined, "", answer].includes(annotationOf(live, entry.annotation))
      : answer === undefined || isHashCurrent(answer.slice(answer.indexOf("-") + 1), live);
  if (isAnswered || isEntryTrue(entry.unless, live)) return undefined;
  const change = entry.form === "echo" ? `annotation ${entry.annotation}` : "labels or annotations";
  return `the new ${change} of the ${textAt(live, "kind")}, not yet in status.${entry.field}`;
}

/** By the length of the hash. External Secrets changed from MD5 to SHA-3 in April 2025. */
const HASH_FUNCTIONS: ReadonlyMap<number, (bytes: Uint8Array) => Uint8Array> = new Map([
  [32, (bytes: Uint8Array) => md5(bytes)],
  [56, (bytes: Uint8Array) => sha3_224(bytes)],
]);

/**
 * The hash is not a promised format, so a later success counts too. The operator writes its status with
 * the resourceVersion that it read, and so has seen every earlier change. Times have whole seconds:
 * within one, a known hash decides.
 */
function isHashCurrent(hash: string, live: JsonObject): boolean {
  const changedAtMs = findWriteTime(live, "labels", "annotations") ?? 0;
  const answeredAtMs = findWriteTime(live, "status");
  const isReady = conditionStatus(live, "Ready") === "True";
  if (isReady && (answeredAtMs ?? 0) > changedAtMs) return true;
  const hashFunction = HASH_FUNCTIONS.get(hash.length);
  if (hashFunction === undefined) return (answeredAtMs ?? changedAtMs) >= changedAtMs;
  // The marks that Lockstep adds when it takes a resource over ask for nothing.
  return [() => true, isForeignKey].some(
    (isIncluded) =>
      bytesToHex(hashFunction(utf8ToBytes(formatMetadata(live, isIncluded)))) === hash,
  );
}

/** Whether the labels or annotations differ, apart from Lockstep's own. */
export function hasOtherMetadata(a: JsonObject, b: JsonObject): boolean {
  return formatMetadata(a, isForeignKey) !== formatMetadata(b, isForeignKey);
}

function formatMetadata(live: JsonObject, isIncluded: (key: string) => boolean): string {
  const [annotations, labels] = ["annotations", "labels"].map((field) =>
    formatGoMap(objectAt(live, "metadata", field) ?? {}, isIncluded),
  );
  return `{annotations:${annotations} labels:${labels}}`;
}

function isForeignKey(key: string): boolean {
  return !key.startsWith("lockstep.dev/") && key !== CONTROL_KEYS.partOf;
}

/** A map of strings as Go's `%+v` prints it. */
function formatGoMap(map: JsonObject, isIncluded: (key: string) => boolean): string {
  const keys = Object.keys(map).filter(isIncluded).toSorted();
  return `map[${keys.map((key) => `${key}:${textAt(map, key) ?? ""}`).join(" ")}]`;
}
