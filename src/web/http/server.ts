import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from "node:http";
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
  /** A HEAD request counts as GET. */
  readonly method: "GET" | "POST";
  readonly path: string;
  readonly query: URLSearchParams;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

export interface ServerOptions extends Omit<ListenerOptions, "respond"> {
  readonly acceptsPost?: boolean;
  readonly handle: (request: Request) => Promise<WebResponse | StreamingResponse>;
}

const BODY_BYTES_MAX = 32 * 1024;

/** Listens for GET and HEAD requests, and optionally POST. Throws `ListenError`. */
export async function startServer(options: ServerOptions): Promise<RunningServer> {
  return startListener({
    ...options,
    async respond(request, response) {
      const result = await answer(request, options);
      const isHead = request.method === "HEAD";
      if ("open" in result) return sendStream(response, result, isHead);
      writeHead(response, result);
      response.end(isHead ? undefined : result.body);
    },
  });
}

async function answer(
  request: IncomingMessage,
  { acceptsPost = false, handle }: ServerOptions,
): Promise<WebResponse | StreamingResponse> {
  const { url = "/", headers } = request;
  const [path = "/", ...search] = url.split("?");
  const target = { path, query: new URLSearchParams(search.join("?")), headers };
  if (request.method === "GET" || request.method === "HEAD") {
    return handle({ ...target, method: "GET", body: "" });
  }
  // A refusal closes the connection, because the request's body is not read.
  if (request.method !== "POST" || !acceptsPost) {
    return {
      ...textResponse(405, "Method not allowed. Use GET or HEAD."),
      headers: { Allow: acceptsPost ? "GET, HEAD, POST" : "GET, HEAD", Connection: "close" },
    };
  }
  const body = await readBody(request);
  return body === undefined
    ? { ...textResponse(413, "The body is larger than 32 KiB."), headers: { Connection: "close" } }
    : handle({ ...target, method: "POST", body });
}

/** `undefined` if the body is too large, or the client has gone. */
async function readBody(request: IncomingMessage): Promise<string | undefined> {
  return new Promise((resolve) => {
    let body = Buffer.alloc(0);
    request.on("data", (chunk: Buffer) => {
      if (body.length <= BODY_BYTES_MAX) body = Buffer.concat([body, chunk]);
      if (body.length > BODY_BYTES_MAX) resolve(undefined);
    });
    request.on("end", () => resolve(body.toString("utf8")));
    request.on("close", () => resolve(undefined));
  });
}

function sendStream(response: ServerResponse, streaming: StreamingResponse, isHead: boolean): void {
  const { contentType, headers, open } = streaming;
  // The client may have left while its rights were checked. No `close` event would follow.
  if (response.destroyed) return;
  response.writeHead(200, { "Content-Type": contentType, ...COMMON_HEADERS, ...headers });
  if (isHead) {
    response.end();
    return;
  }
  response.flushHeaders();
  open(response);
}
