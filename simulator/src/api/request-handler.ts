import type { IncomingMessage, ServerResponse } from "node:http";
import { noSuchResource, StatusError } from "../base/status-error.ts";
import type { ClusterContext } from "../kinds/model/resource.ts";
import { deprecationWarningOf } from "../requests/dispatch.ts";
import { handleDiscovery } from "./discovery/discovery-documents.ts";
import { handleOpenApi, type OpenApiCache } from "./discovery/open-api.ts";
import { type ApiRequest, httpErrors, parseRequestHead, readBody } from "./http/api-request.ts";
import { errorReply, type Reply, sendReply, textReply, warningHeaders } from "./http/reply.ts";
import { type MemoryBudget, ResponseWriter } from "./http/response-writer.ts";
import type { ObjectsTarget, RequestTarget } from "./http/target.ts";
import { chooseVerb, connectRequestError, isConnectRequest } from "./http/verb.ts";
import { handleObjects, handleWatch } from "./object-handler.ts";
import type { ProtobufDecoder } from "./protobuf/protobuf-decoder.ts";
import { parsePath } from "./request-path.ts";
import { handleServerInfo } from "./server-info.ts";
import type { WatchLineCache } from "./watch/watch-events.ts";
import type { WatchClient } from "./watch/watch-stream.ts";

/** What all requests share. */
export interface RequestContext {
  readonly cluster: ClusterContext;
  readonly openApi: OpenApiCache;
  readonly protobuf: ProtobufDecoder;
  /** The server's own address, as `HOST:PORT`. */
  readonly address: string;
  readonly isAuthorized: (authorization: string) => boolean;
  readonly onInternalError: (error: unknown) => void;
  readonly memoryBudget: MemoryBudget;
  readonly lineCache: WatchLineCache;
  /** The stop functions of the running watches. */
  readonly watches: Set<() => void>;
}

const WATCHES_MAX = 500;

const NO_BODY = Buffer.alloc(0);
const NOT_FOUND_BODY = "404 page not found\n";
/** Methods whose body is ignored. */
const METHODS_WITHOUT_BODY = ["GET", "HEAD", "OPTIONS"];

/**
 * Handles any request, and never rejects. An internal error goes to `onInternalError`, and the client gets
 * a generic 500.
 */
export async function handleRequest(
  message: IncomingMessage,
  response: ServerResponse,
  context: RequestContext,
): Promise<void> {
  const request = parseRequestHead(message);
  // Ignore errors from a client that has disconnected.
  response.on("error", () => {});
  const writer = new ResponseWriter(response, context.memoryBudget);
  const client = { response, writer };
  try {
    const reply = await routeRequest(message, client, { context, request });
    if (reply !== undefined) sendReply(client, reply);
  } catch (error) {
    const isRequestAborted = message.destroyed && !message.complete;
    if (error instanceof StatusError) {
      sendReply(client, errorReply(error, request));
    } else if (!isRequestAborted) {
      context.onInternalError(error);
      sendReply(client, errorReply(httpErrors.internal(), request));
    }
  } finally {
    // Discard any unread body.
    message.resume();
  }
}

/** Returns the reply to a request, or `undefined` for a watch, which streams its own response. */
async function routeRequest(
  message: IncomingMessage,
  client: WatchClient,
  { context, request }: { context: RequestContext; request: ApiRequest | undefined },
): Promise<Reply | undefined> {
  if (!context.isAuthorized(message.headers.authorization ?? "")) throw httpErrors.unauthorized();
  if (!context.memoryBudget.evictToFit()) throw httpErrors.tooManyRequests();
  if (request === undefined) return textReply(400, "400 Bad Request");
  const target = parsePath(request.path, context.cluster.servedResources);
  return target.kind === "objects"
    ? handleObjectsTarget(message, client, { context, request, target })
    : handleDocument(target, request, context);
}

function handleDocument(
  target: Exclude<RequestTarget, ObjectsTarget>,
  request: ApiRequest,
  { cluster, openApi, address }: RequestContext,
): Reply {
  const resources = cluster.servedResources.resources();
  switch (target.kind) {
    case "not-found":
      if (target.format === "text") return textReply(404, NOT_FOUND_BODY);
      throw noSuchResource();
    case "discovery":
      return handleDiscovery(target.document, request, { resources, address });
    case "openapi":
      return handleOpenApi(target.document, request, openApi);
    case "server-info":
      return handleServerInfo(target.document, request, resources);
  }
}

interface RoutedRequest {
  readonly context: RequestContext;
  readonly request: ApiRequest;
  readonly target: ObjectsTarget;
}

async function handleObjectsTarget(
  message: IncomingMessage,
  client: WatchClient,
  routedRequest: RoutedRequest,
): Promise<Reply | undefined> {
  const { context, request, target } = routedRequest;
  if (isConnectRequest(target)) throw connectRequestError(target, context.cluster);
  const verb = chooseVerb(request.method, target, request.query);
  if (verb === undefined) return textReply(404, NOT_FOUND_BODY);
  warnOfDeprecation(client.response, target);
  if (verb === "watch") {
    serveWatch(client, routedRequest);
    return undefined;
  }
  const body = METHODS_WITHOUT_BODY.includes(request.method)
    ? NO_BODY
    : await readBody(message, context.memoryBudget);
  return handleObjects({ request, target, verb, body }, context);
}

/**
 * Sets the deprecation warning before the request is handled, so that error responses have it too. A
 * reply with its own `Warning` headers replaces this one, and repeats the deprecation warning.
 */
function warnOfDeprecation(response: ServerResponse, { resource }: ObjectsTarget): void {
  const deprecationWarning = deprecationWarningOf(resource);
  if (deprecationWarning !== undefined) {
    response.setHeader("warning", warningHeaders([deprecationWarning]));
  }
}

function serveWatch(client: WatchClient, routedRequest: RoutedRequest): void {
  const { watches } = routedRequest.context;
  if (watches.size >= WATCHES_MAX) throw httpErrors.tooManyRequests();
  const stopWatch = handleWatch(routedRequest, client, routedRequest.context);
  watches.add(stopWatch);
  client.response.on("close", () => {
    watches.delete(stopWatch);
  });
}
