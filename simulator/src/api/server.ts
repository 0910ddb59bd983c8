import { createHash, timingSafeEqual } from "node:crypto";
import type { IncomingMessage, ServerResponse } from "node:http";
import { createServer, type Server } from "node:https";
import { EmbeddedError, type EmbeddedErrorCode } from "../base/embedded-error.ts";
import type { ClusterContext } from "../kinds/model/resource.ts";
import { loadKubernetesTypes } from "../schema/kubernetes-types.ts";
import type { Certificate } from "./credentials/certificate.ts";
import { OpenApiCache } from "./discovery/open-api.ts";
import { isContentLengthTooLarge } from "./http/api-request.ts";
import { createMemoryBudget } from "./http/response-writer.ts";
import { ProtobufDecoder } from "./protobuf/protobuf-decoder.ts";
import { handleRequest, type RequestContext } from "./request-handler.ts";
import { WatchLineCache } from "./watch/watch-events.ts";

interface ApiServerOptions {
  readonly context: ClusterContext;
  /** `host` is a loopback address; port 0 lets the system choose. */
  readonly listen: { readonly host: string; readonly port: number };
  readonly token: string;
  readonly certificate: Certificate;
  /** Receives internal errors, which are those that are not a `StatusError`. */
  readonly onInternalError: (error: unknown) => void;
}

interface RunningApiServer {
  readonly port: number;
  /** Ends all watches, and resolves within a second, once all connections are closed. */
  close(): Promise<void>;
}

const LIMITS = {
  connections: 1000,
  headerBytes: 64 * 1024,
  headersMs: 10_000,
  /**
   * The time allowed for receiving a request and its body. Responses, such as watches, have no time
   * limit.
   */
  requestMs: 60_000,
  /**
   * How long an idle connection stays open. Clients keep theirs for 90 s, and would see errors if the
   * server closed them first.
   */
  idleMs: 120_000,
  /** How often Node checks the timeouts. */
  checkMs: 5000,
  /** Connections that are still open this long after `close` are destroyed. */
  closeMs: 500,
} as const;

/** The hosts that the certificate covers. */
const LOOPBACK_HOSTS = ["127.0.0.1", "::1", "localhost"];

interface ListenFailure {
  readonly code: EmbeddedErrorCode;
  readonly advice: string;
}

const NO_ADDRESS: ListenFailure = {
  code: "no-such-address",
  advice:
    "the address is not available on this machine: set cluster.embedded.listen to 127.0.0.1:<port>",
};

/** The error code and advice to report, by the system error code with which `listen` failed. */
const LISTEN_FAILURES = new Map<string, ListenFailure>([
  [
    "EADDRINUSE",
    {
      code: "port-in-use",
      advice:
        "the port is already in use: stop the process that uses it, or set cluster.embedded.listen to a free port",
    },
  ],
  [
    "EACCES",
    {
      code: "port-forbidden",
      advice: "permission denied: set cluster.embedded.listen to port 1024 or higher",
    },
  ],
  ["EADDRNOTAVAIL", NO_ADDRESS],
  ["ENOTFOUND", NO_ADDRESS],
]);

/**
 * Serves the Kubernetes API over HTTPS on a loopback address.
 * @throws {EmbeddedError} `port-in-use`, `port-forbidden`, `no-such-address`.
 */
export async function startApiServer(options: ApiServerOptions): Promise<RunningApiServer> {
  const { host, port } = options.listen;
  if (!LOOPBACK_HOSTS.includes(host)) {
    throw new EmbeddedError(
      "no-such-address",
      `the embedded cluster only listens on loopback: ${host} is not one of ${LOOPBACK_HOSTS.join(", ")}; set cluster.embedded.listen to one of them`,
    );
  }
  const server = createServer({
    ...options.certificate,
    minVersion: "TLSv1.2",
    maxHeaderSize: LIMITS.headerBytes,
    handshakeTimeout: LIMITS.headersMs,
    headersTimeout: LIMITS.headersMs,
    requestTimeout: LIMITS.requestMs,
    keepAliveTimeout: LIMITS.idleMs,
    connectionsCheckingInterval: LIMITS.checkMs,
  });
  server.maxConnections = LIMITS.connections;
  const watches = new Set<() => void>();
  await listenOn(server, { host, port });
  const boundPort = portOf(server);
  const context: RequestContext = {
    cluster: options.context,
    openApi: new OpenApiCache(options.context),
    protobuf: new ProtobufDecoder(loadKubernetesTypes()),
    address: `${host.includes(":") ? `[${host}]` : host}:${boundPort}`,
    isAuthorized: createTokenCheck(options.token),
    onInternalError: options.onInternalError,
    memoryBudget: createMemoryBudget(),
    lineCache: new WatchLineCache(),
    watches,
  };
  registerHandlers(server, context);
  return { port: boundPort, close: async () => closeServer(server, watches) };
}

function registerHandlers(server: Server, context: RequestContext): void {
  function handle(message: IncomingMessage, response: ServerResponse): void {
    void handleRequest(message, response, context);
  }
  // There is no `upgrade` listener, so exec, attach and port-forward arrive as ordinary requests
  // and are rejected.
  server.on("request", handle);
  // With `Expect: 100-continue`, an oversized body is rejected before it is sent.
  server.on("checkContinue", (message: IncomingMessage, response: ServerResponse) => {
    if (!isContentLengthTooLarge(message)) response.writeContinue();
    handle(message, response);
  });
  server.on("tlsClientError", (_error, socket) => {
    socket.destroy();
  });
}

async function listenOn(
  server: Server,
  { host, port }: { readonly host: string; readonly port: number },
): Promise<void> {
  await new Promise<void>((resolve, reject) => {
    server.once("error", (error: NodeJS.ErrnoException) => {
      const failure = LISTEN_FAILURES.get(error.code ?? "");
      const message = `the embedded cluster cannot listen on ${host}:${port}: ${failure?.advice ?? ""}`;
      reject(failure === undefined ? error : new EmbeddedError(failure.code, message, error));
    });
    server.listen({ host, port, exclusive: true }, () => {
      // Server errors after startup are unexpected. Remove the listener, so that they crash the process
      // instead of being ignored.
      server.removeAllListeners("error");
      resolve();
    });
  });
}

function portOf(server: Server): number {
  const address = server.address();
  return typeof address === "object" && address !== null ? address.port : 0;
}

/**
 * Returns the bearer token check. It compares digests, because a constant-time comparison needs
 * inputs of equal length.
 */
function createTokenCheck(token: string): RequestContext["isAuthorized"] {
  const expected = digestOf(token);
  return (authorization) => {
    const bearerToken = /^bearer +(?<token>\S+) *$/i.exec(authorization)?.groups?.["token"];
    return bearerToken !== undefined && timingSafeEqual(digestOf(bearerToken), expected);
  };
}

function digestOf(text: string): Buffer {
  return createHash("sha256").update(text).digest();
}

async function closeServer(server: Server, watches: Set<() => void>): Promise<void> {
  const forceCloseTimer = setTimeout(() => {
    server.closeAllConnections();
  }, LIMITS.closeMs);
  await new Promise<void>((resolve) => {
    server.close(() => {
      resolve();
    });
    for (const stopWatch of watches) stopWatch();
    server.closeIdleConnections();
  });
  clearTimeout(forceCloseTimer);
}
