import { createSecureContext } from "node:tls";
import type { Dispatcher } from "undici";
import { ClusterError, type ClusterErrorCode } from "../../../core/model/base/errors.ts";
import { isJsonObject, type JsonObject } from "../../../core/model/object/json.ts";
import { isConnectError } from "../../http/network-errors.ts";
import { openPool } from "../../http/proxy.ts";
import type { Credentials } from "../credentials/credentials.ts";
import { parseJsonBody } from "./json-body.ts";

/**
 * An API server response with any status. A body that is not a JSON object is put into
 * `body.message`.
 */
export interface ApiResponse {
  readonly status: number;
  readonly body: JsonObject;
  readonly retryAfterMs: number | undefined;
}

/** A watch that the server accepted, or its error. */
export type ApiStream =
  | { readonly kind: "open"; readonly chunks: AsyncIterable<Buffer> }
  | { readonly kind: "refused"; readonly response: ApiResponse };

export interface SendOptions {
  readonly signal?: AbortSignal | undefined;
  /** The time limit for each attempt. */
  readonly timeoutMs?: number | undefined;
  /**
   * Called just before the request is written to the socket. If it returns false, the request fails
   * with `conflict`.
   */
  readonly mayWrite?: (() => boolean) | undefined;
}

interface StreamOptions {
  readonly signal: AbortSignal;
  readonly idleMs: number;
  /** For a reader that may be slow. Its unread data would hold up the other streams of a connection. */
  readonly hasOwnConnection: boolean;
}

export interface HttpRequest {
  readonly method: string;
  readonly path: string;
  readonly headers: Record<string, string | string[]>;
  readonly body: string | null;
}

const CONNECT_TIMEOUT_MS = 10_000;
/** The default time limit. The API server's own is 60 s, of which a webhook may take 30 s. */
const REQUEST_TIMEOUT_MS = 65_000;
const KEEP_ALIVE_MS = 60_000;
/** As in client-go. An HTTP/2 connection is closed if a ping is still unanswered at the next one. */
const PING_INTERVAL_MS = 30_000;
/** The size limit of a response. It is far above any list page of 500 objects seen so far. */
const RESPONSE_BYTES_MAX = 256 * 1024 * 1024;

/**
 * Keep-alive connections to one server with one set of certificates. Each request or log in flight has its own
 * connection. Watches share connections, up to 100 on each, if the server has HTTP/2.
 */
export class ApiTransport {
  readonly #server: string;
  readonly #origin: string;
  readonly #basePath: string;
  readonly #requestPool: Dispatcher;
  readonly #watchPool: Dispatcher;
  #credentials: Credentials;

  constructor(credentials: Credentials) {
    const { server, tls, proxyUrl } = credentials;
    const url = new URL(server);
    this.#credentials = credentials;
    this.#server = server;
    this.#origin = url.origin;
    this.#basePath = url.pathname === "/" ? "" : url.pathname;
    try {
      // Without a shared context, every connection parses and keeps its own copy of the certificates.
      const connect = {
        ...tls,
        secureContext: createSecureContext(tls),
        timeout: CONNECT_TIMEOUT_MS,
      };
      const options = { connect, keepAliveTimeout: KEEP_ALIVE_MS };
      const proxy = { proxy: proxyUrl };
      // `send` has its own time limit, so undici needs no timers.
      this.#requestPool = openPool(url, proxy, { ...options, headersTimeout: 0, bodyTimeout: 0 });
      this.#watchPool = openPool(url, proxy, {
        ...options,
        allowH2: allowsHttp2(credentials),
        h2Options: { pingInterval: PING_INTERVAL_MS },
      });
    } catch (error) {
      throw translateConnectionError(error, server) ?? error;
    }
  }

  /**
   * Whether this transport can be used with the credentials. Tokens are sent with each request, so
   * only the server, certificates, proxy and protocol must match.
   */
  isCompatibleWith(credentials: Credentials): boolean {
    if (credentials === this.#credentials) return true;
    if (connectionKey(credentials) !== connectionKey(this.#credentials)) return false;
    this.#credentials = credentials;
    return true;
  }

  /**
   * Sends one request. It uses undici's handler interface, which avoids a stream and an AbortSignal
   * for every request.
   */
  async send(request: HttpRequest, options: SendOptions): Promise<ApiResponse> {
    const { signal, mayWrite, timeoutMs = REQUEST_TIMEOUT_MS } = options;
    signal?.throwIfAborted();
    const server = this.#server;
    return new Promise((resolve, reject) => {
      const chunks: Buffer[] = [];
      let [status, sizeBytes] = [0, 0];
      let retryAfterMs: number | undefined;
      let activeController: Dispatcher.DispatchController | undefined;
      let failure: Error | undefined;
      function giveUp(code: ClusterErrorCode, reason: string): void {
        fail(new ClusterError(code, `${server}: ${reason}`));
      }
      const timer = setTimeout(giveUp, timeoutMs, "unreachable", "the request timed out").unref();
      function cancel(): void {
        giveUp("unreachable", "the request was cancelled");
      }
      function cleanUp(): void {
        clearTimeout(timer);
        signal?.removeEventListener("abort", cancel);
      }
      function fail(error: Error): void {
        failure = error;
        cleanUp();
        reject(translateConnectionError(error, server) ?? error);
        activeController?.abort(error);
      }
      signal?.addEventListener("abort", cancel);
      this.#requestPool.dispatch(this.#withServerUrl(request), {
        onRequestStart(controller) {
          activeController = controller;
          if (failure !== undefined) controller.abort(failure);
          else if (mayWrite?.() === false) {
            giveUp("conflict", "the write became obsolete before it was sent");
          }
        },
        onResponseStart(_, statusCode, headers) {
          status = statusCode;
          retryAfterMs = parseRetryAfter(headers["retry-after"]);
        },
        onResponseData(_, chunk) {
          sizeBytes += chunk.length;
          if (sizeBytes <= RESPONSE_BYTES_MAX) chunks.push(chunk);
          else giveUp("too-large", "the response is larger than 256 MiB");
        },
        onResponseEnd() {
          cleanUp();
          resolve(new LazilyParsedResponse(status, chunks, retryAfterMs));
        },
        onResponseError(_, error) {
          activeController = undefined;
          fail(error);
        },
      });
    });
  }

  /** Starts a watch or a log. It fails when no data arrives for `idleMs`. */
  async openStream(request: HttpRequest, options: StreamOptions): Promise<ApiStream> {
    const { signal, idleMs, hasOwnConnection } = options;
    const pool = hasOwnConnection ? this.#requestPool : this.#watchPool;
    try {
      const { statusCode, headers, body } = await pool.request({
        ...this.#withServerUrl(request),
        signal,
        bodyTimeout: idleMs,
        headersTimeout: REQUEST_TIMEOUT_MS,
      });
      const chunks = readChunks(body, this.#server);
      if (statusCode === 200) return { kind: "open", chunks };
      const received: Buffer[] = [];
      let sizeBytes = 0;
      for await (const chunk of chunks) {
        received.push(chunk);
        sizeBytes += chunk.length;
        if (sizeBytes > RESPONSE_BYTES_MAX) break;
      }
      const retryAfterMs = parseRetryAfter(headers["retry-after"]);
      return {
        kind: "refused",
        response: new LazilyParsedResponse(statusCode, received, retryAfterMs),
      };
    } catch (error) {
      throw translateConnectionError(error, this.#server) ?? error;
    }
  }

  /**
   * Closes the transport once its requests have finished. Watches are aborted, and resume on the
   * next transport.
   */
  async closeGracefully(): Promise<void> {
    await Promise.all([this.#requestPool.close(), this.#watchPool.destroy()]);
  }

  async destroy(): Promise<void> {
    await Promise.all([this.#requestPool.destroy(), this.#watchPool.destroy()]);
  }

  #withServerUrl({ method, path, headers, body }: HttpRequest): Dispatcher.DispatchOptions {
    const options = { origin: this.#origin, method, path: this.#basePath + path, headers, body };
    // By default, undici closes the connection after a DELETE with a body, which holds the preconditions.
    return method === "DELETE" ? { ...options, reset: false } : options;
  }
}

function connectionKey(credentials: Credentials): string {
  const { server, tls, proxyUrl } = credentials;
  return JSON.stringify([server, tls, proxyUrl, allowsHttp2(credentials)]);
}

/**
 * Over HTTP/2, undici joins the values of a repeated header with commas. The API server would take
 * the kubeconfig's `as-groups` for one group.
 */
function allowsHttp2({ headers }: Credentials): boolean {
  return Object.values(headers).every((value) => typeof value === "string" || value.length < 2);
}

/** The body of a watch. A broken connection becomes a `ClusterError`. */
async function* readChunks(body: AsyncIterable<unknown>, server: string): AsyncIterable<Buffer> {
  try {
    for await (const chunk of body) {
      if (Buffer.isBuffer(chunk)) yield chunk;
    }
  } catch (error) {
    throw translateConnectionError(error, server) ?? error;
  }
}

/** A response whose body is parsed on first use, because the body of most dry runs is never read. */
class LazilyParsedResponse implements ApiResponse {
  readonly status: number;
  readonly retryAfterMs: number | undefined;
  #body: Buffer[] | JsonObject;

  constructor(status: number, chunks: Buffer[], retryAfterMs: number | undefined) {
    this.status = status;
    this.retryAfterMs = retryAfterMs;
    this.#body = chunks;
  }

  get body(): JsonObject {
    if (Array.isArray(this.#body)) this.#body = parseBody(Buffer.concat(this.#body));
    return this.#body;
  }
}

/** Parses a JSON body. Plain text, as in a proxy's error or "404 page not found", becomes `message`. */
function parseBody(bytes: Buffer): JsonObject {
  const value = parseJsonBody(bytes);
  return isJsonObject(value) ? value : { message: bytes.toString().trim() };
}

/** Converts `Retry-After` to milliseconds. The API server sends seconds, never a date. */
function parseRetryAfter(header: string | string[] | undefined): number | undefined {
  const seconds = typeof header === "string" && /^\d{1,6}$/.test(header) ? Number(header) : -1;
  return seconds < 0 ? undefined : seconds * 1_000;
}

/** Node's error codes for network and TLS failures. */
const NETWORK_CODE =
  /^(?:E(?:CONN(?:REFUSED|RESET|ABORTED)|NOTFOUND|AI_AGAIN|TIMEDOUT|HOSTUNREACH|NETUNREACH|HOSTDOWN|PIPE|PROTO|ADDRNOTAVAIL)|UND_ERR_.*|ERR_INVALID_PROXY|CERT_.*|ERR_TLS_.*|ERR_SSL_.*|ERR_OSSL_.*|DEPTH_ZERO_SELF_SIGNED_CERT|SELF_SIGNED_CERT_IN_CHAIN|UNABLE_TO_.*|HPE_.*)$/;

/** Returns a `ClusterError` as is, translates a connection failure, else returns `undefined`. */
function translateConnectionError(error: unknown, server: string): ClusterError | undefined {
  if (error instanceof ClusterError) return error;
  if (!(error instanceof Error)) return undefined;
  const code = codeOf(error);
  if (code === undefined || !(NETWORK_CODE.test(code) || isConnectError(error))) return undefined;
  const reason = error.message === "" ? code : `${error.message} (${code})`;
  return new ClusterError("unreachable", `${server}: the API server cannot be reached: ${reason}`, {
    cause: error,
  });
}

/** Whether no connection was made. The error code for a stopped server depends on the network. */
export function isConnectFailure(error: unknown): boolean {
  return error instanceof ClusterError && isConnectError(error.cause);
}

/** Whether a connection was closed because a ping got no answer. undici has no code for that. */
export function isUnansweredPing(error: unknown): boolean {
  const cause = error instanceof ClusterError ? error.cause : undefined;
  return cause instanceof Error && cause.message === "HTTP/2: connection unresponsive";
}

function codeOf(error: Error): string | undefined {
  if ("code" in error && typeof error.code === "string") return error.code;
  return error.cause instanceof Error ? codeOf(error.cause) : undefined;
}
