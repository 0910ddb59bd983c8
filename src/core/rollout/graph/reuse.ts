import { formatLocation, type Manifest } from "../../manifests/manifest.ts";
import { findDifferingIndexes } from "../../model/base/memoize.ts";
import { valueAt } from "../../model/object/json.ts";
import { podTemplateOf } from "../../model/object/live-object.ts";
import { kindKey, objectKey } from "../../model/object/object-id.ts";
import { findConfigReferences } from "../references/config-references.ts";
import { findPodSpecs } from "../references/pod-references.ts";
import { type AssociationIndex, indexAssociations } from "./associations/association-index.ts";
import { declaredVersion } from "./declared-version.ts";
import type { GraphInput } from "./input.ts";
import type { Graph } from "./model/edge.ts";
import { findPrerequisites } from "./structure/prerequisites.ts";

/**
 * Whether `graph`, which was built from the manifests `before`, is certain to equal
 * `buildGraph(input)`. `before` and `input.manifests` must be sorted by key, and the rest of
 * `input` must be unchanged.
 */
export function isGraphReusable(
  graph: Graph,
  before: readonly Manifest[],
  input: GraphInput,
): boolean {
  if (before.length !== input.manifests.length) return false;
  const associations = indexAssociations(input.associations);
  const warningLocations = new Set(graph.warnings.map(({ where }) => where));
  return findDifferingIndexes(before, input.manifests).every((index) => {
    const [old, manifest] = [before[index], input.manifests[index]];
    if (old === undefined || manifest === undefined) return false;
    // Errors and warnings quote locations and values, which may have changed.
    if (graph.refused.has(objectKey(old.id))) return false;
    if (warningLocations.has(formatLocation(old.location))) return false;
    return graphInputsOf(old, associations, input) === graphInputsOf(manifest, associations, input);
  });
}

/**
 * Everything that `buildGraph` reads from an object. Extend this when you add a new kind of edge.
 * `twins` are the hooks that have the same id as the object.
 */
function graphInputsOf(
  { id, body, hook, twins }: Manifest,
  associationIndex: AssociationIndex,
  { templates = new Map(), versionPaths = new Map() }: GraphInput,
): string {
  if (id.kind === "CustomResourceDefinition" || associationIndex.has(kindKey(id))) {
    return JSON.stringify([id, hook, twins, body]);
  }
  return JSON.stringify([
    id,
    hook,
    twins,
    body["apiVersion"],
    body["metadata"],
    podTemplateOf(body)?.["metadata"],
    // kapp's `{crd-group}` and `{crd-kind}` placeholders read `spec.group` and `spec.names` of
    // any kind.
    ["selector", "group", "names"].map((field) => valueAt(body, "spec", field)),
    findPrerequisites({ id, body, where: "" }, templates),
    findPodSpecs({ id, body }, templates)
      .flatMap(findConfigReferences)
      .map(({ isOptional, isImagePullSecret }) => [isOptional, isImagePullSecret]),
    declaredVersion(body, versionPaths) === undefined,
  ]);
}
