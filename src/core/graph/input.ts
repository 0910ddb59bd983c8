import { type Manifest, placeText, type ScopeOf } from "../manifest/manifest.ts";
import type { PodTemplates } from "../references/pod-references.ts";
import type { Association } from "./associations/catalogue.ts";
import type { VersionPaths } from "./declared-version.ts";
import { indexObjects, type ObjectSet } from "./model/object-set.ts";

/** What a graph is made from. */
export interface GraphInput {
  /** The manifests of one revision, ids unique, in any order. */
  readonly manifests: readonly Manifest[];
  /** The config's associations; they replace built-in ones of the same kind and field. */
  readonly associations: readonly Association[];
  /** Where kinds say their version, as the config has it; left out: in the usual places. */
  readonly versionPaths?: VersionPaths;
  /** Where custom kinds have a pod template; left out: in the usual places. */
  readonly templates?: PodTemplates;
  /** Left out, or without an answer: what the manifests and CRDs of the set show. */
  readonly scopeOf?: ScopeOf;
  /** Whether manifests of the revision are missing, so that nothing may be concluded from what is not there. */
  readonly isPartial?: boolean;
}

export function indexManifests({
  manifests,
  scopeOf,
  isPartial,
  templates,
}: GraphInput): ObjectSet {
  const objects = manifests.map(({ id, body, place }) => ({ id, body, where: placeText(place) }));
  return indexObjects(objects, scopeOf, { isPartial: isPartial === true, templates });
}
