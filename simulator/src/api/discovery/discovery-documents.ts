import { createHash } from "node:crypto";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { apiVersionOf } from "../../../../src/core/model/object/object-id.ts";
import { methodNotAllowed } from "../../base/status-error.ts";
import type { Resource, Subresource } from "../../kinds/model/resource.ts";
import type { ApiRequest } from "../http/api-request.ts";
import { JSON_MEDIA_RANGES, negotiateFormat, parseAccept } from "../http/negotiation.ts";
import { objectReply, type Reply, serializeJson } from "../http/reply.ts";
import type { DiscoveryDocument } from "../http/target.ts";

interface DiscoveryInput {
  readonly resources: readonly Resource[];
  /** The server's own address, as `HOST:PORT`. */
  readonly address: string;
}

const AGGREGATED_MEDIA_TYPE =
  "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList";
/** Serves a discovery document. @throws {StatusError} 405 or 406. */
export function handleDiscovery(
  document: DiscoveryDocument,
  request: ApiRequest,
  { resources, address }: DiscoveryInput,
): Reply {
  switch (document.kind) {
    case "core-versions":
      if (request.method !== "GET") throw methodNotAllowed();
      return wantsAggregated(request.accept)
        ? aggregatedReply(request, renderAggregated("core", resources))
        : legacyReply(request, renderCoreVersions(address));
    case "groups":
      return wantsAggregated(request.accept)
        ? aggregatedReply(request, renderAggregated("groups", resources))
        : legacyReply(request, renderGroups(resources));
    case "group":
      return legacyReply(request, renderGroup(document.group, resources));
    case "resources":
      if (!document.isCustom && request.method !== "GET") throw methodNotAllowed();
      return legacyReply(request, renderResources(document, resources), document);
  }
}

/**
 * Sends a discovery document in the legacy (not aggregated) form. Only the resource list of a
 * built-in group passes `isCustom: false`, which adds a stricter check of the `Accept` header.
 */
function legacyReply(
  request: ApiRequest,
  object: JsonObject,
  { isCustom }: { readonly isCustom: boolean } = { isCustom: true },
): Reply {
  const { syntax } = negotiateFormat(request.accept, { isCustom, isDocument: true, verb: "get" });
  return objectReply(object, { status: 200, syntax, request });
}

function aggregatedReply(request: ApiRequest, object: JsonObject): Reply {
  const body = serializeJson(object, request);
  const etag = `"${createHash("sha512").update(body).digest("hex").toUpperCase()}"`;
  const headers = { "cache-control": "public", etag, vary: "Accept" };
  const contentType = AGGREGATED_MEDIA_TYPE;
  return request.ifNoneMatch === etag
    ? { status: 304, contentType, headers, body: "" }
    : { status: 200, contentType, headers, body };
}

/** Whether the `Accept` header prefers aggregated discovery to the legacy form. */
function wantsAggregated(accept: string): boolean {
  for (const { type, params } of parseAccept(accept)) {
    const isJson = JSON_MEDIA_RANGES.includes(type);
    const requestedKind = params.get("as");
    const isLegacy = type === "application/yaml" || (isJson && requestedKind === undefined);
    if (isLegacy) return false;
    const version = `${params.get("g") ?? ""}/${params.get("v") ?? ""}`;
    const isAggregated =
      requestedKind === "APIGroupDiscoveryList" && version === "apidiscovery.k8s.io/v2";
    if (isJson && isAggregated) return true;
  }
  return false;
}

/** `/api`. */
function renderCoreVersions(serverAddress: string): JsonObject {
  return {
    kind: "APIVersions",
    versions: ["v1"],
    serverAddressByClientCIDRs: [{ clientCIDR: "0.0.0.0/0", serverAddress }],
  };
}

/** `/apis`. */
export function renderGroups(resources: readonly Resource[]): JsonObject {
  return {
    kind: "APIGroupList",
    apiVersion: "v1",
    groups: groupsOf(resources).map((group) => describeGroup(group, resources)),
  };
}

/** `/apis/GROUP`. */
export function renderGroup(group: string, resources: readonly Resource[]): JsonObject {
  return { kind: "APIGroup", apiVersion: "v1", ...describeGroup(group, resources) };
}

/** `/api/v1` and `/apis/GROUP/VERSION`. */
export function renderResources(
  { group, version }: { readonly group: string; readonly version: string },
  resources: readonly Resource[],
): JsonObject {
  const groupResources = resources.filter(
    (each) => each.group === group && each.version === version,
  );
  return {
    kind: "APIResourceList",
    apiVersion: "v1",
    groupVersion: apiVersionOf({ group, version }),
    resources: groupResources.flatMap((resource) => [
      describeResource(resource),
      ...resource.subresources.map((each) => describeSubresource(resource, each)),
    ]),
  };
}

/**
 * Aggregated discovery, for the core group or for all others.
 *
 * @see https://kubernetes.io/docs/concepts/overview/kubernetes-api/#aggregated-discovery
 */
export function renderAggregated(
  scope: "core" | "groups",
  resources: readonly Resource[],
): JsonObject {
  const groups = groupsOf(resources);
  return {
    kind: "APIGroupDiscoveryList",
    apiVersion: "apidiscovery.k8s.io/v2",
    metadata: {},
    items: (scope === "core" ? [""] : groups).map((group) => ({
      metadata: group === "" ? {} : { name: group },
      versions: versionsOf(group, resources).map((version) => ({
        version,
        resources: resources
          .filter((each) => each.group === group && each.version === version)
          .map(describeAggregatedResource),
        freshness: "Current",
      })),
    })),
  };
}

function groupsOf(resources: readonly Resource[]): readonly string[] {
  return [...new Set(resources.map(({ group }) => group))].filter((group) => group !== "");
}

function versionsOf(group: string, resources: readonly Resource[]): readonly string[] {
  const groupResources = resources.filter((each) => each.group === group);
  return [...new Set(groupResources.map(({ version }) => version))];
}

function describeGroup(name: string, resources: readonly Resource[]): JsonObject {
  const versions = versionsOf(name, resources).map((version) => ({
    groupVersion: apiVersionOf({ group: name, version }),
    version,
  }));
  return { name, versions, preferredVersion: versions[0] ?? {} };
}

function describeResource(resource: Resource): JsonObject {
  return {
    name: resource.plural,
    singularName: resource.singular,
    namespaced: resource.isNamespaced,
    kind: resource.kind,
    verbs: resource.verbs,
    ...nonEmptyListField("shortNames", resource.shortNames),
    ...nonEmptyListField("categories", resource.categories),
    ...(resource.verbs.includes("get") ? { storageVersionHash: storageVersionHash(resource) } : {}),
  };
}

function describeSubresource(resource: Resource, subresource: Subresource): JsonObject {
  const hasOtherGroupVersion =
    subresource.group !== resource.group || subresource.version !== resource.version;
  return {
    name: `${resource.plural}/${subresource.name}`,
    singularName: "",
    namespaced: resource.isNamespaced,
    ...(hasOtherGroupVersion ? { group: subresource.group, version: subresource.version } : {}),
    kind: subresource.kind,
    verbs: subresource.verbs,
  };
}

function describeAggregatedResource(resource: Resource): JsonObject {
  const subresources = resource.subresources.map((subresource) => ({
    subresource: subresource.name,
    responseKind: responseKind(subresource, resource),
    verbs: subresource.verbs,
  }));
  return {
    resource: resource.plural,
    responseKind: responseKind(resource, resource),
    scope: resource.isNamespaced ? "Namespaced" : "Cluster",
    singularResource: resource.singular,
    verbs: resource.verbs,
    ...nonEmptyListField("shortNames", resource.shortNames),
    ...nonEmptyListField("categories", resource.categories),
    ...nonEmptyListField("subresources", subresources),
  };
}

/**
 * The group, version and kind that a resource or subresource responds with. For built-in kinds, the real
 * server leaves the group and version empty if they equal those of `parentResource`.
 */
function responseKind(
  { group, version, kind }: Pick<Resource, "group" | "version" | "kind">,
  parentResource: Resource,
): JsonObject {
  const isImplied =
    !parentResource.isCustom &&
    group === parentResource.group &&
    version === parentResource.version;
  return isImplied ? { group: "", version: "", kind } : { group, version, kind };
}

function nonEmptyListField(key: string, values: readonly (string | JsonObject)[]): JsonObject {
  return values.length === 0 ? {} : { [key]: values };
}

/** The `storageVersionHash`, by which clients detect a change of the storage version. */
function storageVersionHash({ group, version, kind }: Resource): string {
  const digest = createHash("sha256").update(`${group}/${version}/${kind}`).digest();
  return digest.subarray(0, 8).toString("base64");
}
