import type { Lint, Manifest } from "../../manifest/manifest.ts";
import { canonicalText, type JsonObject } from "../../object/json.ts";
import { isEmptySet } from "../../ownership/fields/field-set.ts";
import { isOwnEntry, readManagerEntries } from "../../ownership/fields/manager-entry.ts";
import { shapeOf } from "../../ownership/fields/merge-shape.ts";
import { valueIn } from "../../ownership/fields/resolution.ts";
import { indexAutoscalers } from "../../released/autoscalers.ts";
import { describeRelease } from "../../released/lints.ts";
import { withLiveValues, withoutCopiedValues } from "../../released/live-values.ts";
import { findOwnedReleases } from "../../released/released-path.ts";
import type { Released, ReleaseGrounds } from "../../released/releases.ts";
import { replaceReleased } from "../../released/replacement.ts";
import type { Desired, Look, StackRules } from "../model/look.ts";
import { buildIntent, type Intent, labelBody, type Stamp, stampBody } from "./intent.ts";

/** An intent without its released paths, and what the author of the manifest should know of them. */
export interface ReleasedIntent {
  readonly intent: Intent;
  readonly lints: readonly Lint[];
  /** Our entry still owns released paths. */
  readonly hasOwnedReleases: boolean;
}

/** The intent of a manifest at a commit, minus the paths that are released on the live object. */
export function releaseIntent(
  manifest: Manifest,
  stamp: Stamp,
  { live, released }: { readonly live: JsonObject | undefined; readonly released: Released },
): ReleasedIntent {
  const whole = buildIntent(manifest, stamp);
  if (
    released.paths.length === 0 &&
    released.atomic.length === 0 &&
    released.overruled === undefined
  ) {
    return { intent: whole, lints: [], hasOwnedReleases: false };
  }

  const entries = live === undefined ? [] : readManagerEntries(live).entries;
  const how = {
    released: released.paths.filter(({ kind }) => kind !== "copied"),
    shape: shapeOf(entries.map(({ fields }) => fields)),
    choose: () => undefined,
  };
  const { body } = replaceReleased(manifest.body, how);
  const { places } = replaceReleased(manifest.body, { ...how, released: released.paths });
  const labelled = labelBody(body, stamp.rules);
  const applied = live === undefined ? labelled : withLiveValues(labelled, live, released.paths);
  function expectedOn(object: JsonObject): JsonObject {
    const kept = replaceReleased(whole.created, {
      ...how,
      choose: (path) => valueIn(object, path),
    });
    return withLiveValues(kept.body, object, released.paths);
  }
  const intent: Intent = {
    ...whole,
    body: stampBody(applied, whole.revision, manifest.digest),
    expected: live === undefined ? whole.created : expectedOn(live),
    hash: stamp.digest(canonicalText(withoutCopiedValues(labelled, released.paths))),
  };
  const own = entries.find((each) => isOwnEntry(each, stamp.rules.manager));
  return {
    intent,
    lints: describeRelease(manifest, released, places),
    hasOwnedReleases:
      own !== undefined && !isEmptySet(findOwnedReleases(own.fields, released.paths)),
  };
}

/** What decides which paths are released: autoscalers in Git and in the cluster; one that Git drops counts as long as it lives. */
export function findReleaseGrounds({
  autoscalers,
  desired,
  nowMs,
  rules,
}: Pick<Look, "autoscalers" | "nowMs"> & {
  readonly desired: Pick<Desired, "manifests">;
  readonly rules: StackRules;
}): ReleaseGrounds {
  const inGit = desired.manifests.map(({ body }) => body);
  return {
    autoscalers: indexAutoscalers([...inGit, ...autoscalers.live], rules.autoscalers),
    unlisted: autoscalers.unlisted,
    replicasPaths: autoscalers.replicasPaths,
    ignore: rules.ignore,
    ownership: rules,
    nowMs,
  };
}
