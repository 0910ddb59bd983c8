import type { IncomingMessage, ServerResponse } from "node:http";
import { noSuchResource, StatusError } from "../base/status-error.ts";
import type { ClusterContext } from "../kinds/model/resource.ts";
import { deprecationOf } from "../requests/dispatch.ts";
import { handleDiscovery } from "./discovery/discovery-documents.ts";
import { handleOpenApi, type OpenApi } from "./discovery/open-api.ts";
import { type ApiRequest, httpErrors, readBody, readHead } from "./http/api-request.ts";
import { errorReply, type Reply, sendReply, textReply, warningHeaders } from "./http/reply.ts";
import { type Backlog, ResponseWriter } from "./http/response-writer.ts";
import type { ObjectsTarget, Target } from "./http/target.ts";
import { chooseVerb, connectionError, isConnection } from "./http/verb.ts";
import { handleObjects, handleWatch } from "./object-handler.ts";
import type { ProtobufDecoder } from "./protobuf/protobuf-decoder.ts";
import { parsePath } from "./request-path.ts";
import { handleServerInfo } from "./server-info.ts";
import type { WatchLineCache } from "./watch/watch-events.ts";
import type { WatchClient } from "./watch/watch-stream.ts";

/** What all requests share. */
export interface RequestContext {
  readonly context: ClusterContext;
  readonly openApi: OpenApi;
  readonly protobuf: ProtobufDecoder;
  /** `HOST:PORT`. */
  readonly address: string;
  readonly isAllowed: (authorization: string) => boolean;
  readonly onInternalError: (error: unknown) => void;
  readonly backlog: Backlog;
  readonly lineCache: WatchLineCache;
  /** The stop functions of the running watches. */
  readonly watches: Set<() => void>;
}

const WATCHES_MAX = 500;

const NO_BODY = Buffer.alloc(0);
const NOT_FOUND = "404 page not found\n";
/** Methods whose body is ignored. */
const BODILESS = ["GET", "HEAD", "OPTIONS"];

/**
 * Handles any request, and never rejects. An internal error goes to `onInternalError`, and the client gets
 * a generic 500.
 */
export async function handleRequest(
  message: IncomingMessage,
  response: ServerResponse,
  context: RequestContext,
): Promise<void> {
  const request = readHead(message);
  // Ignore errors from a client that has disconnected.
  response.on("error", () => {});
  const writer = new ResponseWriter(response, context.backlog);
  const client = { response, outlet: writer };
  try {
    const reply = await chooseReply(message, client, { context, request });
    if (reply !== undefined) sendReply(client, reply);
  } catch (error) {
    if (error instanceof StatusError) {
      sendReply(client, errorReply(error, request));
    } else if (!message.destroyed || message.complete) {
      context.onInternalError(error);
      sendReply(client, errorReply(httpErrors.internal(), request));
    }
  } finally {
    // Discard any unread body.
    message.resume();
  }
}

/** The reply, or none when a watch has taken over the response. */
async function chooseReply(
  message: IncomingMessage,
  client: WatchClient,
  { context, request }: { context: RequestContext; request: ApiRequest | undefined },
): Promise<Reply | undefined> {
  if (!context.isAllowed(message.headers.authorization ?? "")) throw httpErrors.unauthorized();
  if (!context.backlog.makeRoom()) throw httpErrors.tooManyRequests();
  if (request === undefined) return textReply(400, "400 Bad Request");
  const target = parsePath(request.path, context.context.catalogue);
  return target.kind === "objects"
    ? handleTarget(message, client, { context, request, target })
    : handleDocument(target, request, context);
}

function handleDocument(
  target: Exclude<Target, ObjectsTarget>,
  request: ApiRequest,
  { context, openApi, address }: RequestContext,
): Reply {
  const resources = context.catalogue.resources();
  switch (target.kind) {
    case "nothing":
      if (target.form === "text") return textReply(404, NOT_FOUND);
      throw noSuchResource();
    case "discovery":
      return handleDiscovery(target.document, request, { resources, address });
    case "openapi":
      return handleOpenApi(target.document, request, openApi);
    case "about":
      return handleServerInfo(target.document, request, resources);
  }
}

interface RoutedRequest {
  readonly context: RequestContext;
  readonly request: ApiRequest;
  readonly target: ObjectsTarget;
}

async function handleTarget(
  message: IncomingMessage,
  client: WatchClient,
  routed: RoutedRequest,
): Promise<Reply | undefined> {
  const { context, request, target } = routed;
  if (isConnection(target)) throw connectionError(target, context.context);
  const verb = chooseVerb(request.method, target, request.query);
  if (verb === undefined) return textReply(404, NOT_FOUND);
  warnOfDeprecation(client.response, target);
  if (verb === "watch") {
    watch(client, routed);
    return undefined;
  }
  const body = BODILESS.includes(request.method)
    ? NO_BODY
    : await readBody(message, context.backlog);
  return handleObjects({ request, target, verb, body }, context);
}

/**
 * Sets the deprecation warning early, so that error responses have it too. A reply with more
 * warnings replaces the header.
 */
function warnOfDeprecation(response: ServerResponse, { resource }: ObjectsTarget): void {
  const deprecated = deprecationOf(resource);
  if (deprecated !== undefined) response.setHeader("warning", warningHeaders([deprecated]));
}

function watch(client: WatchClient, routed: RoutedRequest): void {
  const { watches } = routed.context;
  if (watches.size >= WATCHES_MAX) throw httpErrors.tooManyRequests();
  const end = handleWatch(routed, client, routed.context);
  watches.add(end);
  client.response.on("close", () => {
    watches.delete(end);
  });
}
