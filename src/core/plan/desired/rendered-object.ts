import { serializeOwnedValues } from "../../drift/owned-values.ts";
import {
  isOwnEntry,
  type ManagerEntry,
  readManagerEntries,
} from "../../drift/ownership/fields/manager-entry.ts";
import {
  encodeValue,
  fieldIdOf,
  findLiveValue,
  setField,
} from "../../manifests/inputs/generated/generated-fields.ts";
import type { WriterOf } from "../../manifests/inputs/kept/copies.ts";
import type { RenderedObject } from "../../manifests/inputs/kept/rendered-strings.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import type { JsonObject, PathSegment } from "../../model/object/json.ts";
import { objectKey } from "../../model/object/object-id.ts";
import { modeOf } from "../model/mode.ts";
import { findSkip } from "../model/skip.ts";
import { findLive, manifestAtKey, NO_HISTORY, type Snapshot } from "../model/snapshot.ts";
import { readAppliedDigest, readWrittenRevision } from "./object-state.ts";

/** Collects what decides the generated values of a manifest. */
export function toRenderedObject(
  manifest: Manifest,
  kept: RenderedObject["kept"],
  snapshot: Snapshot,
): RenderedObject {
  const key = objectKey(manifest.id);
  const applied = findApplied(manifest, snapshot);
  const usesRemoved = snapshot.isRollback === true || applied === manifest;
  const object: RenderedObject = {
    manifest,
    live: findLive(key, snapshot),
    applied: applied === "unread" ? "unknown" : applied,
    kept: new Map([...kept].filter(([, { isRemoved }]) => usesRemoved || !isRemoved)),
    access: findAccess(manifest, snapshot),
    isRollback: snapshot.isRollback,
  };
  const isEnforced = applied !== "none" && object.access === "writable";
  return isEnforced ? { ...object, live: withoutHelmEdits(object) } : object;
}

/** A manual `helm upgrade` generates new random values. Treat them as drift, so that the stored ones are restored. */
function withoutHelmEdits(object: RenderedObject): JsonObject | undefined {
  const { kept, live, manifest } = object;
  if (live === undefined || !readManagerEntries(live).entries.some(isHelm)) return live;
  return (manifest.rendering?.generated ?? []).reduce((result, field) => {
    const text = kept.get(fieldIdOf(manifest.body, field.path))?.text;
    const isHelmEdit = text !== undefined && findOwners(object, field.path)?.some(isHelm);
    return isHelmEdit ? setField(result, field.path, encodeValue(field, text)) : result;
  }, live);
}

function isHelm({ manager }: ManagerEntry): boolean {
  return manager === "helm";
}

/** The field managers of a generated field, if it is live. They are found by its value, which is random enough. */
function findOwners(
  { manifest, live = {} }: RenderedObject,
  path: readonly PathSegment[],
): readonly ManagerEntry[] | undefined {
  const value = findLiveValue(manifest.body, live, path);
  if (value === undefined) return undefined;
  return readManagerEntries(live).entries.filter((entry) =>
    serializeOwnedValues(live, entry).includes(JSON.stringify(value)),
  );
}

export function findWriter(
  object: RenderedObject,
  path: readonly PathSegment[],
  { rules }: Snapshot,
): ReturnType<WriterOf> {
  const owners = findOwners(object, path);
  if (owners?.some((entry) => isOwnEntry(entry, rules.manager)) === false) return "other";
  return (owners?.length ?? 0) > 1 ? "both" : "lockstep";
}

/** `unread`: the planner has yet to ask for the manifest. */
function findApplied(manifest: Manifest, snapshot: Snapshot): RenderedObject["applied"] | "unread" {
  const { desired, earlierManifests, rules } = snapshot;
  const key = objectKey(manifest.id);
  const live = findLive(key, snapshot);
  const history = snapshot.history.get(key) ?? NO_HISTORY;
  const revision = live
    ? readWrittenRevision(live, history.appliedRevision, rules)
    : history.appliedRevision;
  if (!revision || (live && !snapshot.members.has(key))) return "none";
  const digest = readAppliedDigest(live, history, rules);
  if (digest === manifest.digest) return manifest;
  if (digest === undefined && revision === desired.revision) return "unknown";
  const earlier = earlierManifests.get(manifestAtKey(key, revision, digest));
  if (earlier === undefined) return "unread";
  return typeof earlier === "object" ? earlier : "unknown";
}

/** Whether a change to the object's generated values would be applied. */
function findAccess(manifest: Manifest, snapshot: Snapshot): RenderedObject["access"] {
  const { hook } = manifest;
  const { rules, nowMs, observations } = snapshot;
  const observation = observations.get(objectKey(manifest.id));
  const { mode } = modeOf(manifest, rules);
  if (observation?.kind === "unreadable") return "unknown";
  if (observation?.kind !== "present") {
    const mayStayAbsent =
      mode === "off" || mode === "observe" || hook?.isTask === true || isInstallOnly(manifest);
    return mayStayAbsent ? "optional" : "writable";
  }
  if (mode === "create-only") return mode;
  const { skip } = findSkip(observation.object, rules, nowMs, manifest.body);
  if (mode !== "enforce" || skip !== undefined) return "frozen";
  return isInstallOnly(manifest) ? "install-only" : "writable";
}

function isInstallOnly({ hook }: Manifest): boolean {
  return hook?.isTask === false && !hook.operations.includes("upgrade");
}
