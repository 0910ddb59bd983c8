import { uniqueBy } from "../base/collections.ts";
import { groupBy } from "../base/group-by.ts";
import type { Association, Catalogue } from "../graph/associations/catalogue.ts";
import type { Manifest } from "../manifest/manifest.ts";
import { type JsonObject, objectAt } from "../object/json.ts";
import { kindKey, type ObjectId, objectKey } from "../object/object-id.ts";
import { findFieldReferences } from "../references/field-references.ts";
import { findSourceReferences, type SourceReference } from "../references/source-reference.ts";

/** A Secret or ConfigMap that a workload uses, once for all the places that name it. */
export interface UsedSource {
  readonly kind: SourceReference["kind"];
  readonly name: string;
  /** All that name it are optional. */
  readonly isOptional: boolean;
  readonly places: readonly string[];
  /** Its operator handles changes, so only its uid is recorded. */
  readonly isLabelOnly?: boolean;
}

/** Sources of one workload that are looked at; each is an annotation of it. */
const SOURCES_MAX = 200;

interface Found {
  readonly used: readonly UsedSource[];
  /** How many more there are. */
  readonly leftOut: number;
}

const NOTHING_FOUND: Found = { used: [], leftOut: 0 };

interface FindOptions {
  /** Whether image pull secrets count. */
  readonly imagePullSecrets: boolean;
}

/** The sources that a pod template uses, the first ones of many. Image pull secrets count only where they are asked for. */
export function findSources(
  body: JsonObject,
  template: readonly string[],
  options: FindOptions,
): readonly UsedSource[] {
  return searchSources(body, template, options).used;
}

/** The same, and how many sources it uses beyond those that are looked at. */
export function searchSources(
  body: JsonObject,
  template: readonly string[],
  { imagePullSecrets }: FindOptions,
): Found {
  const spec = objectAt(body, ...template, "spec");
  if (spec === undefined) return NOTHING_FOUND;
  const references = findSourceReferences(spec).filter(
    ({ pullsImages }) => imagePullSecrets || !pullsImages,
  );
  const all = [...groupBy(references, ({ kind, name }) => `${kind}/${name}`).values()].flatMap(
    (group) => describe(group),
  );
  const used = all.slice(0, SOURCES_MAX);
  return { used, leftOut: all.length - used.length };
}

function describe(group: readonly SourceReference[]): readonly UsedSource[] {
  const [first] = group;
  if (first === undefined) return [];
  return [
    {
      kind: first.kind,
      name: first.name,
      isOptional: group.every(({ isOptional }) => isOptional),
      places: [...new Set(group.map(({ place }) => place))],
    },
  ];
}

/** The fields of a kind that name Secrets and ConfigMaps for its operator. Lockstep never restarts pods for them. */
export function sourceFieldsOf(id: ObjectId, catalogue: Catalogue): readonly Association[] {
  return catalogue.get(kindKey(id)).filter(({ selector }) => selector === "source");
}

/** The Secrets and ConfigMaps of a custom resource's own namespace for which it can carry the uid label. */
export function findOperatorSources(
  manifest: Manifest,
  catalogue: Catalogue,
): readonly UsedSource[] {
  const found = sourceFieldsOf(manifest.id, catalogue)
    .filter(({ uidLabel, annotation }) => uidLabel !== false && annotation === undefined)
    .flatMap((entry) => findFieldReferences(manifest, entry))
    .filter(({ id }) => id.namespace === manifest.id.namespace);
  return uniqueBy(
    found.map(({ id }) => id),
    objectKey,
  )
    .slice(0, SOURCES_MAX)
    .map(({ kind, name }) => ({ kind, name, isOptional: false, places: [], isLabelOnly: true }));
}
