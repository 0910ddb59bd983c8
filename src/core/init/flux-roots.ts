// The live Kustomizations and HelmReleases that nothing declares.

import { FLUX_SYSTEM, GROUPS } from "../compat/flux/names.ts";
import type { ConfiguredRoot } from "../config/roots.ts";
import { entryOf } from "../config/values/entries.ts";
import { repositoryKey } from "../config/values/git.ts";
import { type JsonObject, listAt, objectAt, textAt, valueAt } from "../model/object/json.ts";
import { idOf, labelOf } from "../model/object/live-object.ts";

/** The kinds that apply objects, with the prefix of the `name` and `namespace` labels that they add. */
const APPLIER_LABELS: ReadonlyMap<string, string> = new Map([
  ["Kustomization", GROUPS.kustomize],
  ["HelmRelease", GROUPS.helm],
  ["ResourceSet", `resourceset.${GROUPS.operator}`],
]);

/**
 * The other live object of Flux that applies this one. The labels stay when an object leaves a folder
 * that is not pruned, so an inventory must list it too.
 * Source: `ResourceRef` in api/v1/inventory_types.go of github.com/fluxcd/kustomize-controller.
 */
export function findApplier(body: JsonObject, live: readonly JsonObject[]): JsonObject | undefined {
  const { group, kind, namespace, name } = idOf(body);
  const appliers = [...APPLIER_LABELS].map(([applierKind, prefix]) =>
    [applierKind, labelOf(body, `${prefix}/namespace`), labelOf(body, `${prefix}/name`)].join("/"),
  );
  const inventoryId = [namespace, name, group, kind].join("_");
  return live.find((each) => {
    if (each === body || !appliers.includes(entryOf(idOf(each)))) return false;
    const entries = listAt(each, "status", "inventory", "entries");
    return entries.length === 0 || entries.some((entry) => textAt(entry, "id") === inventoryId);
  });
}

/** The Kustomizations and HelmReleases that no other live object applies. */
export function findUnappliedObjects(live: readonly JsonObject[]): readonly JsonObject[] {
  return live.filter(
    (each) =>
      ["Kustomization", "HelmRelease"].includes(idOf(each).kind) &&
      valueAt(each, "metadata", "deletionTimestamp") === undefined &&
      findApplier(each, live) === undefined,
  );
}

/**
 * Whether a stack stands for all of this Flux, and not for a part of it or for another cluster.
 * @param own The entry of the live object that applies the stack's folder, if there is one.
 */
export function coversCluster(
  live: readonly JsonObject[],
  url: string,
  own: string | undefined,
): boolean {
  const byEntry = new Map(live.map((each) => [entryOf(idOf(each)), each]));
  const ownObject = byEntry.get(own ?? "");
  if (ownObject !== undefined) return findApplier(ownObject, live) === undefined;
  return (
    !byEntry.has(`Kustomization/${FLUX_SYSTEM}/${FLUX_SYSTEM}`) &&
    live.some((each) => repositoryKey(textAt(each, "spec", "url") ?? "") === repositoryKey(url))
  );
}

export function copyAsRoot(body: JsonObject): ConfiguredRoot {
  const { kind, name, namespace } = idOf(body);
  return { kind, name, namespace, spec: objectAt(body, "spec") ?? {} };
}
