import type { AdoptableDrift } from "../../core/drift/adopt/adoption.ts";
import { withLiveValues } from "../../core/edits/proposals/edited-object.ts";
import { objectOf } from "../../core/edits/proposals/proposal.ts";
import type { Manifest } from "../../core/manifests/manifest.ts";
import { indexOfKey } from "../../core/manifests/parsing/reassembly.ts";
import { type ObjectId, objectKey } from "../../core/model/object/object-id.ts";
import { findVersionConflict } from "../../core/plan/stacks/graph/versions.ts";
import { declaredVersion, type VersionPaths } from "../../core/rollout/graph/declared-version.ts";
import { type Edge, unmergeEdge } from "../../core/rollout/graph/model/edge.ts";
import { parseVersion, type Version } from "../../core/rollout/versions/version.ts";

interface Commit {
  /** Sorted by key. */
  readonly manifests: readonly Manifest[];
  readonly edges: readonly Edge[];
  readonly versionPaths: VersionPaths;
}

/**
 * Finds the edits of a version that would close a gate for good, if all these edits were adopted.
 * @returns for each, the object at the gate's other end.
 */
export function findGateClosingEdits<Edit extends readonly AdoptableDrift[]>(
  edits: readonly Edit[],
  { manifests, edges, versionPaths }: Commit,
): ReadonlyMap<Edit, ObjectId> {
  const byObject = Map.groupBy(edits, (drifts) => objectOf({ drifts }));
  function editsOf(id: ObjectId): readonly Edit[] {
    return byObject.get(objectKey(id)) ?? [];
  }
  function versionOf(id: ObjectId, adopted: readonly Edit[]): Version | undefined {
    const manifest = manifests[indexOfKey(manifests, objectKey(id))];
    const drifts = adopted.flatMap((edit): readonly AdoptableDrift[] => edit);
    const text = manifest && declaredVersion(withLiveValues(manifest, drifts).body, versionPaths);
    return text === undefined ? undefined : parseVersion(text);
  }
  function isClosed(edge: Edge, adopted: (id: ObjectId) => readonly Edit[]): boolean {
    const [dependent, target] = [edge.dependent, edge.target].map((id) =>
      versionOf(id, adopted(id)),
    );
    return findVersionConflict(edge, dependent, target) !== undefined;
  }
  const closed = edges
    .filter(({ dependent, target }) => editsOf(dependent).length + editsOf(target).length > 0)
    .flatMap(unmergeEdge)
    .filter((edge) => !edge.informational && isClosed(edge, editsOf) && !isClosed(edge, () => []));
  return new Map(
    closed
      .flatMap(({ dependent, target }) => [
        [dependent, target] as const,
        [target, dependent] as const,
      ])
      .flatMap(([id, other]) =>
        editsOf(id)
          .filter((edit) => versionOf(id, [edit])?.text !== versionOf(id, [])?.text)
          .map((edit) => [edit, other] as const),
      ),
  );
}
