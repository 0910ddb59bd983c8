import type { IncomingMessage, ServerResponse } from "node:http";
import { noSuchResource, StatusError } from "../base/status-error.ts";
import type { World } from "../kinds/model/resource.ts";
import { deprecationOf } from "../requests/dispatch.ts";
import { answerDiscovery } from "./discovery/discovery-documents.ts";
import { answerOpenApi, type OpenApi } from "./discovery/open-api.ts";
import { type ApiRequest, readBody, readHead, refusals } from "./http/api-request.ts";
import { type Backlog, Outlet } from "./http/outlet.ts";
import { type Reply, refusalReply, sendReply, textReply, warningHeaders } from "./http/reply.ts";
import type { ObjectsTarget, Target } from "./http/target.ts";
import { chooseVerb, isConnection, refuseConnection } from "./http/verb.ts";
import { answerObjects, answerWatch } from "./object-handler.ts";
import type { ProtobufDecoder } from "./protobuf/protobuf-decoder.ts";
import { parsePath } from "./request-path.ts";
import { answerAbout } from "./server-info.ts";
import type { ToldLines } from "./watch/watch-events.ts";
import type { WatchClient } from "./watch/watch-stream.ts";

/** What all requests share. */
export interface RequestContext {
  readonly world: World;
  readonly openApi: OpenApi;
  readonly protobuf: ProtobufDecoder;
  /** `HOST:PORT`. */
  readonly address: string;
  readonly isAllowed: (authorization: string) => boolean;
  readonly onDefect: (error: unknown) => void;
  readonly backlog: Backlog;
  readonly told: ToldLines;
  /** The stop functions of the running watches. */
  readonly watches: Set<() => void>;
}

const WATCHES_MAX = 500;

const NO_BODY = Buffer.alloc(0);
const NOT_FOUND = "404 page not found\n";
/** Methods whose body is ignored. */
const BODILESS = ["GET", "HEAD", "OPTIONS"];

/**
 * Handles any request, and never rejects. An internal error goes to `onDefect`, and the client gets
 * a generic 500.
 */
export async function answerRequest(
  message: IncomingMessage,
  response: ServerResponse,
  context: RequestContext,
): Promise<void> {
  const request = readHead(message);
  // Ignore errors from a client that has disconnected.
  response.on("error", () => {});
  const outlet = new Outlet(response, context.backlog);
  const client = { response, outlet };
  try {
    const reply = await chooseReply(message, client, { context, request });
    if (reply !== undefined) sendReply(client, reply);
  } catch (error) {
    if (error instanceof StatusError) {
      sendReply(client, refusalReply(error, request));
    } else if (!message.destroyed || message.complete) {
      context.onDefect(error);
      sendReply(client, refusalReply(refusals.internal(), request));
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
  if (!context.isAllowed(message.headers.authorization ?? "")) throw refusals.unauthorized();
  if (!context.backlog.makeRoom()) throw refusals.tooManyRequests();
  if (request === undefined) return textReply(400, "400 Bad Request");
  const target = parsePath(request.path, context.world.catalogue);
  return target.kind === "objects"
    ? answerTarget(message, client, { context, request, target })
    : answerDocument(target, request, context);
}

function answerDocument(
  target: Exclude<Target, ObjectsTarget>,
  request: ApiRequest,
  { world, openApi, address }: RequestContext,
): Reply {
  const resources = world.catalogue.resources();
  switch (target.kind) {
    case "nothing":
      if (target.form === "text") return textReply(404, NOT_FOUND);
      throw noSuchResource();
    case "discovery":
      return answerDiscovery(target.document, request, { resources, address });
    case "openapi":
      return answerOpenApi(target.document, request, openApi);
    case "about":
      return answerAbout(target.document, request, resources);
  }
}

interface Asked {
  readonly context: RequestContext;
  readonly request: ApiRequest;
  readonly target: ObjectsTarget;
}

async function answerTarget(
  message: IncomingMessage,
  client: WatchClient,
  asked: Asked,
): Promise<Reply | undefined> {
  const { context, request, target } = asked;
  if (isConnection(target)) throw refuseConnection(target, context.world);
  const verb = chooseVerb(request.method, target, request.query);
  if (verb === undefined) return textReply(404, NOT_FOUND);
  warnOfDeprecation(client.response, target);
  if (verb === "watch") {
    watch(client, asked);
    return undefined;
  }
  const body = BODILESS.includes(request.method)
    ? NO_BODY
    : await readBody(message, context.backlog);
  return answerObjects({ request, target, verb, body }, context);
}

/**
 * Set early, so that error responses have it too. A reply with more warnings replaces the header.
 */
function warnOfDeprecation(response: ServerResponse, { resource }: ObjectsTarget): void {
  const deprecated = deprecationOf(resource);
  if (deprecated !== undefined) response.setHeader("warning", warningHeaders([deprecated]));
}

function watch(client: WatchClient, asked: Asked): void {
  const { watches } = asked.context;
  if (watches.size >= WATCHES_MAX) throw refusals.tooManyRequests();
  const end = answerWatch(asked, client, asked.context);
  watches.add(end);
  client.response.on("close", () => {
    watches.delete(end);
  });
}
