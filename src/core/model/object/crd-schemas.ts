// The schemas of CRDs are most of the JSON of a platform. Each occurs in a manifest, in stored revisions and in
// every state of the live object, and repeats large parts of itself. Here equal ones become one value.

import { WeakValues } from "../base/collections.ts";
import { haveSameItems } from "../base/memoize.ts";
import { internIfLong } from "../base/text.ts";
import {
  hasSortedKeys,
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  markIfCanonical,
  objectAt,
  textAt,
} from "./json.ts";

/** A part is compared with this many earlier parts of the same name. */
const CANDIDATES_MAX = 8;

/** These say little about their value, so their part is named after its parent too. */
const KEYWORDS: ReadonlySet<string> = new Set(["properties", "items", "required"]);

/** The last schema of each CRD and version, for as long as anything else keeps it. */
const lastSchemas = new WeakValues<JsonObject>();

/**
 * An equal object that shares its schemas. Other kinds are returned as they are.
 * @param keyOrder A manifest's must be `kept`, because stored digests depend on it. It then shares only the schemas
 * whose keys are sorted, as generators write them.
 */
export function withSharedSchemas(object: JsonObject, keyOrder: "kept" | "sorted"): JsonObject {
  if (object["kind"] !== "CustomResourceDefinition") return object;
  const versions = listAt(object, "spec", "versions");
  const parts = new SharedParts();
  const sharedVersions = versions.map((version) => {
    const schema = objectAt(version, "schema", "openAPIV3Schema");
    if (schema === undefined || !isJsonObject(version)) return version;
    if (keyOrder === "kept" && !hasSortedKeys(schema)) return version;
    const key = `${textAt(object, "metadata", "name")} ${textAt(version, "name")}`;
    const shared = shareSchema(key, schema, parts);
    if (shared === schema) return version;
    return { ...version, schema: { ...objectAt(version, "schema"), openAPIV3Schema: shared } };
  });
  if (haveSameItems(sharedVersions, versions)) return object;
  return { ...object, spec: { ...objectAt(object, "spec"), versions: sharedVersions } };
}

function shareSchema(key: string, schema: JsonObject, parts: SharedParts): JsonObject {
  const last = lastSchemas.get(key);
  if (last !== undefined && isJsonEqual(last, schema)) return last;
  const copy = parts.copy(schema, "");
  markIfCanonical(copy);
  lastSchemas.set(key, copy);
  return copy;
}

/** Copies schemas with sorted keys, and with one value for parts that are equal. */
class SharedParts {
  readonly #byName = new Map<string, Json[]>();

  copy(map: JsonObject, name: string): JsonObject {
    const members = Object.entries(map).toSorted(([a], [b]) => (a < b ? -1 : 1));
    for (const member of members) {
      const [key, value] = member;
      member[1] = this.#share(value, KEYWORDS.has(key) ? `${name}.${key}` : key);
    }
    return Object.fromEntries(members);
  }

  #share(value: Json, name: string): Json {
    if (typeof value === "string") return internIfLong(value);
    if (typeof value !== "object" || value === null) return value;
    const candidates = this.#byName.get(name) ?? [];
    const known = candidates.find((each) => isJsonEqual(each, value));
    if (known !== undefined) return known;
    const copy = isJsonList(value)
      ? value.map((item) => this.#share(item, `${name}[]`))
      : this.copy(value, name);
    this.#byName.set(name, [copy, ...candidates.slice(0, CANDIDATES_MAX - 1)]);
    return copy;
  }
}
