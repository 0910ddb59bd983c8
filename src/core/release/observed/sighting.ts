import { isDeployTool, isPersonLike } from "../../drift/ownership/rules/field-managers.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import { parseTime } from "../../model/base/time.ts";
import {
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  textAt,
  valueAt,
} from "../../model/object/json.ts";
import { podTemplateOf } from "../../model/object/live-object.ts";
import type { ObjectKey } from "../../model/object/object-id.ts";
import { isStoredAs } from "../../plan/desired/live-match.ts";
import { findLive, type Snapshot } from "../../plan/model/snapshot.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";

/** A revision that another tool may deploy. `record` describes its commit. */
export interface KnownRevision {
  readonly record: RolloutRecord;
  readonly manifests: ReadonlyMap<ObjectKey, Manifest>;
}

/** By object: the manifest that it is known to run, and a time up to which all its writes are accounted for. */
export type Deployed = ReadonlyMap<ObjectKey, { readonly body: JsonObject; readonly atMs: number }>;

/** The last write of a deploy tool to an object. */
export interface ToolWrite {
  readonly key: ObjectKey;
  readonly live: JsonObject;
  readonly manager: string;
  readonly atMs: number;
}

/** The writes that have brought objects to a candidate's manifests. */
export interface Sighting extends KnownRevision {
  readonly writes: readonly ToolWrite[];
}

/** The writes that are not accounted for. An object that a person has edited since shows no release. */
export function listToolWrites(
  keys: Iterable<ObjectKey>,
  deployed: Deployed,
  snapshot: Snapshot,
): readonly ToolWrite[] {
  return [...keys].flatMap((key) => {
    const live = findLive(key, snapshot) ?? {};
    const [last] = listAt(live, "metadata", "managedFields")
      .map((entry) => ({
        manager: textAt(entry, "manager") ?? "",
        atMs: textAt(entry, "subresource") ? 0 : (parseTime(textAt(entry, "time") ?? "") ?? 0),
      }))
      .filter(
        (each) => isDeployTool(each) || isPersonLike(each.manager, snapshot.rules.people ?? []),
      )
      .toSorted((a, b) => b.atMs - a.atMs);
    const isNew = last && isDeployTool(last) && last.atMs > (deployed.get(key)?.atMs ?? 0);
    return isNew ? { key, live, ...last } : [];
  });
}

/**
 * The candidate that explains most of what was written, and then the one that leaves least to write.
 * @param candidates Newest first.
 */
export function findSighting(
  candidates: readonly KnownRevision[],
  writes: readonly ToolWrite[],
  { deployed, snapshot }: { readonly deployed: Deployed; readonly snapshot: Snapshot },
): Sighting | undefined {
  const sightings = candidates.flatMap((candidate, index) => {
    const explained = writes.flatMap((write) => {
      const [before, after] = [deployed.get(write.key), candidate.manifests.get(write.key)];
      // A commit that is not fetched yet may share some fields with an earlier one.
      if (index > 0 && after && !hasPodsOf(after.body, write.live)) return [];
      const signs = after ? listSigns(before?.body, after.body, write.live) : [];
      return signs.includes("old") ? [] : signs.flatMap((each) => (each === "new" ? write : []));
    });
    if (explained.length === 0) return [];
    const leftCount = listUnwritten(candidate, deployed, snapshot).length;
    return { ...candidate, writes: [...new Set(explained)], count: explained.length, leftCount };
  });
  return sightings.toSorted((a, b) => b.count - a.count || a.leftCount - b.leftCount)[0];
}

/** The objects that still lack a candidate's change. A Job or hook may have come and gone unseen. */
export function listUnwritten(
  { manifests }: KnownRevision,
  deployed: Deployed,
  snapshot: Snapshot,
): readonly ObjectKey[] {
  return [...manifests].flatMap(([key, { body, hook, id }]) => {
    const isTask = hook !== undefined || id.kind === "Job";
    if (isTask || !snapshot.desired.graph.tiers.has(key)) return [];
    const signs = listSigns(deployed.get(key)?.body, body, findLive(key, snapshot));
    return signs.some((each) => each !== "new") ? key : [];
  });
}

/** Whether the tool has given a workload pods that no candidate explains, as for a commit that is not fetched yet. */
export function isAhead({ key, live }: ToolWrite, deployed: Deployed): boolean {
  const known = deployed.get(key);
  return known !== undefined && !hasPodsOf(known.body, live);
}

function hasPodsOf(body: JsonObject, live: JsonObject): boolean {
  return isStoredAs(podTemplateOf(body) ?? {}, podTemplateOf(live));
}

/**
 * What the live object has in each field that differs between two manifests. Other fields may have drifted, and a
 * third value, such as an autoscaler's, says nothing. `kept`: a removed value is still there, perhaps as a default.
 */
function listSigns(
  before: Json | undefined,
  after: Json | undefined,
  live: Json | undefined,
): readonly ("new" | "old" | "kept")[] {
  if (isJsonEqual(before, after)) return [];
  if (isEmpty(before) && isEmpty(after)) return [];
  if (before === undefined) return live === undefined ? ["old"] : ["new"];
  if (after === undefined) return isStoredAs(before, live) ? ["kept"] : ["new"];
  if (isJsonObject(before) && isJsonObject(after)) {
    return Object.keys({ ...before, ...after }).flatMap((key) =>
      listSigns(before[key], after[key], valueAt(live, key)),
    );
  }
  if (isJsonList(before) && isJsonList(after) && before.length === after.length) {
    return after.flatMap((item, at) => listSigns(before[at], item, listAt(live)[at]));
  }
  const [isOld, isNew] = [hasValue(live, before), hasValue(live, after)];
  return isOld === isNew ? [] : [isNew ? "new" : "old"];
}

function hasValue(live: Json | undefined, value: Json): boolean {
  return isEmpty(value) ? isEmpty(live) : isStoredAs(value, live);
}

/** The API server may not store such a value. */
function isEmpty(value: Json | undefined): boolean {
  return !value || (typeof value === "object" && Object.keys(value).length === 0);
}
