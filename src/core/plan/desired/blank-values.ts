import { describeLookup, type Lookup } from "../../manifests/render/lookup.ts";
import type { Problem } from "../../model/base/problem.ts";
import { objectAt, valueAt } from "../../model/object/json.ts";
import { isSecret } from "../../model/object/kind-family.ts";
import { annotationOf, idOf } from "../../model/object/live-object.ts";
import { type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import type { Snapshot } from "../model/snapshot.ts";

/**
 * Holds a Secret that someone created for a chart, if the chart looks it up and renders a key that it lacks as
 * empty. That would be an empty password. A Secret that Helm or the stack has applied has the keys that it needs.
 */
export function withBlankValuesHeld(snapshot: Snapshot, lookups: readonly Lookup[]): Snapshot {
  const held = lookups.flatMap((lookup) => findBlankValues(lookup, snapshot));
  if (held.length === 0) return snapshot;
  const { desired } = snapshot;
  const graph = { ...desired.graph, refused: new Map([...desired.graph.refused, ...held]) };
  return { ...snapshot, desired: { ...desired, graph } };
}

function findBlankValues(
  lookup: Lookup,
  { desired, members }: Snapshot,
): readonly (readonly [ObjectKey, readonly Problem[]])[] {
  const [secret] = lookup.objects;
  if (secret === undefined || lookup.name === "" || !isSecret(secret)) return [];
  const key = objectKey(idOf(secret));
  if (members.has(key) || annotationOf(secret, "meta.helm.sh/release-name")) return [];
  const manifest = desired.manifests.find(({ id }) => objectKey(id) === key);
  const { body } = manifest ?? {};
  const blank = Object.entries({ ...objectAt(body, "data"), ...objectAt(body, "stringData") })
    .filter(([name, value]) => (value ?? "") === "" && valueAt(secret, "data", name) === undefined)
    .map(([name]) => name);
  if (manifest === undefined || blank.length === 0) return [];
  const problem = {
    where: manifest.location.file,
    what: `${key}: the chart would write an empty ${blank.join(", ")}, which its ${describeLookup(lookup)} does not find`,
    expected:
      "each such key in the live Secret, even if it is meant to be empty, or in the chart's values",
  };
  return [[key, [problem]]];
}
