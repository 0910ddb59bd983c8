import { setMaxListeners } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import { LRUCache } from "lru-cache";
import { ClusterError } from "../../../core/model/base/errors.ts";
import { Slots } from "../../../core/model/base/slots.ts";
import { type Json, toJsonForYaml } from "../../../core/model/object/json.ts";
import { after } from "../../clock/system-clock.ts";
import type { CredentialCache } from "../credentials/cache.ts";
import type { Credentials } from "../credentials/credentials.ts";
import { RestartGuard } from "./restart-guard.ts";
import {
  type ApiResponse,
  type ApiStream,
  ApiTransport,
  type HttpRequest,
  type SendOptions,
} from "./transport.ts";

export type { ApiResponse };

/** One request to the API server. */
export interface ApiRequest extends SendOptions {
  readonly method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
  /** Path and query. */
  readonly path: string;
  readonly body?: Json;
  readonly contentType?: string;
  readonly accept?: string | undefined;
}

interface WatchRequest {
  readonly path: string;
  readonly accept?: string | undefined;
  readonly idleMs: number;
  readonly signal: AbortSignal;
}

interface ApiClientOptions {
  readonly credentials: CredentialCache;
  /** `lockstep/<version>`. */
  readonly userAgent: string;
  /** The most concurrent requests. Watches and requests that exceed `SLOW_MS` do not count. */
  readonly concurrency: number;
  /** Awaited before each write, which it can refuse by throwing. */
  readonly beforeWrite?: () => Promise<void>;
}

/** What a client shares with the clients derived from it. */
interface SharedConnection {
  readonly counts: { reads: number; writes: number; watches: number };
  readonly closeController: AbortController;
  readonly restartGuard: RestartGuard;
  readonly watchSlots: Slots;
  readonly logSlots: Slots;
  transport?: ApiTransport;
}

/** What `impersonating` and `forLeases` pass to the client that they create. */
interface DerivedOptions {
  readonly connection: SharedConnection;
  readonly slots?: Slots;
  readonly user?: string;
  readonly retriesWritesLikeReads?: boolean;
}

/**
 * The retry limits for reads: ten retries, as in client-go. The limit for one wait leaves room for
 * the 32 s that a busy server may ask for.
 */
const READ_RETRIES = { triesMax: 11, waitMsMax: 60_000, totalMsMax: 60_000 };
/**
 * The retry limits for writes. During a longer wait, the Lease could expire or the gate that
 * allowed the write could close. So the write fails, and the caller plans it again.
 */
const WRITE_RETRIES = { triesMax: 3, waitMsMax: 1_000, totalMsMax: 2_000 };
const DEFAULT_WAIT_MS = 1_000;
export const RETRY_AFTER_MS_MAX = 600_000;
/**
 * The most watches that connect at once. After an API server restart, hundreds of simultaneous TLS
 * handshakes would block the event loop for seconds, which delays fetches and Lease renewals.
 */
const OPENING_WATCHES_MAX = 8;

/** Sends raw JSON to the API server as one identity, with retries. Callers check the status. */
export class ApiClient {
  readonly #options: ApiClientOptions;
  readonly #connection: SharedConnection;
  readonly #slots: Slots;
  readonly #impersonatedUser: string | undefined;
  readonly #retriesWritesLikeReads: boolean;
  /**
   * The last 429 or 503 of each request that ran out of retries, by method and path. Until its
   * Retry-After has passed, a repeat of the request gets this response and is not sent.
   */
  readonly #throttledResponses = new LRUCache<string, ApiResponse>({
    maxSize: 10_000,
    sizeCalculation: () => 1,
  });

  constructor(options: ApiClientOptions, derivedOptions?: DerivedOptions) {
    this.#options = options;
    this.#connection = derivedOptions?.connection ?? {
      counts: { reads: 0, writes: 0, watches: 0 },
      closeController: new AbortController(),
      restartGuard: new RestartGuard(),
      watchSlots: createSlots(OPENING_WATCHES_MAX),
      logSlots: createSlots(OPENING_WATCHES_MAX),
    };
    this.#slots = derivedOptions?.slots ?? createSlots(options.concurrency);
    this.#impersonatedUser = derivedOptions?.user;
    this.#retriesWritesLikeReads = derivedOptions?.retriesWritesLikeReads ?? false;
    setMaxListeners(0, this.#connection.closeController.signal);
  }

  /** A client on the same connections that acts as another user. */
  impersonating(user: string): ApiClient {
    return new ApiClient(this.#options, { connection: this.#connection, slots: this.#slots, user });
  }

  /**
   * A client for Lease requests. It has its own concurrency limit, so a renewal never queues behind
   * the requests of a sync. Its writes use the longer retry limits of reads, which is safe because
   * a Lease's holder is only ever changed with a precondition.
   */
  forLeases(): ApiClient {
    return new ApiClient(this.#options, {
      connection: this.#connection,
      retriesWritesLikeReads: true,
    });
  }

  /**
   * Sends a request. It retries when the server is busy, once with fresh credentials after a 401,
   * and once when a GET hit a connection that the server had just closed.
   * @throws {ClusterError} `unreachable`, `too-large` (the response), `conflict` (`mayWrite`
   * returned false), or an error from `beforeWrite` or from loading credentials.
   */
  async send(request: ApiRequest): Promise<ApiResponse> {
    if (!isRead(request)) await this.#options.beforeWrite?.();
    const limits = isRead(request) || this.#retriesWritesLikeReads ? READ_RETRIES : WRITE_RETRIES;
    const key = `${request.method} ${request.path}`;
    const throttledResponse = this.#throttledResponses.get(key);
    if (throttledResponse !== undefined) {
      const { status, body } = throttledResponse;
      return {
        status,
        body,
        retryAfterMs: Math.ceil(this.#throttledResponses.getRemainingTTL(key)),
      };
    }
    for (let tries = 1, totalMs = 0; ; tries += 1) {
      const response = await this.#slots.run(async () => this.#sendAuthorized(request));
      if (!isThrottled(response)) return response;
      const waitMs = response.retryAfterMs ?? DEFAULT_WAIT_MS;
      totalMs += waitMs;
      if (tries === limits.triesMax || waitMs > limits.waitMsMax || totalMs > limits.totalMsMax) {
        if (waitMs > 0) {
          this.#throttledResponses.set(key, response, {
            ttl: Math.min(waitMs, RETRY_AFTER_MS_MAX),
          });
        }
        return response;
      }
      const { signal } = this.#connection.closeController;
      await delay(waitMs, undefined, { signal, ref: false }).catch(() => undefined);
      if (signal.aborted) return response;
    }
  }

  /** Starts a watch. It fails when no data arrives for `idleMs`, or when it is aborted. */
  async openWatch(request: WatchRequest): Promise<ApiStream> {
    return this.#connection.watchSlots.run(async () => this.#openStream(request, "watch"));
  }

  /** Like `openWatch`, in a queue of its own: a log may wait for a dead node, and no watch must wait with it. */
  async openLog(request: WatchRequest): Promise<ApiStream> {
    return this.#connection.logSlots.run(async () => this.#openStream(request, "log"));
  }

  counts(): Readonly<SharedConnection["counts"]> {
    return { ...this.#connection.counts };
  }

  /** Closes the connection for every client that shares it. */
  async close(): Promise<void> {
    this.#connection.closeController.abort();
    this.#options.credentials.close();
    await this.#connection.transport?.destroy();
  }

  async #openStream(
    { path, accept, idleMs, signal }: WatchRequest,
    kind: "watch" | "log",
  ): Promise<ApiStream> {
    signal.throwIfAborted();
    const credentials = await this.#options.credentials.get();
    const transport = this.#ensureTransport(credentials);
    this.#connection.counts.watches += 1;
    const request = this.#toHttpRequest({ method: "GET", path, accept }, credentials);
    const stream = await this.#connection.restartGuard.rejectEarlyForbidden(
      transport.openStream(request, { signal, idleMs, hasOwnConnection: kind === "log" }),
      (result) => (result.kind === "refused" ? result.response.status : 200),
    );
    if (stream.kind === "refused" && stream.response.status === 401) {
      this.#options.credentials.drop(credentials);
    }
    return stream;
  }

  async #sendAuthorized(request: ApiRequest): Promise<ApiResponse> {
    const cache = this.#options.credentials;
    const credentials = await cache.get();
    const response = await this.#sendWithReconnect(request, credentials);
    if (response.status !== 401) return response;
    cache.drop(credentials);
    return this.#sendWithReconnect(request, await cache.get());
  }

  async #sendWithReconnect(request: ApiRequest, credentials: Credentials): Promise<ApiResponse> {
    try {
      return await this.#sendOnce(request, credentials);
    } catch (error) {
      if (request.method !== "GET" || !isClosedConnection(error)) throw error;
      return this.#sendOnce(request, credentials);
    }
  }

  async #sendOnce(request: ApiRequest, credentials: Credentials): Promise<ApiResponse> {
    const transport = this.#ensureTransport(credentials);
    this.#connection.counts[isRead(request) ? "reads" : "writes"] += 1;
    return this.#connection.restartGuard.rejectEarlyForbidden(
      transport.send(this.#toHttpRequest(request, credentials), request),
      ({ status }) => status,
    );
  }

  #toHttpRequest(
    { method, path, body, accept, contentType }: ApiRequest,
    credentials: Credentials,
  ): HttpRequest {
    const headers: HttpRequest["headers"] = {
      accept: accept ?? "application/json",
      "user-agent": this.#options.userAgent,
    };
    for (const [name, value] of Object.entries(credentials.headers)) {
      // The kubeconfig's `as-groups` must not add to the rights of a stack's service account.
      if (this.#impersonatedUser === undefined || !name.startsWith("impersonate-")) {
        headers[name] = value;
      }
    }
    if (this.#impersonatedUser !== undefined) headers["impersonate-user"] = this.#impersonatedUser;
    if (body !== undefined) headers["content-type"] = contentType ?? "application/json";
    // The server reads the body of an apply as YAML.
    return { method, path, headers, body: body === undefined ? null : toJsonForYaml(body) };
  }

  /** Returns the transport, after replacing it if the server, certificates or proxy have changed. */
  #ensureTransport(credentials: Credentials): ApiTransport {
    const { closeController, transport } = this.#connection;
    if (closeController.signal.aborted) {
      throw new ClusterError("unreachable", "the cluster connection is closed");
    }
    if (transport?.isCompatibleWith(credentials) === true) return transport;
    this.#connection.transport = new ApiTransport(credentials);
    void transport?.closeGracefully();
    return this.#connection.transport;
  }
}

function isRead({ method, path }: ApiRequest): boolean {
  return method === "GET" || path.includes("dryRun=All");
}

function isThrottled({ status, retryAfterMs }: ApiResponse): boolean {
  return status === 429 || (status === 503 && retryAfterMs !== undefined);
}

export function isClosedConnection(error: unknown): boolean {
  if (!(error instanceof ClusterError)) return false;
  const { cause } = error;
  return (
    cause instanceof Error &&
    "code" in cause &&
    (cause.code === "UND_ERR_SOCKET" || cause.code === "ECONNRESET" || cause.code === "EPIPE")
  );
}

const SLOW_MS = 1_000;
/**
 * The most slow requests that give up their slot. It bounds the connections to a server that never
 * responds.
 */
const SLOW_REQUESTS_MAX = 128;

/** Limits concurrent requests. A slow request gives up its slot, so that hanging requests do not block the others. */
function createSlots(count: number): Slots {
  return new Slots({ count, slowMs: SLOW_MS, slowMax: SLOW_REQUESTS_MAX }, after);
}
