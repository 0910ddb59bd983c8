import {
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  textAt,
  textsAt,
} from "../../../core/model/object/json.ts";
import { kindKey } from "../../../core/model/object/object-id.ts";

/** A kind at one version. */
export interface DiscoveredKind {
  readonly group: string;
  readonly version: string;
  readonly kind: string;
  readonly plural: string;
  readonly shortNames: readonly string[];
  readonly isNamespaced: boolean;
  readonly hasStatusSubresource: boolean;
  /** Whether it supports list and patch, which managing it in a stack requires. */
  readonly isManageable: boolean;
}

/**
 * The versions of each kind in the server's order of preference, by kind key (`Deployment.apps`).
 */
export type KindIndex = ReadonlyMap<string, readonly DiscoveredKind[]>;

export function indexKinds(kinds: readonly DiscoveredKind[]): KindIndex {
  return Map.groupBy(kinds, kindKey);
}

/**
 * Parses an `APIGroupDiscoveryList`, which has all groups, versions and resources.
 *
 * @returns `undefined` for another document, as from an older server that ignores the `Accept`
 * header.
 * @see
 * https://kubernetes.io/docs/reference/generated/kubernetes-api/v1.34/#apigroupdiscoverylist-v2-apidiscovery-k8s-io
 */
export function parseAggregated(body: JsonObject): readonly DiscoveredKind[] | undefined {
  if (textAt(body, "kind") !== "APIGroupDiscoveryList") return undefined;
  return listAt(body, "items").flatMap((item) => {
    const group = textAt(item, "metadata", "name") ?? "";
    return listAt(item, "versions").flatMap((versionEntry) => {
      const version = textAt(versionEntry, "version") ?? "";
      return listAt(versionEntry, "resources").map((resource) => ({
        // `responseKind` names a group and version only if they differ from the resource's.
        group: textAt(resource, "responseKind", "group") || group,
        version: textAt(resource, "responseKind", "version") || version,
        kind: textAt(resource, "responseKind", "kind") ?? "",
        plural: textAt(resource, "resource") ?? "",
        shortNames: textsAt(resource, "shortNames"),
        isNamespaced: textAt(resource, "scope") === "Namespaced",
        hasStatusSubresource: listAt(resource, "subresources").some(
          (subresource) => textAt(subresource, "subresource") === "status",
        ),
        isManageable: isManageable(resource),
      }));
    });
  });
}

/**
 * The groups whose aggregated API server is down. In discovery, such a group has a `Stale` version
 * without resources.
 */
export function findUnavailableGroups(body: JsonObject): readonly string[] {
  return listAt(body, "items").flatMap((item) => {
    const isUnavailable = listAt(item, "versions").some(
      (each) => textAt(each, "freshness") === "Stale" && listAt(each, "resources").length === 0,
    );
    return isUnavailable ? [textAt(item, "metadata", "name") ?? ""] : [];
  });
}

/**
 * Parses the `APIResourceList` of one group and version. Subresources appear in it as
 * `plural/name`.
 */
export function parseResourceList(
  body: JsonObject,
  groupVersion: { readonly group: string; readonly version: string },
): readonly DiscoveredKind[] {
  const resources = listAt(body, "resources").filter(isJsonObject);
  const names = new Set(resources.map(nameOf));
  return resources
    .filter((resource) => !nameOf(resource).includes("/"))
    .map((resource) => ({
      ...groupVersion,
      kind: textAt(resource, "kind") ?? "",
      plural: nameOf(resource),
      shortNames: textsAt(resource, "shortNames"),
      isNamespaced: resource["namespaced"] === true,
      hasStatusSubresource: names.has(`${nameOf(resource)}/status`),
      isManageable: isManageable(resource),
    }));
}

/** Groups and versions of an `APIGroupList`, each group's preferred version first. */
export function parseGroupList(
  body: JsonObject,
): readonly { readonly group: string; readonly version: string }[] {
  return listAt(body, "groups").flatMap((group) => {
    const preferred = textAt(group, "preferredVersion", "version");
    const versions = listAt(group, "versions").map((each) => textAt(each, "version") ?? "");
    return versions
      .toSorted((a, b) => Number(b === preferred) - Number(a === preferred))
      .map((version) => ({ group: textAt(group, "name") ?? "", version }));
  });
}

/** Whether a resource supports list and patch. Assumed to be true if it lists no verbs. */
function isManageable(resource: Json): boolean {
  const verbs = listAt(resource, "verbs");
  return verbs.length === 0 || (verbs.includes("list") && verbs.includes("patch"));
}

function nameOf(resource: Json): string {
  return textAt(resource, "name") ?? "";
}
