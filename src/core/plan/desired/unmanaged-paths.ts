import { isEmptySet } from "../../drift/ownership/fields/field-set.ts";
import { isOwnEntry, readManagerEntries } from "../../drift/ownership/fields/manager-entry.ts";
import { shapeOf } from "../../drift/ownership/fields/merge-shape.ts";
import { valueIn } from "../../drift/ownership/fields/resolution.ts";
import { indexAutoscalers } from "../../drift/unmanaged/autoscalers.ts";
import type { UnmanagedPathInputs, UnmanagedPaths } from "../../drift/unmanaged/detection.ts";
import { withLiveValues, withoutCopiedValues } from "../../drift/unmanaged/live-values.ts";
import { replaceUnmanaged } from "../../drift/unmanaged/replacement.ts";
import { filterUnmanaged } from "../../drift/unmanaged/unmanaged-path.ts";
import { warnOfUnmanagedPaths } from "../../drift/unmanaged/warnings.ts";
import type { Manifest, Warning } from "../../manifests/manifest.ts";
import { canonicalText, type JsonObject } from "../../model/object/json.ts";
import type { DesiredState, Snapshot, StackRules } from "../model/snapshot.ts";
import {
  buildDesiredObject,
  type DesiredInputs,
  type DesiredObject,
  labelBody,
  stampBody,
} from "./desired-object.ts";

/** A desired object without its unmanaged paths, and the warnings about them. */
export interface ManagedObject {
  readonly desired: DesiredObject;
  readonly warnings: readonly Warning[];
  /** Our Apply entry still owns unmanaged paths. */
  readonly ownsUnmanagedPaths: boolean;
}

/**
 * The desired object of a manifest at a commit, without the paths that are unmanaged on the live
 * object.
 */
export function withoutUnmanagedPaths(
  manifest: Manifest,
  stamp: DesiredInputs,
  {
    live,
    unmanaged,
  }: { readonly live: JsonObject | undefined; readonly unmanaged: UnmanagedPaths },
): ManagedObject {
  const whole = buildDesiredObject(manifest, stamp);
  if (
    unmanaged.paths.length === 0 &&
    unmanaged.atomic.length === 0 &&
    unmanaged.overruled === undefined
  ) {
    return { desired: whole, warnings: [], ownsUnmanagedPaths: false };
  }

  const entries = live === undefined ? [] : readManagerEntries(live).entries;
  const how = {
    unmanaged: unmanaged.paths.filter(({ kind }) => kind !== "copied"),
    shape: shapeOf(entries.map(({ fields }) => fields)),
    choose: () => undefined,
  };
  const { body } = replaceUnmanaged(manifest.body, how);
  const { places } = replaceUnmanaged(manifest.body, { ...how, unmanaged: unmanaged.paths });
  const labelled = labelBody(body, stamp.rules);
  const applied = live === undefined ? labelled : withLiveValues(labelled, live, unmanaged.paths);
  function expectedOn(object: JsonObject): JsonObject {
    const kept = replaceUnmanaged(whole.created, {
      ...how,
      choose: (path) => valueIn(object, path),
    });
    return withLiveValues(kept.body, object, unmanaged.paths);
  }
  const desired: DesiredObject = {
    ...whole,
    body: stampBody(applied, whole.revision, manifest.digest),
    expected: live === undefined ? whole.created : expectedOn(live),
    hash: stamp.digest(canonicalText(withoutCopiedValues(labelled, unmanaged.paths))),
  };
  const own = entries.find((each) => isOwnEntry(each, stamp.rules.manager));
  return {
    desired,
    warnings: warnOfUnmanagedPaths(manifest, unmanaged, places),
    ownsUnmanagedPaths:
      own !== undefined && !isEmptySet(filterUnmanaged(own.fields, unmanaged.paths)),
  };
}

/**
 * The inputs that decide which paths are unmanaged. An autoscaler counts if it is in Git or in the
 * cluster.
 */
export function findUnmanagedPathInputs({
  autoscalers,
  desired,
  nowMs,
  rules,
}: Pick<Snapshot, "autoscalers" | "nowMs"> & {
  readonly desired: Pick<DesiredState, "manifests">;
  readonly rules: StackRules;
}): UnmanagedPathInputs {
  const inGit = desired.manifests.map(({ body }) => body);
  return {
    autoscalers: indexAutoscalers([...inGit, ...autoscalers.live], rules.autoscalers),
    listFailed: autoscalers.listFailed,
    replicasPaths: autoscalers.replicasPaths,
    ignore: rules.ignore,
    ownership: rules,
    nowMs,
  };
}
