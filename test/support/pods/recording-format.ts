// A recording has one JSON line for each write to a workload, its ReplicaSets, its pods and their
// Warning Events. The first line names the versions that wrote them.
import { mergePatch } from "../../../simulator/src/requests/patch/patch-formats.ts";
import { formatTime } from "../../../src/core/model/base/time.ts";
import {
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  textAt,
} from "../../../src/core/model/object/json.ts";

/** A version of an object. `body` is absent once the object is gone. */
export interface RecordedWrite {
  /** Since the recording began. */
  readonly atMs: number;
  /** `Pod/web-r1-1`. */
  readonly key: string;
  readonly body: JsonObject | undefined;
}

/** `change` is a JSON merge patch of the object's previous version. */
type Line = readonly [atMs: number, key: string, change: Json];

/** These lists are stored as maps, so that a patch holds only the fields that changed. */
const LIST_KEYS: ReadonlyMap<string, string> = new Map([
  ["conditions", "type"],
  ["containerStatuses", "name"],
  ["initContainerStatuses", "name"],
]);

/** @param startMs When the recording began. Timestamps are stored as `+12s` from then. */
export function encodeWrites(writes: readonly RecordedWrite[], startMs: number): readonly string[] {
  const previous = new Map<string, Json>();
  return writes.flatMap(({ atMs, key, body }) => {
    const [before, after] = [previous.get(key), body === undefined ? null : pack(body, startMs)];
    previous.set(key, after);
    return isJsonEqual(before, after) ? [] : JSON.stringify([atMs, key, diff(before, after)]);
  });
}

export function decodeWrites(lines: readonly string[], startMs: number): readonly RecordedWrite[] {
  const previous = new Map<string, Json>();
  return lines.map((line) => {
    const [atMs, key, change]: Line = JSON.parse(line);
    const packed = mergePatch(previous.get(key), change);
    previous.set(key, packed);
    const body = unpack(packed, startMs);
    return { atMs, key, body: isJsonObject(body) ? body : undefined };
  });
}

function pack(value: Json, startMs: number, field = ""): Json {
  if (typeof value === "string" && /^\d{4}-\d\d-\d\dT[\d:.]+Z$/.test(value)) {
    return `+${Math.round((Date.parse(value) - startMs) / 1_000)}s`;
  }
  if (isJsonObject(value)) {
    const fields = Object.entries(value).filter(([, each]) => each !== null);
    return Object.fromEntries(fields.map(([key, each]) => [key, pack(each, startMs, key)]));
  }
  const listKey = LIST_KEYS.get(field);
  if (listKey === undefined || !isJsonList(value)) return value;
  return Object.fromEntries(
    value.filter(isJsonObject).map((item) => {
      const { [listKey]: _, ...rest } = item;
      return [textAt(item, listKey), pack(rest, startMs)];
    }),
  );
}

function unpack(value: Json, startMs: number, field = ""): Json {
  if (typeof value === "string" && /^\+\d+s$/.test(value)) {
    return formatTime(startMs + Number(value.slice(1, -1)) * 1_000);
  }
  if (!isJsonObject(value)) return value;
  const fields = Object.entries(value).map(
    ([key, each]) => [key, unpack(each, startMs, key)] as const,
  );
  const listKey = LIST_KEYS.get(field);
  if (listKey === undefined) return Object.fromEntries(fields);
  return fields.map(([key, item]) => mergePatch({ [listKey]: key }, item));
}

function diff(before: Json | undefined, after: Json): Json {
  if (!isJsonObject(before) || !isJsonObject(after)) return after;
  const changedKeys = Object.keys({ ...before, ...after }).filter(
    (key) => !isJsonEqual(before[key], after[key]),
  );
  return Object.fromEntries(changedKeys.map((key) => [key, diff(before[key], after[key] ?? null)]));
}
