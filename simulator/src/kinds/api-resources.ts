import { readFileSync } from "node:fs";
import {
  isJsonObject,
  type JsonObject,
  listAt,
  textAt,
  textsAt,
} from "../../../src/core/model/object/json.ts";
import type { ApiResource, Subresource } from "./model/resource.ts";

/** The JSON table of built-in resources. The bundled CLI also reads it from the source folder. */
const RESOURCES_URL = new URL("./resources.json", import.meta.url);

const ALL_VERBS = [
  "create",
  "delete",
  "deletecollection",
  "get",
  "list",
  "patch",
  "update",
  "watch",
];

export const SUBRESOURCE_VERBS = ["get", "patch", "update"];

const SUBRESOURCES: readonly Subresource["name"][] = [
  "status",
  "scale",
  "binding",
  "eviction",
  "log",
  "token",
  "finalize",
  "approval",
];

/**
 * The built-in kinds in discovery order, from `resources.json`.
 * @throws {Error} If the file cannot be read.
 */
export function readApiResources(): readonly ApiResource[] {
  const table: unknown = JSON.parse(readFileSync(RESOURCES_URL, "utf8"));
  const groupVersionEntries = Array.isArray(table) ? table.filter(isJsonObject) : [];
  return groupVersionEntries.flatMap((entry) =>
    listAt(entry, "resources")
      .filter(isJsonObject)
      .map((row) => parseResource(row, entry)),
  );
}

function parseResource(row: JsonObject, groupVersionEntry: JsonObject): ApiResource {
  const groupVersion = {
    group: textAt(groupVersionEntry, "group") ?? "",
    version: textAt(groupVersionEntry, "version") ?? "",
  };
  const kind = textAt(row, "kind") ?? "";
  const subresources = listAt(row, "subresources").filter(isJsonObject);
  return {
    ...groupVersion,
    kind,
    plural: textAt(row, "plural") ?? "",
    singular: textAt(row, "singular") ?? "",
    shortNames: textsAt(row, "shortNames"),
    categories: textsAt(row, "categories"),
    isNamespaced: row["clusterScoped"] !== true,
    verbs: row["verbs"] === undefined ? ALL_VERBS : textsAt(row, "verbs"),
    subresources: subresources.flatMap((each) => parseSubresource(each, { ...groupVersion, kind })),
  };
}

/**
 * Parses a subresource entry of `resources.json`. An entry omits its kind, group and version if they are
 * those of its parent resource.
 */
function parseSubresource(
  entry: JsonObject,
  parentResource: { readonly group: string; readonly version: string; readonly kind: string },
): Subresource[] {
  const name = SUBRESOURCES.find((each) => each === textAt(entry, "name"));
  if (name === undefined) return [];
  return [
    {
      name,
      kind: textAt(entry, "kind") ?? parentResource.kind,
      group: textAt(entry, "group") ?? parentResource.group,
      version: textAt(entry, "version") ?? parentResource.version,
      verbs: entry["verbs"] === undefined ? SUBRESOURCE_VERBS : textsAt(entry, "verbs"),
    },
  ];
}
