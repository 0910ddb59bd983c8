import { findCreator } from "../../drift/created/creator.ts";
import { isEmptySet } from "../../drift/ownership/fields/field-set.ts";
import { isOwnEntry, readManagerEntries } from "../../drift/ownership/fields/manager-entry.ts";
import { shapeOf } from "../../drift/ownership/fields/merge-shape.ts";
import { valueIn } from "../../drift/ownership/fields/resolution.ts";
import { indexAutoscalers, mayScaleToZero } from "../../drift/unmanaged/autoscalers.ts";
import type { UnmanagedPathInputs, UnmanagedPaths } from "../../drift/unmanaged/detection.ts";
import { withLiveValues, withoutCopiedValues } from "../../drift/unmanaged/live-values.ts";
import { withSharedItems } from "../../drift/unmanaged/platform-objects.ts";
import { replaceUnmanaged } from "../../drift/unmanaged/replacement.ts";
import { filterUnmanaged } from "../../drift/unmanaged/unmanaged-path.ts";
import { warnOfUnmanagedPaths } from "../../drift/unmanaged/warnings.ts";
import type { Manifest, Warning } from "../../manifests/manifest.ts";
import { canonicalText, type JsonObject } from "../../model/object/json.ts";
import { idOf } from "../../model/object/live-object.ts";
import { objectKey } from "../../model/object/object-id.ts";
import type { DesiredState } from "../../revisions/desired-state.ts";
import type { Snapshot, StackRules } from "../model/snapshot.ts";
import {
  buildDesiredObject,
  type DesiredInputs,
  type DesiredObject,
  withRevisionAnnotations,
  withStackLabels,
} from "./desired-object.ts";
import { markedReleaseOf, withHelmMarks } from "./helm-marks.ts";

/**
 * A desired object without its unmanaged paths, and the warnings about them. A path is unmanaged if
 * a controller sets it, such as an autoscaler, or if an `ignore` rule covers it.
 */
export interface DesiredWithoutUnmanaged {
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
  inGit: Manifest,
  inputs: DesiredInputs,
  live: JsonObject | undefined,
  unmanaged: UnmanagedPaths,
): DesiredWithoutUnmanaged {
  const release = markedReleaseOf(inputs.rules);
  const manifest =
    release === undefined
      ? inGit
      : inputs.memos.call(withHelmMarks, inGit, release.name, release.namespace);
  const fullDesired = buildDesiredObject(manifest, inputs);
  if (
    unmanaged.paths.length === 0 &&
    unmanaged.atomicAncestors.length === 0 &&
    unmanaged.sharedList === undefined &&
    unmanaged.revertedInStrictMode === undefined
  ) {
    return { desired: fullDesired, warnings: [], ownsUnmanagedPaths: false };
  }

  const entries = live === undefined ? [] : readManagerEntries(live).entries;
  // An apply cannot omit `copied` paths. They stay in the body, where `withLiveValues` sets them to
  // their live values.
  const options = {
    unmanaged: unmanaged.paths.filter(({ kind }) => kind !== "copied"),
    shape: shapeOf(entries.map(({ fields }) => fields)),
    choose: () => undefined,
  };
  const { body } = replaceUnmanaged(manifest.body, options);
  const allPaths = { ...options, unmanaged: unmanaged.paths };
  const { unmanagedValues } = replaceUnmanaged(manifest.body, allPaths);
  const labelledBody = withStackLabels(body, inputs.rules);
  const applyBody =
    live === undefined ? labelledBody : withLiveValues(labelledBody, live, unmanaged.paths);
  function expectedOn(object: JsonObject): JsonObject {
    const withLiveUnmanaged = replaceUnmanaged(fullDesired.created, {
      ...options,
      choose: (path) => valueIn(object, path),
    });
    return withLiveValues(withLiveUnmanaged.body, object, unmanaged.paths);
  }
  const desired: DesiredObject = {
    ...fullDesired,
    body: withRevisionAnnotations(
      withSharedItems(applyBody, unmanaged.sharedList),
      fullDesired.revision,
      manifest.digest,
    ),
    expected:
      live === undefined
        ? fullDesired.created
        : withSharedItems(expectedOn(live), unmanaged.sharedList),
    hash: inputs.digest(canonicalText(withoutCopiedValues(labelledBody, unmanaged.paths))),
  };
  const ownEntry = entries.find((each) => isOwnEntry(each, inputs.rules.manager));
  return {
    desired,
    warnings: warnOfUnmanagedPaths(manifest, unmanaged, unmanagedValues),
    ownsUnmanagedPaths:
      ownEntry !== undefined && !isEmptySet(filterUnmanaged(ownEntry.fields, unmanaged.paths)),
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
  const bodies = [...desired.manifests.map(({ body }) => body), ...autoscalers.live];
  const handMade = autoscalers.live
    .filter((each) => findCreator(each, rules) !== undefined)
    .map((each) => objectKey(idOf(each)));
  return {
    handMadeScalers: new Set(handMade).difference(
      new Set(desired.manifests.map(({ id }) => objectKey(id))),
    ),
    autoscalers: indexAutoscalers(bodies, rules.autoscalers),
    zeroScalers: indexAutoscalers(bodies.filter(mayScaleToZero), rules.autoscalers),
    autoscalerListErrors: autoscalers.listFailed,
    configuredAutoscalers: rules.autoscalers,
    replicasPaths: autoscalers.replicasPaths,
    ignore: rules.ignore,
    ignoreMarks: rules.ignoreMarks,
    ownership: rules,
    nowMs,
  };
}
