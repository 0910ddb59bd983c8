import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import type { ListenAddress } from "../../core/config/agent-config.ts";
import { formatListen } from "../../core/config/values/network.ts";
import { ListenError, type ListenErrorCode } from "../../core/model/base/errors.ts";

export interface ListenerOptions {
  readonly listen: ListenAddress;
  /** The configuration key that sets the address, for error messages: `agent.page`. */
  readonly key: string;
  readonly connectionsMax?: number;
  readonly headerBytes?: number;
  /** The time limit for receiving a whole request. */
  readonly requestMs?: number;
  readonly respond: (request: IncomingMessage, response: ServerResponse) => Promise<void>;
}

export interface RunningServer {
  /** The actual port, which the system chooses if the configured one is 0. */
  readonly port: number;
  close(): Promise<void>;
}

const LIMITS = {
  connections: 100,
  headerBytes: 8 * 1024,
  headersMs: 5000,
  requestMs: 10_000,
  idleMs: 5000,
  /** How often Node checks the timeouts. */
  checkMs: 1000,
  /** Connections that are still open this long after `close` are destroyed. */
  closeMs: 1000,
} as const;

/** Listens with limits on connections, header size and request time. Throws `ListenError`. */
export async function startListener(options: ListenerOptions): Promise<RunningServer> {
  const { requestMs = LIMITS.requestMs, connectionsMax = LIMITS.connections, respond } = options;
  const server = createServer(
    {
      maxHeaderSize: options.headerBytes ?? LIMITS.headerBytes,
      headersTimeout: Math.min(LIMITS.headersMs, requestMs),
      requestTimeout: requestMs,
      keepAliveTimeout: LIMITS.idleMs,
      connectionsCheckingInterval: LIMITS.checkMs,
    },
    (request, response) => void respond(request, response),
  );
  limitConnections(server, connectionsMax);
  const { host, port } = options.listen;
  // Without a host, Node listens on both families, or on IPv4 if the machine has no IPv6.
  server.listen(host === "::" ? { port } : { host, port });
  await once(server, "listening").catch((error: unknown) => {
    throw error instanceof Error ? toListenError(error, options) : error;
  });
  return { port: portOf(server.address()), close: async () => closeServer(server) };
}

/** The code and reason for each of Node's error codes. */
const LISTEN_ERRORS = new Map<unknown, readonly [ListenErrorCode, string]>([
  ["EADDRINUSE", ["port-in-use", "the address is already in use"]],
  ["EACCES", ["port-forbidden", "permission denied (ports below 1024 are privileged)"]],
  ["EADDRNOTAVAIL", ["no-such-address", "the address is not available on this machine"]],
  ["ENOTFOUND", ["no-such-address", "the host name does not resolve"]],
  ["EAI_AGAIN", ["no-such-address", "the host name does not resolve"]],
]);

function toListenError(error: Error, { listen, key }: ListenerOptions): Error {
  const [code, reason] = LISTEN_ERRORS.get("code" in error ? error.code : undefined) ?? [];
  if (code === undefined) return error;
  const message = `Cannot listen on ${formatListen(listen)}: ${reason}; change ${key} in the configuration.`;
  return new ListenError(code, message, error);
}

async function closeServer(server: Server): Promise<void> {
  const forceCloseTimer = setTimeout(() => server.closeAllConnections(), LIMITS.closeMs);
  // `close` also closes the idle connections.
  await new Promise((resolve) => server.close(resolve));
  clearTimeout(forceCloseTimer);
}

function portOf(address: AddressInfo | string | null): number {
  return typeof address === "object" && address !== null ? address.port : 0;
}

/**
 * Limits the number of connections. Above the limit, it closes the one that has been idle or
 * sending its request the longest, so that such clients cannot lock others out. If all others are
 * being served, it closes the new one.
 */
function limitConnections(server: Server, connectionsMax: number): void {
  /** The sockets that are idle or still receiving a request, longest waiting first. */
  const waitingSockets = new Set<Socket>();
  /** The number of unanswered requests per socket. A client may pipeline several. */
  const unansweredCounts = new WeakMap<Socket, number>();
  let connectionCount = 0;
  server.on("connection", (socket: Socket) => {
    connectionCount += 1;
    socket.on("close", () => {
      connectionCount -= 1;
      waitingSockets.delete(socket);
    });
    waitingSockets.add(socket);
    if (connectionCount <= connectionsMax) return;
    const [oldestSocket = socket] = waitingSockets;
    waitingSockets.delete(oldestSocket);
    oldestSocket.destroy();
  });
  server.on("request", (request: IncomingMessage, response: ServerResponse) => {
    const { socket } = request;
    waitingSockets.delete(socket);
    if (hasBody(request)) {
      waitingSockets.add(socket);
      request.once("end", () => waitingSockets.delete(socket));
    }
    unansweredCounts.set(socket, (unansweredCounts.get(socket) ?? 0) + 1);
    response.on("close", () => {
      const remainingCount = (unansweredCounts.get(socket) ?? 1) - 1;
      unansweredCounts.set(socket, remainingCount);
      if (remainingCount === 0 && !socket.destroyed) waitingSockets.add(socket);
    });
  });
}

function hasBody({ headers }: IncomingMessage): boolean {
  return headers["transfer-encoding"] !== undefined || Number(headers["content-length"] ?? 0) > 0;
}
