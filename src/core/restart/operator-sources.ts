import { uniqueBy } from "../base/collections.ts";
import { memoize } from "../base/memoize.ts";
import { type Association, resolveCatalogue } from "../graph/associations/catalogue.ts";
import type { Manifest } from "../manifest/manifest.ts";
import { kindKey, type ObjectId, objectKey } from "../object/object-id.ts";
import { findFieldReferences } from "../references/field-references.ts";
import { SOURCES_MAX, type UsedSource } from "./sources.ts";

/** The fields of a kind that name Secrets and ConfigMaps for its operator. Lockstep never restarts pods for them. */
export function sourceFieldsOf(
  id: ObjectId,
  associations: readonly Association[],
): readonly Association[] {
  const entries = resolveCatalogue(associations).get(kindKey(id));
  return entries.filter(({ selector }) => selector === "source");
}

/** The Secrets and ConfigMaps of a custom resource's own namespace for which it can carry the uid label. */
export const findOperatorSources = memoize(
  (manifest: Manifest, associations: readonly Association[]): readonly UsedSource[] => {
    const found = sourceFieldsOf(manifest.id, associations)
      .filter(({ uidLabel, annotation }) => uidLabel !== false && annotation === undefined)
      .flatMap((entry) => findFieldReferences(manifest, entry))
      .filter(({ id }) => id.namespace === manifest.id.namespace);
    return uniqueBy(
      found.map(({ id }) => id),
      objectKey,
    )
      .slice(0, SOURCES_MAX)
      .map(({ kind, name }) => ({ kind, name, isOptional: false, places: [], isLabelOnly: true }));
  },
);
