import {
  canonicalText,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
} from "../../../src/core/model/object/json.ts";
import type { DriftStatus } from "../../../src/core/state/status/status-document.ts";

/**
 * The test's independent record of which manager wrote each field, built from the objects that its
 * writes produced.
 */
export interface FieldRecord {
  /** The last change, by the path of a leaf or list item. */
  readonly written: Map<string, FieldWrite>;
  readonly removed: Map<string, FieldRemoval>;
  /** The value at each leaf path in the object's latest version. */
  leaves: ReadonlyMap<string, string>;
}

interface FieldWrite {
  readonly changer: string;
  readonly atMs: number;
}

interface FieldRemoval {
  readonly remover: string;
}

/** Starts a record from the object before any foreign write. */
export function createFieldRecord(live: JsonObject): FieldRecord {
  return { written: new Map(), removed: new Map(), leaves: leavesOf(live) };
}

/** Records one write, as the difference from the previous version of the object. */
export function recordWrite(
  record: FieldRecord,
  write: { readonly by: string; readonly result: JsonObject },
): void {
  const nextLeaves = leavesOf(write.result);
  for (const [path, value] of nextLeaves) {
    if (record.leaves.get(path) !== value) {
      record.written.set(path, { changer: write.by, atMs: Date.now() });
      record.removed.delete(path);
    }
  }
  for (const path of record.leaves.keys()) {
    if (nextLeaves.has(path)) continue;
    record.written.delete(path);
    record.removed.set(path, { remover: write.by });
  }
  record.leaves = nextLeaves;
}

/**
 * Lists the errors in a drift's attribution. A `recorded` attribution must name the manager that
 * last changed the value, and a `shared` one must include that manager. Writing an unchanged value
 * does not count as a change. An `unknown` attribution is never wrong.
 */
export function checkAttribution(record: FieldRecord, drift: DriftStatus): readonly string[] {
  // These classes describe ownership, not a write. `legacy` is ownership left over from a
  // client-side apply or from an earlier name of Lockstep's field manager.
  const isOwnershipOnly = drift.class === "coowned" || drift.class === "legacy";
  if (drift.attribution === "unknown" || isOwnershipOnly) return [];
  const reportedManagers = [drift.manager, ...(drift.sharedWith ?? [])];
  if (drift.class === "removed") {
    return entriesUnder(record.removed, drift.path)
      .filter(([, { remover }]) => drift.attribution !== "recorded" || remover !== drift.manager)
      .map(([path, { remover }]) => describeError(drift, `${remover} removed ${path}`));
  }
  return entriesUnder(record.written, drift.path).flatMap(([path, { changer, atMs }]) => {
    const namesOneManager = drift.attribution === "recorded";
    const acceptedManagers = namesOneManager ? [drift.manager] : reportedManagers;
    if (!acceptedManagers.includes(changer)) {
      return [describeError(drift, `${changer} wrote ${path}`)];
    }
    // `drift.at` is the time of the manager's last write to the object, so it cannot precede this
    // change. It comes from `managedFields`, which rounds down to a whole second.
    const isReportedTooEarly =
      namesOneManager && Date.parse(drift.at) + 1_000 < atMs - MAX_TIMESTAMP_LAG_MS;
    return isReportedTooEarly
      ? [describeError(drift, `${path} was written at ${new Date(atMs).toISOString()}`)]
      : [];
  });
}

/** The longest expected delay between the server's timestamp and the test's. */
const MAX_TIMESTAMP_LAG_MS = 10_000;

function entriesUnder<Value>(
  map: ReadonlyMap<string, Value>,
  fieldPath: string,
): readonly [string, Value][] {
  return [...map].filter(([path]) => path === fieldPath || path.startsWith(`${fieldPath}/`));
}

function describeError(
  { class: kind, path, manager, operation, attribution }: DriftStatus,
  actualWrite: string,
): string {
  return `${kind} ${path} by ${manager} ${operation} (${attribution}); ${actualWrite}`;
}

/** The merge keys of each list, by the list's field name. */
const MERGE_KEYS: ReadonlyMap<string, readonly string[]> = new Map([
  ["containers", ["name"]],
  ["env", ["name"]],
  ["volumes", ["name"]],
  ["ports", ["port", "protocol"]],
]);

/** Maps whose ownership the server tracks as a whole, not by key. */
const ATOMIC_MAPS = ["selector", "nodeSelector"];

/** Metadata that only the server writes. */
const SERVER_METADATA = [
  "managedFields",
  "resourceVersion",
  "generation",
  "uid",
  "creationTimestamp",
];

function leavesOf(object: JsonObject): ReadonlyMap<string, string> {
  const { status: _, apiVersion: __, kind: ___, metadata, ...content } = object;
  const metadataEntries = Object.entries(isJsonObject(metadata) ? metadata : {}).filter(
    ([name]) => !SERVER_METADATA.includes(name),
  );
  const leaves = new Map<string, string>();
  addLeaves({ ...content, metadata: Object.fromEntries(metadataEntries) }, "", leaves);
  leaves.delete("/metadata/annotations/deployment.kubernetes.io~1revision");
  return leaves;
}

function addLeaves(value: Json, path: string, leaves: Map<string, string>): void {
  const name = path.split("/").at(-1) ?? "";
  const keys = MERGE_KEYS.get(name);
  if (isJsonList(value) && keys !== undefined) {
    for (const item of value) {
      const fieldPath = `${path}/[${keys.map((key) => `${key}=${mergeKeyValue(item, key)}`).join(",")}]`;
      leaves.set(fieldPath, "item");
      addLeaves(item, fieldPath, leaves);
    }
  } else if (isJsonObject(value) && !ATOMIC_MAPS.includes(name)) {
    for (const [key, child] of Object.entries(value)) {
      addLeaves(child, `${path}/${key.replaceAll("~", "~0").replaceAll("/", "~1")}`, leaves);
    }
  } else {
    leaves.set(path, canonicalText(value));
  }
}

function mergeKeyValue(item: Json, key: string): string {
  const value = isJsonObject(item) ? item[key] : undefined;
  if (value === undefined) return key === "protocol" ? "TCP" : "";
  return typeof value === "string" ? value : JSON.stringify(value);
}
