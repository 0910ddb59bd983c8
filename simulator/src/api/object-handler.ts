import {
  isJsonList,
  isJsonObject,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../src/core/model/object/json.ts";
import { apiVersionOf } from "../../../src/core/model/object/object-id.ts";
import { badRequest, StatusError } from "../base/status-error.ts";
import type { ClusterContext, Resource } from "../kinds/model/resource.ts";
import { convertToVersion } from "../requests/call/identity.ts";
import type { CallResult } from "../requests/call/object-call.ts";
import { handleCall } from "../requests/dispatch.ts";
import { parseSelectors } from "../requests/read/reads.ts";
import { scaleColumns } from "../tables/built-in-columns.ts";
import { partialMetadata, renderTable } from "../tables/table.ts";
import type { ApiRequest } from "./http/api-request.ts";
import {
  checkContentType,
  negotiateFormat,
  PROTOBUF_MEDIA_TYPE,
  type ResponseFormat,
} from "./http/negotiation.ts";
import { objectReply, type Reply, textReply, warningHeaders } from "./http/reply.ts";
import type { ObjectsTarget } from "./http/target.ts";
import type { Verb } from "./http/verb.ts";
import { type ProtobufDecoder, WireError } from "./protobuf/protobuf-decoder.ts";
import type { WatchLineCache } from "./watch/watch-events.ts";
import { readWatchOptions } from "./watch/watch-options.ts";
import { startWatch, type WatchClient } from "./watch/watch-stream.ts";

interface ObjectsRequest {
  readonly request: ApiRequest;
  readonly target: ObjectsTarget;
  readonly verb: Exclude<Verb, "watch">;
  readonly body: Buffer;
}

interface ObjectsContext {
  readonly cluster: ClusterContext;
  readonly protobuf: ProtobufDecoder;
}

/** Handles any request for objects, except a watch. @throws {StatusError} */
export function handleObjects(objectsRequest: ObjectsRequest, context: ObjectsContext): Reply {
  const { request, target, verb } = objectsRequest;
  const { cluster } = context;
  const { resource, namespace, subresource } = target;
  // A custom kind also accepts a POST to an object's path. The name in the path is then ignored, and the
  // one in the body is used.
  const name = verb === "create" && subresource === "" ? "" : target.name;
  const { isCustom } = resource;
  const { query, userAgent } = request;
  const hasBody = objectsRequest.body.length > 0;
  checkContentType({ verb, isCustom, contentType: request.contentType, hasBody });
  const format = negotiateFormat(request.accept, { isCustom, verb });
  // Reject an invalid `includeObject` before anything is written.
  if (format.shape === "table") parseIncludeObject(query);
  const { contentType, body } = decodeBody(objectsRequest, context);
  const result = handleCall(
    { verb, resource, namespace, name, subresource, query, contentType, body, userAgent },
    cluster,
  );
  return buildReply(result, { objectsRequest, format, now: cluster.now() });
}

/** The body as text, with protobuf converted to JSON. @throws {StatusError} 400. */
function decodeBody(
  { request, target, body }: ObjectsRequest,
  { protobuf }: ObjectsContext,
): { readonly contentType: string; readonly body: string } {
  const { contentType } = request;
  if (contentType !== PROTOBUF_MEDIA_TYPE || body.length === 0) {
    return { contentType, body: body.toString("utf8") };
  }
  try {
    return { contentType: "application/json", body: JSON.stringify(protobuf.decode(body)) };
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
    throw badRequest(
      `the object provided is unrecognized (must be of type ${target.resource.kind}): ${error.message}`,
    );
  }
}

function buildReply(
  result: CallResult,
  {
    objectsRequest,
    format,
    now,
  }: { objectsRequest: ObjectsRequest; format: ResponseFormat; now: number },
): Reply {
  const { request, target } = objectsRequest;
  if (result.text !== undefined) return textReply(result.code, result.text);
  const resource = resourceForFormatting(target);
  const body =
    resource === undefined
      ? result.body
      : formatResult(result.body, { format, resource, query: request.query, now });
  const reply = objectReply(body, { status: result.code, syntax: format.syntax, request });
  const warning = warningHeaders(result.warnings);
  return warning.length === 0 ? reply : { ...reply, headers: { warning } };
}

/**
 * The kind and columns with which to render the result as a table or as metadata only. Returns
 * `undefined` for subresources whose result is always sent unchanged.
 */
function resourceForFormatting({
  resource,
  subresource,
}: ObjectsTarget): FormattedResource | undefined {
  switch (subresource) {
    case "":
    case "status":
      return resource;
    case "scale":
      return {
        group: "autoscaling",
        version: "v1",
        kind: "Scale",
        isCustom: false,
        columns: scaleColumns(resource),
      };
    default:
      return undefined;
  }
}

interface WatchContext {
  readonly cluster: ClusterContext;
  readonly lineCache: WatchLineCache;
  readonly onInternalError: (error: unknown) => void;
}

/**
 * Starts a watch, and returns a function that ends it.
 *
 * @throws {StatusError}
 */
export function handleWatch(
  { request, target }: Omit<ObjectsRequest, "body" | "verb">,
  client: WatchClient,
  { cluster, lineCache, onInternalError }: WatchContext,
): () => void {
  const { resource, namespace, name } = target;
  const { query } = request;
  const format = negotiateFormat(request.accept, { isCustom: resource.isCustom, verb: "watch" });
  const matches = parseSelectors(query, resource);
  const options = readWatchOptions(query);
  // Reject an invalid `includeObject` before the response starts.
  if (format.shape === "table") parseIncludeObject(query);
  const watch = {
    resource,
    namespace,
    options,
    lineCache,
    // Watches that request tables cannot share serialized events: ages depend on the current time, and
    // only the first event of each watch has the column definitions.
    formatKey: format.shape === "table" ? undefined : `${format.shape} ${format.version}`,
    onInternalError,
    matches: (object: JsonObject) =>
      matches(object) && (name === "" || textAt(object, "metadata", "name") === name),
    formatObject: (stored: JsonObject, isFirst: boolean) =>
      formatEvent(convertToVersion(stored, resource), {
        isFirst,
        format,
        resource,
        query,
        now: cluster.now(),
      }),
  };
  return startWatch(watch, client, cluster);
}

type IncludeObjectPolicy = "None" | "Metadata" | "Object";

type FormattedResource = Pick<Resource, "group" | "version" | "kind" | "isCustom" | "columns">;

interface FormatOptions {
  readonly format: ResponseFormat;
  readonly resource: FormattedResource;
  readonly query: URLSearchParams;
  /** The current time in epoch milliseconds, for the ages in tables. */
  readonly now: number;
}

const INCLUDE_OBJECT_POLICIES: readonly IncludeObjectPolicy[] = ["None", "Metadata", "Object"];

/**
 * Converts an object or list to the requested shape: unchanged, a table, or metadata only. A
 * `Status` is never converted.
 *
 * @throws {StatusError} 406 if a list shape is requested for an object, or the reverse.
 */
export function formatResult(body: JsonObject, formatOptions: FormatOptions): JsonObject {
  const { resource, format } = formatOptions;
  const { shape } = format;
  if (shape === "object" || textAt(body, "kind") === "Status") return body;
  const items = isList(body) ? listAt(body, "items").filter(isJsonObject) : undefined;
  if (shape === "table") return toTable(body, items ?? [body], formatOptions);
  if (shape === "metadata-list") {
    if (items === undefined) {
      throw wrongShapeError("PartialObjectMetadataList", "not a list", { body, resource });
    }
    return {
      kind: "PartialObjectMetadataList",
      apiVersion: `meta.k8s.io/${format.version}`,
      metadata: listMetadata(body),
      // Go encodes a nil slice as null.
      items: items.length === 0 ? null : items.map((item) => partialMetadata(item, format.version)),
    };
  }
  if (items !== undefined) {
    throw wrongShapeError("PartialObjectMetadata", "a list", { body, resource });
  }
  return partialMetadata(body, format.version);
}

/**
 * Converts the object of one watch event to the requested shape. Returns `undefined` if the client asked
 * for a metadata list, which an event cannot be. In a watch of tables, only the first event has column
 * definitions.
 */
export function formatEvent(
  object: JsonObject,
  { isFirst, ...formatOptions }: FormatOptions & { readonly isFirst: boolean },
): JsonObject | undefined {
  const { format } = formatOptions;
  if (format.shape === "object") return object;
  if (format.shape === "metadata-list") return undefined;
  if (format.shape !== "table") return partialMetadata(object, format.version);
  const table = toTable(object, [object], formatOptions);
  return isFirst ? table : { ...table, columnDefinitions: null };
}

/**
 * Parses `includeObject`, which says how much of its object each table row carries.
 * @throws {StatusError} 400 for an unknown value.
 */
function parseIncludeObject(query: URLSearchParams): IncludeObjectPolicy {
  const raw = query.get("includeObject") ?? "";
  const policy = INCLUDE_OBJECT_POLICIES.find((each) => each === raw);
  if (policy !== undefined || raw === "") return policy ?? "Metadata";
  throw badRequest(
    `Unable to convert to Table as requested: includeObject: Invalid value: ${JSON.stringify(raw)}: must be 'Metadata', 'Object', 'None', or empty`,
  );
}

function toTable(
  body: JsonObject,
  items: readonly JsonObject[],
  { format, resource, query, now }: FormatOptions,
): JsonObject {
  const includeObject = parseIncludeObject(query);
  const itemsWithTypeMeta = items.map((item) => withTypeMeta(item, resource));
  return renderTable({
    resource,
    items: itemsWithTypeMeta,
    listMetadata: listMetadata(body),
    includeObject,
    now,
    version: format.version,
  });
}

/** Adds apiVersion and kind, which list items omit and table rows include. */
function withTypeMeta(item: JsonObject, resource: FormattedResource): JsonObject {
  return { kind: resource.kind, apiVersion: apiVersionOf(resource), ...item };
}

function isList(body: JsonObject): boolean {
  return isJsonList(body["items"]) && textAt(body, "kind")?.endsWith("List") === true;
}

/** The metadata of a Table or metadata list: the resourceVersion and pagination fields of `body`. */
function listMetadata(body: JsonObject): JsonObject {
  const {
    resourceVersion,
    continue: continueToken,
    remainingItemCount,
  } = objectAt(body, "metadata") ?? {};
  return {
    ...(resourceVersion === undefined ? {} : { resourceVersion }),
    ...(continueToken === undefined || continueToken === "" ? {} : { continue: continueToken }),
    ...(remainingItemCount === undefined ? {} : { remainingItemCount }),
  };
}

function wrongShapeError(
  requestedKind: string,
  actualShape: string,
  { body, resource }: { readonly body: JsonObject; readonly resource: FormattedResource },
): StatusError {
  return new StatusError(406, {
    reason: "NotAcceptable",
    message: `you requested ${requestedKind}, but the requested object is ${actualShape} (*${goTypeName(body, resource)})`,
  });
}

/** The Go type name that the real server's message uses. */
function goTypeName(body: JsonObject, { group, isCustom }: FormattedResource): string {
  if (isCustom) return isList(body) ? "unstructured.UnstructuredList" : "unstructured.Unstructured";
  const goPackage = group === "" ? "core" : group.split(".")[0];
  return `${goPackage ?? ""}.${textAt(body, "kind") ?? ""}`;
}
