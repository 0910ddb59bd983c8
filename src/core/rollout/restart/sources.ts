import type { Manifest } from "../../manifests/manifest.ts";
import { uniqueBy } from "../../model/base/collections.ts";
import { type JsonObject, objectAt } from "../../model/object/json.ts";
import { kindKey, type ObjectId, objectKey } from "../../model/object/object-id.ts";
import type { Association, AssociationIndex } from "../graph/associations/association-index.ts";
import { type ConfigReference, findConfigReferences } from "../references/config-references.ts";
import { findFieldReferences } from "../references/field-references.ts";
import {
  findInitReferences,
  findStartReferences,
  type KeyReference,
  type ReadKeys,
  unionOfKeys,
} from "./keys.ts";
import type { RestartRules } from "./rules.ts";

/** A Secret or ConfigMap that a workload uses. It combines all references to that object. */
export interface UsedConfigSource {
  readonly kind: ConfigReference["kind"];
  readonly name: string;
  /** All references to it are optional. */
  readonly isOptional: boolean;
  /** The keys that the pods read in any way. */
  readonly readKeys: ReadKeys;
  /** The keys that a container reads only when it starts. */
  readonly startKeys: ReadKeys;
  /** The keys of which a pod keeps the old value: `startKeys`, and the volumes of its init containers. */
  readonly keptKeys: ReadKeys;
  /**
   * Lockstep only labels the custom resource with this object's uid, and leaves restarts to the
   * operator.
   */
  readonly isLabelOnly?: boolean;
}

/** The maximum number of Secrets and ConfigMaps tracked for one workload. Each needs an annotation. */
export const SOURCES_MAX = 200;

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
  return findAllConfigSources(body, templatePath, options).slice(0, SOURCES_MAX);
}

/** Like `findConfigSources`, without the limit. */
export function findAllConfigSources(
  body: JsonObject,
  templatePath: readonly string[],
  { imagePullSecrets }: FindOptions,
): readonly UsedConfigSource[] {
  const spec = objectAt(body, ...templatePath, "spec") ?? {};
  const references = findConfigReferences(spec).filter(
    ({ isImagePullSecret }) => imagePullSecrets || !isImagePullSecret,
  );
  const bySource = Map.groupBy(references, sourceOf);
  const atStart = Map.groupBy(findStartReferences(spec), sourceOf);
  const inInit = Map.groupBy(findInitReferences(spec), sourceOf);
  return uniqueBy(references, sourceOf).map((first) => {
    const all = bySource.get(sourceOf(first)) ?? [];
    const [start = [], init = []] = [atStart, inInit].map((each) => each.get(sourceOf(first)));
    return {
      kind: first.kind,
      name: first.name,
      isOptional: all.every(({ isOptional }) => isOptional),
      readKeys: unionOfKeys(all),
      startKeys: unionOfKeys(start),
      keptKeys: unionOfKeys([...start, ...init]),
    };
  });
}

function sourceOf({ kind, name }: KeyReference): string {
  return `${kind}/${name}`;
}

/** Whether a commit to the source restarts the pods without an opt-in. */
export function isFollowedByDefault(
  { startKeys }: Pick<UsedConfigSource, "startKeys">,
  { watch }: Pick<RestartRules, "watch">,
): boolean {
  return watch === "commits" && startKeys?.length !== 0;
}

/** Whether the status names pods that keep an old value of the source. */
export function isReportedByDefault(
  { keptKeys }: UsedConfigSource,
  { watch }: Pick<RestartRules, "watch">,
): boolean {
  return watch === "commits" && keptKeys?.length !== 0;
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
    .map(({ kind, name }) => ({
      kind,
      name,
      isOptional: false,
      readKeys: undefined,
      startKeys: [],
      keptKeys: [],
      isLabelOnly: true,
    }));
}
