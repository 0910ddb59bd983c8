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
import { inVersion } from "../requests/call/identity.ts";
import type { CallResult } from "../requests/call/object-call.ts";
import { handleCall } from "../requests/dispatch.ts";
import { readSelection } from "../requests/read/reads.ts";
import { scaleColumns } from "../tables/built-in-columns.ts";
import { partialMetadata, renderTable } from "../tables/table.ts";
import type { ApiRequest } from "./http/api-request.ts";
import {
  checkContentType,
  negotiateFormat,
  PROTOBUF,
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
  readonly context: ClusterContext;
  readonly protobuf: ProtobufDecoder;
}

/** @throws {StatusError} */
export function handleObjects(objectsRequest: ObjectsRequest, context: ObjectsContext): Reply {
  const { request, target, verb } = objectsRequest;
  const { context: cluster } = context;
  const { resource, namespace, subresource } = target;
  // Custom kinds also accept a create at an object's path, and take the name from the body.
  const name = verb === "create" && subresource === "" ? "" : target.name;
  const { isCustom } = resource;
  const { query, userAgent } = request;
  const hasBody = objectsRequest.body.length > 0;
  checkContentType({ verb, isCustom, contentType: request.contentType, hasBody });
  const form = negotiateFormat(request.accept, { isCustom, verb });
  if (form.shape === "table") readIncluded(query);
  const { contentType, body } = textOf(objectsRequest, context);
  const result = handleCall(
    { verb, resource, namespace, name, subresource, query, contentType, body, userAgent },
    cluster,
  );
  return replyOf(result, { asked: objectsRequest, form, now: cluster.now() });
}

/** The body as text, with protobuf converted to JSON. @throws {StatusError} 400. */
function textOf(
  { request, target, body }: ObjectsRequest,
  { protobuf }: ObjectsContext,
): { readonly contentType: string; readonly body: string } {
  const { contentType } = request;
  if (contentType !== PROTOBUF || body.length === 0) {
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

function replyOf(
  result: CallResult,
  {
    asked: objectsRequest,
    form,
    now,
  }: { asked: ObjectsRequest; form: ResponseFormat; now: number },
): Reply {
  const { request, target } = objectsRequest;
  if (result.text !== undefined) return textReply(result.code, result.text);
  const resource = resourceToFormat(target);
  const body =
    resource === undefined
      ? result.body
      : formatResult(result.body, { form, resource, query: request.query, now });
  const reply = objectReply(body, { status: result.code, syntax: form.syntax, request });
  const warning = warningHeaders(result.warnings);
  return warning.length === 0 ? reply : { ...reply, headers: { warning } };
}

/** The resource that formats the result, or `undefined` if the result is always sent as it is. */
function resourceToFormat({ resource, subresource }: ObjectsTarget): FormattedResource | undefined {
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
  readonly context: ClusterContext;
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
  { context, lineCache, onInternalError }: WatchContext,
): () => void {
  const { resource, namespace, name } = target;
  const { query } = request;
  const form = negotiateFormat(request.accept, { isCustom: resource.isCustom, verb: "watch" });
  const selects = readSelection(query, resource);
  const options = readWatchOptions(query);
  if (form.shape === "table") readIncluded(query);
  const watch = {
    resource,
    namespace,
    options,
    lineCache,
    // Table lines cannot be shared: ages depend on the time, and only the first line has the
    // columns.
    form: form.shape === "table" ? undefined : `${form.shape} ${form.version}`,
    onInternalError,
    selects: (object: JsonObject) =>
      selects(object) && (name === "" || textAt(object, "metadata", "name") === name),
    shape: (stored: JsonObject, isFirst: boolean) =>
      formatEvent(inVersion(stored, resource), {
        isFirst,
        form,
        resource,
        query,
        now: context.now(),
      }),
  };
  return startWatch(watch, client, context);
}

type Included = "None" | "Metadata" | "Object";

type FormattedResource = Pick<Resource, "group" | "version" | "kind" | "isCustom" | "columns">;

interface FormatOptions {
  readonly form: ResponseFormat;
  readonly resource: FormattedResource;
  readonly query: URLSearchParams;
  /** Epoch milliseconds, for ages. */
  readonly now: number;
}

const INCLUDED: readonly Included[] = ["None", "Metadata", "Object"];

/**
 * Converts an object or list to the requested shape: unchanged, a table, or metadata only. A
 * `Status` is never converted.
 *
 * @throws {StatusError} 406 if a list shape is requested for an object, or the reverse.
 */
export function formatResult(body: JsonObject, formatOptions: FormatOptions): JsonObject {
  const { resource, form } = formatOptions;
  const { shape } = form;
  if (shape === "object" || textAt(body, "kind") === "Status") return body;
  const items = isList(body) ? listAt(body, "items").filter(isJsonObject) : undefined;
  if (shape === "table") return tableOf(body, items ?? [body], formatOptions);
  if (shape === "metadata-list") {
    if (items === undefined) {
      throw wrongShape("PartialObjectMetadataList", "not a list", { body, resource });
    }
    return {
      kind: "PartialObjectMetadataList",
      apiVersion: `meta.k8s.io/${form.version}`,
      metadata: listMetadata(body),
      // Go encodes a nil slice as null.
      items: items.length === 0 ? null : items.map((item) => partialMetadata(item, form.version)),
    };
  }
  if (items !== undefined) {
    throw wrongShape("PartialObjectMetadata", "a list", { body, resource });
  }
  return partialMetadata(body, form.version);
}

/**
 * Formats one watch event's object, or returns `undefined` for a list shape. Only the first table
 * has column definitions.
 */
export function formatEvent(
  object: JsonObject,
  { isFirst, ...formatOptions }: FormatOptions & { readonly isFirst: boolean },
): JsonObject | undefined {
  const { form } = formatOptions;
  if (form.shape === "object") return object;
  if (form.shape === "metadata-list") return undefined;
  if (form.shape !== "table") return partialMetadata(object, form.version);
  const table = tableOf(object, [object], formatOptions);
  return isFirst ? table : { ...table, columnDefinitions: null };
}

/** @throws {StatusError} 400. */
function readIncluded(query: URLSearchParams): Included {
  const written = query.get("includeObject") ?? "";
  const included = INCLUDED.find((each) => each === written);
  if (included !== undefined || written === "") return included ?? "Metadata";
  throw badRequest(
    `Unable to convert to Table as requested: includeObject: Invalid value: ${JSON.stringify(written)}: must be 'Metadata', 'Object', 'None', or empty`,
  );
}

function tableOf(
  body: JsonObject,
  items: readonly JsonObject[],
  { form, resource, query, now }: FormatOptions,
): JsonObject {
  const includeObject = readIncluded(query);
  const typed = items.map((item) => withType(item, resource));
  return renderTable({
    resource,
    items: typed,
    listMetadata: listMetadata(body),
    includeObject,
    now,
    version: form.version,
  });
}

/** Adds apiVersion and kind, which list items omit and table rows include. */
function withType(item: JsonObject, resource: FormattedResource): JsonObject {
  return { kind: resource.kind, apiVersion: apiVersionOf(resource), ...item };
}

function isList(body: JsonObject): boolean {
  return isJsonList(body["items"]) && textAt(body, "kind")?.endsWith("List") === true;
}

/** The list metadata for an object or a list. */
function listMetadata(body: JsonObject): JsonObject {
  const { resourceVersion, continue: more, remainingItemCount } = objectAt(body, "metadata") ?? {};
  return {
    ...(resourceVersion === undefined ? {} : { resourceVersion }),
    ...(more === undefined || more === "" ? {} : { continue: more }),
    ...(remainingItemCount === undefined ? {} : { remainingItemCount }),
  };
}

function wrongShape(
  objectsRequest: string,
  found: string,
  { body, resource }: { readonly body: JsonObject; readonly resource: FormattedResource },
): StatusError {
  return new StatusError(406, {
    reason: "NotAcceptable",
    message: `you requested ${objectsRequest}, but the requested object is ${found} (*${goType(body, resource)})`,
  });
}

/** The Go type name that the real server's message uses. */
function goType(body: JsonObject, { group, isCustom }: FormattedResource): string {
  if (isCustom) return isList(body) ? "unstructured.UnstructuredList" : "unstructured.Unstructured";
  const folder = group === "" ? "core" : group.split(".")[0];
  return `${folder ?? ""}.${textAt(body, "kind") ?? ""}`;
}
