import type { IncomingMessage, ServerResponse } from "node:http";
import type { Writable } from "node:stream";
import { type ListenerOptions, type RunningServer, startListener } from "./listener.ts";
import { COMMON_HEADERS, textResponse, type WebResponse, writeHead } from "./response.ts";

/**
 * A response with a streamed body. `open` receives the stream after the headers are sent, and must
 * end or destroy it.
 */
export interface StreamingResponse {
  readonly contentType: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly open: (body: Writable) => void;
}

export interface Request {
  readonly path: string;
  readonly query: URLSearchParams;
  /** The `Host` header. */
  readonly host: string;
  /** The `Last-Event-ID` header, or empty. */
  readonly lastEventId: string;
}

export interface ServerOptions extends Pick<ListenerOptions, "listen" | "key"> {
  /** Answers a GET or HEAD request. */
  readonly handle: (request: Request) => WebResponse | StreamingResponse | Promise<WebResponse>;
}

/** Listens for GET and HEAD requests. Throws `ListenError`. */
export async function startServer({ handle, ...address }: ServerOptions): Promise<RunningServer> {
  return startListener({
    ...address,
    respond: async (request, response) => respond(request, response, handle),
  });
}

async function respond(
  request: IncomingMessage,
  response: ServerResponse,
  handle: ServerOptions["handle"],
): Promise<void> {
  const isRead = request.method === "GET" || request.method === "HEAD";
  const result = isRead
    ? await handle(readRequest(request))
    : {
        ...textResponse(405, "Method not allowed. Use GET or HEAD."),
        // Close the connection, because the request's body is not read.
        headers: { Allow: "GET, HEAD", Connection: "close" },
      };
  const isHead = request.method === "HEAD";
  if ("open" in result) sendStream(response, result, isHead);
  else sendResponse(response, result, isHead);
}

function readRequest({ url = "/", headers }: IncomingMessage): Request {
  const [path = "/", ...query] = url.split("?");
  const lastEventId = headers["last-event-id"];
  return {
    path,
    query: new URLSearchParams(query.join("?")),
    host: headers.host ?? "",
    lastEventId: typeof lastEventId === "string" ? lastEventId : "",
  };
}

function sendResponse(response: ServerResponse, reply: WebResponse, isHead: boolean): void {
  writeHead(response, reply);
  response.end(isHead ? undefined : reply.body);
}

function sendStream(response: ServerResponse, streaming: StreamingResponse, isHead: boolean): void {
  const { contentType, headers, open } = streaming;
  response.writeHead(200, { "Content-Type": contentType, ...COMMON_HEADERS, ...headers });
  if (isHead) {
    response.end();
    return;
  }
  response.flushHeaders();
  open(response);
}
