import type { Resource, ServedResources } from "../kinds/model/resource.ts";
import type { DiscoveryDocument, ObjectsTarget, RequestTarget } from "./http/target.ts";
import { HEALTH_CHECKS, HEALTH_ENDPOINTS } from "./server-info.ts";

const VERSION_TARGET: RequestTarget = { kind: "server-info", document: { kind: "version" } };
// `format` says whether the 404 of an unknown path is plain text or a `Status` object.
const NOT_FOUND_TEXT: RequestTarget = { kind: "not-found", format: "text" };
const NOT_FOUND_STATUS: RequestTarget = { kind: "not-found", format: "status" };

interface GroupVersionPath {
  readonly group: string;
  readonly version: string;
  readonly segments: readonly string[];
}

/**
 * Parses a decoded path. As on the real server, the 404 for an unknown group, or within a CRD's
 * group, is plain text. Other unknown paths under `/api` and `/apis` get a `Status`.
 *
 * @see https://kubernetes.io/docs/reference/using-api/api-concepts/#resource-uris
 */
export function parsePath(path: string, servedResources: ServedResources): RequestTarget {
  const parts = path.replace(/^\//, "").replace(/\/$/, "").split("/");
  const [first = "", ...segments] = parts;
  if (path === "/") return { kind: "server-info", document: { kind: "paths" } };
  if (first === "api") return parseCore(segments, servedResources);
  if (first === "apis") return parseGroup(segments, servedResources);
  if (first === "openapi") return parseOpenApi(segments);
  if (first === "version") return segments.length === 0 ? VERSION_TARGET : NOT_FOUND_STATUS;
  return parseHealth(path);
}

function parseHealth(path: string): RequestTarget {
  const [, endpoint = "", check = "", ...extraSegments] = path.split("/");
  const isKnownEndpoint = HEALTH_ENDPOINTS.includes(endpoint) && extraSegments.length === 0;
  const isKnownCheck = check === "" || HEALTH_CHECKS.includes(check);
  if (!isKnownEndpoint || !isKnownCheck || path.endsWith("/")) return NOT_FOUND_TEXT;
  return { kind: "server-info", document: { kind: "health", endpoint, check } };
}

function parseOpenApi([version, ...segments]: readonly string[]): RequestTarget {
  if (version === "v2" && segments.length === 0) {
    return { kind: "openapi", document: { kind: "v2" } };
  }
  if (version !== "v3") return NOT_FOUND_TEXT;
  if (segments.length === 0) return { kind: "openapi", document: { kind: "index" } };
  return { kind: "openapi", document: { kind: "group", path: segments.join("/") } };
}

function parseCore(
  [version, ...segments]: readonly string[],
  servedResources: ServedResources,
): RequestTarget {
  if (version === undefined) return discoveryTarget({ kind: "core-versions" });
  if (version !== "v1") return NOT_FOUND_STATUS;
  return parseGroupVersion({ group: "", version, segments }, servedResources);
}

function parseGroup(
  [group, version, ...segments]: readonly string[],
  servedResources: ServedResources,
): RequestTarget {
  if (group === undefined) return discoveryTarget({ kind: "groups" });
  const groupResources = servedResources.resources().filter((each) => each.group === group);
  if (group === "" || groupResources.length === 0) return NOT_FOUND_TEXT;
  if (version === undefined) return discoveryTarget({ kind: "group", group });
  if (!groupResources.some((each) => each.version === version)) {
    return notFoundTarget(groupResources);
  }
  return parseGroupVersion({ group, version, segments }, servedResources);
}

function parseGroupVersion(
  { group, version, segments }: GroupVersionPath,
  servedResources: ServedResources,
): RequestTarget {
  const versionResources = servedResources
    .resources()
    .filter((each) => each.group === group && each.version === version);
  const isCustom = versionResources.every((each) => each.isCustom);
  if (segments.length === 0) {
    return discoveryTarget({ kind: "resources", group, version, isCustom });
  }
  const isWatch = segments[0] === "watch" && segments.length > 1;
  const parsed = parseObjects(isWatch ? segments.slice(1) : segments, (plural) =>
    servedResources.find({ group, version, plural }),
  );
  if (parsed === undefined) return notFoundTarget(versionResources);
  return { ...parsed, isWatch };
}

function discoveryTarget(document: DiscoveryDocument): RequestTarget {
  return { kind: "discovery", document };
}

function notFoundTarget(groupResources: readonly Resource[]): RequestTarget {
  return groupResources.every((each) => each.isCustom) ? NOT_FOUND_TEXT : NOT_FOUND_STATUS;
}

type ObjectsPath = Omit<ObjectsTarget, "isWatch">;

type FindResource = (plural: string) => Resource | undefined;

/**
 * Parses the path after the API version. `namespaces/NAME` is either a Namespace object, or the prefix
 * of a namespaced object's path.
 */
function parseObjects(
  parts: readonly string[],
  findResource: FindResource,
): ObjectsPath | undefined {
  const [first = "", second = "", third = ""] = parts;
  const hasNamespacePrefix =
    first === "namespaces" && parts.length >= 3 && !isNamespaceSubresource(findResource, third);
  const parsed = parseResource(hasNamespacePrefix ? parts.slice(2) : parts, findResource);
  if (parsed === undefined || !isInScope(parsed, hasNamespacePrefix)) return undefined;
  return { ...parsed, namespace: hasNamespacePrefix ? second : "" };
}

/** Parses the part of a path that follows the namespace. */
function parseResource(
  parts: readonly string[],
  findResource: FindResource,
): Omit<ObjectsPath, "namespace"> | undefined {
  const [plural = "", ...segments] = parts;
  const [name = "", ...subresource] = segments;
  const resource = findResource(plural);
  if (resource === undefined || segments.includes("")) return undefined;
  if (subresource.length > 1 && !resource.isCustom) return undefined;
  return { kind: "objects", resource, name, subresource: subresource.join("/") };
}

/** Whether `part` is a subresource of Namespace, as in `namespaces/NS/status`. */
function isNamespaceSubresource(findResource: FindResource, part: string): boolean {
  return findResource("namespaces")?.subresources.some((each) => each.name === part) ?? false;
}

/**
 * Whether the path has a namespace exactly if the kind is namespaced. As an exception, a namespaced kind
 * can be listed across all namespaces.
 */
function isInScope(
  { resource, name }: Omit<ObjectsPath, "namespace">,
  hasNamespacePrefix: boolean,
): boolean {
  if (!resource.isNamespaced) return !hasNamespacePrefix;
  return hasNamespacePrefix || (name === "" && resource.verbs.includes("list"));
}
