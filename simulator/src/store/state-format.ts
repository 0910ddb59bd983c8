import { crc32 } from "node:zlib";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  numberAt,
  objectAt,
  parseJson,
  textAt,
} from "../../../src/core/model/object/json.ts";
import { EmbeddedError } from "../base/embedded-error.ts";
import type { ObjectLocation } from "./object-store.ts";

/** Identifies a state file in its first line. */
const STATE_FORMAT = "lockstep-embedded-state";

/** The version of the file format. Raise it for any change that older releases cannot read. */
const STATE_VERSION = 1;

/**
 * Encodes the first line of a state file. It is followed by the snapshot, which has one line for
 * each object at `revision`, and then by the change log. `objects` is the snapshot's line count.
 */
export function encodeHeader(state: { revision: number; objects: number }): Buffer {
  return encodeStateLine({ format: STATE_FORMAT, version: STATE_VERSION, ...state });
}

/**
 * Encodes one object of the snapshot. In the file, the field `place` holds the object's group, plural,
 * namespace and name.
 */
export function encodeSnapshotObject(location: ObjectLocation, object: JsonObject): Buffer {
  return encodeStateLine({ place: locationRecord(location), object });
}

/** One entry of the change log. An `undefined` object is a deletion. */
export function encodeChange(
  revision: number,
  location: ObjectLocation,
  object: JsonObject | undefined,
): Buffer {
  const place = locationRecord(location);
  return encodeStateLine(object === undefined ? { revision, place } : { revision, place, object });
}

function locationRecord({ group, plural, namespace, name }: ObjectLocation): Json {
  return [group, plural, namespace, name];
}

/** The length of the checksum and the space after it. */
const PREFIX_LENGTH = 9;

/**
 * Encodes one line of the state file: the CRC-32 of the JSON in eight hex digits, a space, and the
 * JSON.
 */
export function encodeStateLine(value: Json): Buffer {
  const text = JSON.stringify(value);
  return Buffer.from(`${checksumOf(text)} ${text}\n`, "utf8");
}

/** Decodes a line without its line break. Returns `undefined` if it is corrupt. */
function decodeStateLine(line: Buffer): Json | undefined {
  const checksum = line.toString("latin1", 0, PREFIX_LENGTH);
  const text = line.subarray(PREFIX_LENGTH);
  if (checksum !== `${checksumOf(text)} `) return undefined;
  return parseJson(text.toString("utf8"));
}

function checksumOf(text: string | Buffer): string {
  return crc32(text).toString(16).padStart(8, "0");
}

/** An object that was written or, if `object` is `undefined`, deleted. */
interface StoredChange {
  readonly location: ObjectLocation;
  readonly object: JsonObject | undefined;
  /** The size of this change's line in the state file. */
  readonly sizeBytes: number;
}

/** A parsed state file. */
export interface ParsedState {
  readonly revision: number;
  /** The objects of the snapshot, then the changes, in order. */
  readonly changes: readonly StoredChange[];
  /** The size of the header and snapshot. */
  readonly snapshotBytes: number;
  /** The size of the intact lines. Anything after them is from an interrupted write. */
  readonly intactBytes: number;
}

interface Header {
  readonly revision: number;
  readonly objects: number;
}

/** One line, without its line break. */
interface Line {
  readonly bytes: Buffer;
  readonly start: number;
}

/**
 * Parses a state file. Corrupt lines at the end are dropped, because they come from an interrupted
 * write that was never acknowledged.
 * @throws {EmbeddedError} `state-damaged` if an intact line follows a corrupt one, or the snapshot
 * is incomplete. `state-older` or `state-newer` for another format version.
 */
export function parseState(bytes: Buffer, path: string): ParsedState {
  const allLines = linesOf(bytes);
  const header = readHeader(allLines[0], path);
  const firstLogLineIndex = 1 + header.objects;
  const lines = withoutCorruptTail(allLines, firstLogLineIndex);
  if (lines.length < firstLogLineIndex) throw corruptStateError(path, bytes.length);
  const changes: StoredChange[] = [];
  let { revision } = header;
  for (const [index, line] of lines.entries()) {
    if (index === 0) continue;
    const parsed = readRecord(line);
    if (parsed === undefined) throw corruptStateError(path, line.start);
    if (index >= firstLogLineIndex) revision += 1;
    if (index >= firstLogLineIndex && parsed.revision !== revision) {
      throw corruptStateError(path, line.start);
    }
    changes.push(parsed.change);
  }
  const snapshotBytes = endOffset(lines.slice(0, firstLogLineIndex));
  return { revision, changes, snapshotBytes, intactBytes: endOffset(lines) };
}

/**
 * Drops corrupt lines at the end of the log. Snapshot lines are never dropped, because a snapshot
 * is synced to disk before it is renamed into place.
 */
function withoutCorruptTail(lines: readonly Line[], firstLogLineIndex: number): readonly Line[] {
  let { length } = lines;
  while (length > firstLogLineIndex && isCorrupt(lines[length - 1])) length -= 1;
  return lines.slice(0, length);
}

function isCorrupt(line: Line | undefined): boolean {
  return line !== undefined && decodeStateLine(line.bytes) === undefined;
}

function endOffset(lines: readonly Line[]): number {
  const last = lines.at(-1);
  return last === undefined ? 0 : last.start + last.bytes.length + 1;
}

const NEWLINE = 0x0a;

/** Splits into lines. Bytes after the last line break are ignored. */
function linesOf(bytes: Buffer): Line[] {
  const lines: Line[] = [];
  let start = 0;
  for (let end = bytes.indexOf(NEWLINE); end !== -1; end = bytes.indexOf(NEWLINE, start)) {
    lines.push({ bytes: bytes.subarray(start, end), start });
    start = end + 1;
  }
  return lines;
}

function readHeader(line: Line | undefined, path: string): Header {
  const value = line === undefined ? undefined : decodeStateLine(line.bytes);
  const version = numberAt(value, "version");
  if (textAt(value, "format") !== STATE_FORMAT || version === undefined) {
    throw corruptStateError(path, 0);
  }
  if (version !== STATE_VERSION) throw versionMismatchError(path, version);
  const revision = numberAt(value, "revision");
  const objects = numberAt(value, "objects");
  if (revision === undefined || objects === undefined) throw corruptStateError(path, 0);
  return { revision, objects };
}

/**
 * Parses one line of the snapshot or of the change log. Returns `undefined` for a corrupt line. Only
 * lines of the change log have a `revision`.
 */
function readRecord(
  line: Line,
): { change: StoredChange; revision: number | undefined } | undefined {
  const value = decodeStateLine(line.bytes);
  if (!isJsonObject(value)) return undefined;
  const location = locationOf(value["place"]);
  if (location === undefined) return undefined;
  const sizeBytes = line.bytes.length + 1;
  const change: StoredChange = { location, object: objectAt(value, "object"), sizeBytes };
  return { change, revision: numberAt(value, "revision") };
}

function locationOf(value: Json | undefined): ObjectLocation | undefined {
  if (!isJsonList(value)) return undefined;
  const [group, plural, namespace, name] = value;
  if (typeof group !== "string" || typeof plural !== "string") return undefined;
  if (typeof namespace !== "string" || typeof name !== "string") return undefined;
  return { group, plural, namespace, name };
}

function corruptStateError(path: string, offset: number): EmbeddedError {
  return new EmbeddedError(
    "state-damaged",
    `The embedded cluster's state file ${path} is corrupt at byte ${String(offset)}: remove it to start with an empty cluster, or restore a backup.`,
  );
}

function versionMismatchError(path: string, version: number): EmbeddedError {
  const isOlder = version < STATE_VERSION;
  return new EmbeddedError(
    isOlder ? "state-older" : "state-newer",
    `The embedded cluster's state file ${path} has format ${String(version)} from ${isOlder ? "an older" : "a newer"} version of Lockstep, but this version reads format ${String(STATE_VERSION)}: remove it to start with an empty cluster, or use that version.`,
  );
}
