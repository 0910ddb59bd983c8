import { createHash } from "node:crypto";
import { haveSameItems } from "../../../../src/core/model/base/memoize.ts";
import {
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { groupResource } from "../../base/status-error.ts";
import { CRDS } from "../../kinds/model/collections.ts";
import type { ClusterContext, Resource } from "../../kinds/model/resource.ts";
import { patchTypesOf } from "../../requests/call/patch-types.ts";
import type { ApiRequest } from "../http/api-request.ts";
import { JSON_MEDIA_RANGES, parseAccept } from "../http/negotiation.ts";
import { emptyReply, type Reply, textReply } from "../http/reply.ts";
import type { OpenApiDocument } from "../http/target.ts";
import { encodeOpenApi } from "./open-api-protobuf.ts";
import { type OpenApiVersion, SchemaDocument } from "./schema-document.ts";

interface SerializedDocument {
  readonly text: string;
  /** The SHA-512 of the text, in upper-case hexadecimal. */
  readonly hash: string;
}

const INFO = { title: "Kubernetes", version: "1.34" };
const OBJECT_META_TYPE = "io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta";

/**
 * The OpenAPI documents of the served kinds. Each is built on demand, and cached until a CRD
 * changes.
 */
export class OpenApiCache {
  readonly #context: ClusterContext;
  readonly #v3CacheByPath = new Map<
    string,
    { versionResources: readonly Resource[]; document: SerializedDocument }
  >();
  #v2Cache:
    | { resources: readonly Resource[]; document: SerializedDocument; bytes: Buffer }
    | undefined;

  constructor(context: ClusterContext) {
    this.#context = context;
  }

  /** `/openapi/v2`, as JSON and as Protocol Buffers. */
  v2Document(): { readonly document: SerializedDocument; readonly bytes: Buffer } {
    const resources = this.#context.servedResources.resources();
    if (this.#v2Cache?.resources !== resources) {
      const document = buildV2Document(resources, this.#context);
      const bytes = encodeOpenApi(document);
      this.#v2Cache = { resources, document: serializeWithHash(document), bytes };
    }
    return this.#v2Cache;
  }

  /** `/openapi/v3`. */
  v3Index(): string {
    const servedPaths = groupVersionPaths(this.#context.servedResources.resources());
    for (const path of this.#v3CacheByPath.keys()) {
      if (!servedPaths.includes(path)) this.#v3CacheByPath.delete(path);
    }
    const paths = servedPaths.map((path): [string, JsonObject] => {
      const hash = this.v3Document(path)?.hash ?? "";
      return [path, { serverRelativeURL: `/openapi/v3/${path}?hash=${hash}` }];
    });
    const index: JsonObject = { paths: Object.fromEntries(paths) };
    return JSON.stringify(index);
  }

  /** The document of `api/v1` or `apis/GROUP/VERSION`; `undefined` when nothing is served there. */
  v3Document(path: string): SerializedDocument | undefined {
    const versionResources = this.#context.servedResources
      .resources()
      .filter((each) => groupVersionPath(each) === path);
    if (versionResources.length === 0) return undefined;
    const cached = this.#v3CacheByPath.get(path);
    if (cached !== undefined && haveSameItems(cached.versionResources, versionResources)) {
      return cached.document;
    }
    const document = serializeWithHash(buildV3Document(versionResources, this.#context));
    this.#v3CacheByPath.set(path, { versionResources, document });
    return document;
  }
}

function groupVersionPaths(resources: readonly Resource[]): readonly string[] {
  return [...new Set(resources.map(groupVersionPath))];
}

function groupVersionPath({ group, version }: Resource): string {
  return group === "" ? `api/${version}` : `apis/${group}/${version}`;
}

function serializeWithHash(document: JsonObject): SerializedDocument {
  const text = JSON.stringify(document);
  return { text, hash: createHash("sha512").update(text).digest("hex").toUpperCase() };
}

function buildV3Document(
  versionResources: readonly Resource[],
  context: ClusterContext,
): JsonObject {
  const { paths, types } = describeResources(versionResources, context, "v3");
  return { openapi: "3.0.0", info: INFO, paths, components: { schemas: types } };
}

function buildV2Document(resources: readonly Resource[], context: ClusterContext): JsonObject {
  const { paths, types } = describeResources(resources, context, "v2");
  return { swagger: "2.0", info: INFO, paths, definitions: types };
}

function describeResources(
  resources: readonly Resource[],
  context: ClusterContext,
  version: OpenApiVersion,
): { readonly paths: JsonObject; readonly types: JsonObject } {
  const document = new SchemaDocument(version);
  const paths: Record<string, JsonObject> = {};
  for (const resource of resources) {
    const reference = addKindType(resource, context, document);
    for (const [path, item] of Object.entries(operationPaths(resource, { version, reference }))) {
      if (isJsonObject(item)) paths[path] = item;
    }
  }
  return { paths, types: document.types() };
}

/** Adds a kind's type with its `x-kubernetes-group-version-kind`, and returns a reference to it. */
function addKindType(
  resource: Resource,
  context: ClusterContext,
  document: SchemaDocument,
): JsonObject {
  const { group, version, kind, schema } = resource;
  const metadata = schema.properties.get("metadata");
  const metadataSchema =
    metadata?.typeName === OBJECT_META_TYPE
      ? document.addAndReference(metadata)
      : { type: "object" };
  const name = schema.typeName === "" ? customTypeName(resource) : schema.typeName;
  if (schema.typeName !== "") document.addAndReference(schema);
  const body = resource.isCustom
    ? customResourceSchema(resource, context, metadataSchema)
    : document.type(name);
  document.define(name, { ...body, "x-kubernetes-group-version-kind": [{ group, kind, version }] });
  return document.referenceTo(name);
}

/** Such as `co.elastic.k8s.kibana.v1.Kibana`. */
function customTypeName({ group, version, kind }: Resource): string {
  return [...group.split(".").toReversed(), version, kind].join(".");
}

/**
 * The OpenAPI schema of a custom kind as its CRD declares it, including descriptions, plus `apiVersion`,
 * `kind` and `metadata`.
 */
function customResourceSchema(
  resource: Resource,
  { store }: ClusterContext,
  metadata: JsonObject,
): JsonObject {
  const crd = store.get({ ...CRDS, namespace: "", name: groupResource(resource) });
  const version = listAt(crd, "spec", "versions").find(
    (each) => textAt(each, "name") === resource.version,
  );
  const crdSchema = objectAt(version, "schema", "openAPIV3Schema") ?? {};
  const stringSchema = { type: "string" };
  return {
    ...crdSchema,
    type: "object",
    properties: {
      ...objectAt(crdSchema, "properties"),
      apiVersion: stringSchema,
      kind: stringSchema,
      metadata,
    },
  };
}

/**
 * The content type of a protobuf response. A client may also request it with `@v1.0` instead of `.v1.0`.
 */
const PROTOBUF_CONTENT_TYPE = "application/com.github.proto-openapi.spec.v2.v1.0+protobuf";
const PROTOBUF_MEDIA_TYPES = [
  PROTOBUF_CONTENT_TYPE,
  "application/com.github.proto-openapi.spec.v2@v1.0+protobuf",
];

export function handleOpenApi(
  document: OpenApiDocument,
  request: ApiRequest,
  openApi: OpenApiCache,
): Reply {
  switch (document.kind) {
    case "v2":
      return v2Reply(request, openApi);
    case "index":
      return textReply(200, openApi.v3Index());
    case "group":
      return v3GroupReply(document.path, request, openApi);
  }
}

/** Responds with Protocol Buffers if the client prefers them to JSON. */
function v2Reply(request: ApiRequest, openApi: OpenApiCache): Reply {
  const preferred = parseAccept(request.accept).find(({ type }) =>
    [...JSON_MEDIA_RANGES, ...PROTOBUF_MEDIA_TYPES].includes(type),
  );
  if (preferred === undefined) return emptyReply(406, { vary: "Accept" });
  const { document, bytes } = openApi.v2Document();
  const reply = documentReply(document, request);
  return PROTOBUF_MEDIA_TYPES.includes(preferred.type) && reply.status === 200
    ? { ...reply, contentType: PROTOBUF_CONTENT_TYPE, body: bytes }
    : reply;
}

/**
 * Serves one group version's document. A URL with an outdated hash redirects to the current one.
 */
function v3GroupReply(path: string, request: ApiRequest, openApi: OpenApiCache): Reply {
  const isAccepted = parseAccept(request.accept).some(({ type }) =>
    JSON_MEDIA_RANGES.includes(type),
  );
  if (!isAccepted) return emptyReply(406, { vary: "Accept" });
  const document = openApi.v3Document(path);
  if (document === undefined) return emptyReply(404);
  const requestedHash = request.query.get("hash");
  if (requestedHash === null || requestedHash === document.hash) {
    return documentReply(document, request);
  }
  const location = `/openapi/v3/${path}?hash=${document.hash}`;
  return { ...emptyReply(301, { location }), contentType: "application/json" };
}

function documentReply(
  { text: body, hash }: SerializedDocument,
  { ifNoneMatch }: ApiRequest,
): Reply {
  const etag = `"${hash}"`;
  const headers = { etag, vary: "Accept" };
  const contentType = "application/json";
  return ifNoneMatch === etag
    ? { status: 304, contentType, headers, body: "" }
    : { status: 200, contentType, headers, body };
}

interface OperationContext {
  readonly version: OpenApiVersion;
  /** A `$ref` to the schema of the kind that the operation returns. */
  readonly reference: JsonObject;
}

interface Operation {
  readonly method: "get" | "post" | "put" | "patch" | "delete";
  readonly verb: string;
  /** The value of `x-kubernetes-action`. */
  readonly action: string;
  readonly params: readonly string[];
}

const WRITE_PARAMS = ["dryRun", "fieldManager", "fieldValidation"];

const COLLECTION_OPERATIONS: readonly Operation[] = [
  { method: "get", verb: "list", action: "list", params: ["labelSelector", "fieldSelector"] },
  { method: "post", verb: "create", action: "post", params: WRITE_PARAMS },
  { method: "delete", verb: "deletecollection", action: "deletecollection", params: ["dryRun"] },
];

const OBJECT_OPERATIONS: readonly Operation[] = [
  { method: "get", verb: "get", action: "get", params: [] },
  { method: "put", verb: "update", action: "put", params: WRITE_PARAMS },
  { method: "patch", verb: "patch", action: "patch", params: [...WRITE_PARAMS, "force"] },
  { method: "delete", verb: "delete", action: "delete", params: ["dryRun"] },
];

/**
 * The OpenAPI `paths` entries of one kind. kubectl reads them to map a path to its kind, and checks the
 * parameters of `patch` for support of field validation and dry runs.
 */
function operationPaths(resource: Resource, operationContext: OperationContext): JsonObject {
  const { group, version, plural } = resource;
  const root = group === "" ? `/api/${version}` : `/apis/${group}/${version}`;
  const scopedRoot = resource.isNamespaced ? `${root}/namespaces/{namespace}` : root;
  const collectionOperations = describeOperations(
    COLLECTION_OPERATIONS,
    resource,
    operationContext,
  );
  const objectOperations = describeOperations(OBJECT_OPERATIONS, resource, operationContext);
  const listOperation = objectAt(collectionOperations, "get");
  return {
    ...(resource.isNamespaced && listOperation !== undefined
      ? { [`${root}/${plural}`]: { get: listOperation } }
      : {}),
    [`${scopedRoot}/${plural}`]: collectionOperations,
    ...(Object.keys(objectOperations).length === 0
      ? {}
      : { [`${scopedRoot}/${plural}/{name}`]: objectOperations }),
  };
}

function describeOperations(
  candidates: readonly Operation[],
  resource: Resource,
  operationContext: OperationContext,
): JsonObject {
  const servedOperations = candidates.filter(({ verb }) => resource.verbs.includes(verb));
  return Object.fromEntries(
    servedOperations.map((operation) => [
      operation.method,
      describeOperation(operation, resource, operationContext),
    ]),
  );
}

function describeOperation(
  operation: Operation,
  resource: Resource,
  operationContext: OperationContext,
): JsonObject {
  const { group, version, kind } = resource;
  const isV2 = operationContext.version === "v2";
  const schema = operationContext.reference;
  return {
    ...(isV2 && operation.method === "patch" ? { consumes: patchTypesOf(resource) } : {}),
    parameters: operation.params.map((name) => describeParameter(name, operationContext.version)),
    ...(isV2 || operation.method !== "patch" ? {} : { requestBody: patchBody(resource) }),
    responses: {
      "200": isV2
        ? { description: "OK", schema }
        : { description: "OK", content: { "application/json": { schema } } },
    },
    "x-kubernetes-action": operation.action,
    "x-kubernetes-group-version-kind": { group, kind, version },
  };
}

function patchBody(resource: Resource): Json {
  const schema = { type: "object" };
  return { content: Object.fromEntries(patchTypesOf(resource).map((type) => [type, { schema }])) };
}

function describeParameter(name: string, version: OpenApiVersion): JsonObject {
  const type = name === "force" ? "boolean" : "string";
  const commonFields = { name, in: "query" };
  return version === "v2"
    ? { ...commonFields, type, uniqueItems: true }
    : { ...commonFields, schema: { type, uniqueItems: true } };
}
