import type { Manifest } from "../../manifests/manifest.ts";
import { uniqueBy } from "../../model/base/collections.ts";
import { groupBy } from "../../model/base/group-by.ts";
import { type JsonObject, objectAt } from "../../model/object/json.ts";
import { kindKey, type ObjectId, objectKey } from "../../model/object/object-id.ts";
import type { Association, AssociationIndex } from "../graph/associations/association-index.ts";
import { type ConfigReference, findConfigReferences } from "../references/config-references.ts";
import { findFieldReferences } from "../references/field-references.ts";

/** A Secret or ConfigMap that a workload uses. It combines all references to that object. */
export interface UsedConfigSource {
  readonly kind: ConfigReference["kind"];
  readonly name: string;
  /** All references to it are optional. */
  readonly isOptional: boolean;
  /** Where it is referenced, such as `volume config`. */
  readonly places: readonly string[];
  /**
   * Lockstep only labels the custom resource with this object's uid, and leaves restarts to the
   * operator.
   */
  readonly isLabelOnly?: boolean;
}

/** The maximum number of Secrets and ConfigMaps tracked for one workload. Each needs an annotation. */
const SOURCES_MAX = 200;

interface FoundSources {
  readonly used: readonly UsedConfigSource[];
  /** The number of sources beyond the limit. */
  readonly unwatchedCount: number;
}

const NO_SOURCES: FoundSources = { used: [], unwatchedCount: 0 };

interface FindOptions {
  /** Whether image pull secrets count. */
  readonly imagePullSecrets: boolean;
}

/** The Secrets and ConfigMaps that a pod template uses, up to the limit. */
export function findConfigSources(
  body: JsonObject,
  templatePath: readonly string[],
  options: FindOptions,
): readonly UsedConfigSource[] {
  return findConfigSourcesWithOverflow(body, templatePath, options).used;
}

/** Like `findConfigSources`, but also counts the sources beyond the limit. */
export function findConfigSourcesWithOverflow(
  body: JsonObject,
  templatePath: readonly string[],
  { imagePullSecrets }: FindOptions,
): FoundSources {
  const spec = objectAt(body, ...templatePath, "spec");
  if (spec === undefined) return NO_SOURCES;
  const references = findConfigReferences(spec).filter(
    ({ isImagePullSecret }) => imagePullSecrets || !isImagePullSecret,
  );
  const allSources = [
    ...groupBy(references, ({ kind, name }) => `${kind}/${name}`).values(),
  ].flatMap((group) => mergeReferences(group));
  const used = allSources.slice(0, SOURCES_MAX);
  return { used, unwatchedCount: allSources.length - used.length };
}

function mergeReferences(group: readonly ConfigReference[]): readonly UsedConfigSource[] {
  const [first] = group;
  if (first === undefined) return [];
  return [
    {
      kind: first.kind,
      name: first.name,
      isOptional: group.every(({ isOptional }) => isOptional),
      places: [...new Set(group.map(({ location }) => location))],
    },
  ];
}

/**
 * The fields in which a custom resource names Secrets and ConfigMaps for its operator
 * (`secrets.references`). Lockstep never restarts pods for them.
 */
export function configReferenceFieldsOf(
  id: ObjectId,
  associationIndex: AssociationIndex,
): readonly Association[] {
  return associationIndex.get(kindKey(id)).filter(({ selector }) => selector === "source");
}

/**
 * The Secrets and ConfigMaps for which a custom resource gets a uid label: those that it references
 * in its own namespace. Fields that set `uidLabel: false` or require an annotation are skipped.
 */
export function findOperatorSources(
  manifest: Manifest,
  associationIndex: AssociationIndex,
): readonly UsedConfigSource[] {
  const references = configReferenceFieldsOf(manifest.id, associationIndex)
    .filter(({ uidLabel, annotation }) => uidLabel !== false && annotation === undefined)
    .flatMap((entry) => findFieldReferences(manifest, entry))
    .filter(({ id }) => id.namespace === manifest.id.namespace);
  return uniqueBy(
    references.map(({ id }) => id),
    objectKey,
  )
    .slice(0, SOURCES_MAX)
    .map(({ kind, name }) => ({ kind, name, isOptional: false, places: [], isLabelOnly: true }));
}
