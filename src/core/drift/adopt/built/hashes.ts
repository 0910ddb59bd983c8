import { scalarStringsOf } from "../../../manifests/inputs/secret-values.ts";
import type { ParsedManifest } from "../../../manifests/manifest.ts";
import { isJsonList, isJsonObject, type Json, valueAt } from "../../../model/object/json.ts";
import { objectKey } from "../../../model/object/object-id.ts";
import type { AdoptableDrift } from "../adoption.ts";

/**
 * A hexadecimal digest, which a chart may have cut short, or the suffix of a kustomize generator.
 * @see https://github.com/kubernetes-sigs/kustomize/blob/master/api/hasher/hasher.go
 */
const HASH = /(?<![0-9A-Za-z])(?:[0-9a-f]{8,}|[245-9bcdfghkmt]{10})(?![0-9A-Za-z])/g;

/** The words in a value that look like a hash. The render computes those that no input has. */
export function hashesIn(value: Json | undefined): readonly string[] {
  return scalarStringsOf(value).flatMap((text) => text.match(HASH) ?? []);
}

export function maskHashes(text: string): string {
  return text.replaceAll(HASH, (hash) => "#".repeat(hash.length));
}

/** Whether an edit puts another hash in the place of a computed one, as `kubectl rollout undo` does. */
export function replacesHash(
  { rendered, live }: Record<"rendered" | "live", Json | undefined>,
  computed: readonly string[],
): boolean {
  const [before, after] = [hashesIn(rendered), hashesIn(live)];
  return (
    before.some((hash) => computed.includes(hash) && !after.includes(hash)) &&
    after.some((hash) => !before.includes(hash))
  );
}

/** A value as an overlay must have it: kustomize appends the hash to a generated name itself. */
export function withoutSuffixes(value: Json, computed: readonly string[]): Json {
  return mapStrings(undefined, value, (_, text) =>
    computed.reduce((rest, hash) => rest.replaceAll(`-${hash}`, ""), text),
  );
}

/**
 * Gives a trial render the hashes of the render before it, so that a checksum or a generated name
 * that follows an edit is no difference. Hashes that the edits themselves set are kept.
 */
export function withEarlierHashes(
  before: readonly ParsedManifest[],
  after: readonly ParsedManifest[],
  drifts: readonly AdoptableDrift[],
): readonly ParsedManifest[] {
  const edited = new Set(drifts.flatMap(({ live }) => hashesIn(live)));
  function restore(earlier: Json | undefined, text: string): string {
    if (typeof earlier !== "string" || earlier === text) return text;
    const isEdited = hashesIn(text).some((hash) => edited.has(hash) && !earlier.includes(hash));
    return !isEdited && maskHashes(earlier) === maskHashes(text) ? earlier : text;
  }
  const byKey = new Map<string, ParsedManifest>([
    ...before.map((each) => [maskHashes(objectKey(each.id)), each] as const),
    ...before.map((each) => [objectKey(each.id), each] as const),
  ]);
  return after.map((object) => {
    const key = objectKey(object.id);
    const earlier = byKey.get(key) ?? byKey.get(maskHashes(key));
    const body = earlier && mapStrings(earlier.body, object.body, restore);
    return earlier && isJsonObject(body) ? { ...object, id: earlier.id, body } : object;
  });
}

/** Maps each string of a value, given what `other` has at the same place. */
function mapStrings(
  other: Json | undefined,
  value: Json,
  map: (other: Json | undefined, text: string) => string,
): Json {
  if (typeof value === "string") return map(other, value);
  if (isJsonList(value)) {
    return value.map((item, index) => mapStrings(valueAt(other, index), item, map));
  }
  if (!isJsonObject(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, member]) => [
      key,
      mapStrings(valueAt(other, key), member, map),
    ]),
  );
}
