import { SourceError } from "../../core/model/base/errors.ts";
import { ClientClosedError } from "./client.ts";
import { InvalidProxyError, parseProxy } from "./proxy.ts";

const UNREACHABLE_CODES = new Set([
  "ECONNREFUSED",
  "ECONNRESET",
  "EPIPE",
  "ENOTFOUND",
  "EAI_AGAIN",
  "EHOSTUNREACH",
  "ENETUNREACH",
  "EADDRNOTAVAIL",
  "UND_ERR_SOCKET",
  "UND_ERR_PRX_TLS",
  "UND_ERR_ABORTED",
  "UND_ERR_DESTROYED",
  "UND_ERR_CLOSED",
  "UND_ERR_RES_CONTENT_LENGTH_MISMATCH",
  "UND_ERR_HEADERS_OVERFLOW",
]);

export const TIMEOUT_CODES = new Set([
  "ETIMEDOUT",
  "UND_ERR_CONNECT_TIMEOUT",
  "UND_ERR_HEADERS_TIMEOUT",
  "UND_ERR_BODY_TIMEOUT",
]);

/** OpenSSL's codes for a certificate or TLS failure. */
const TLS_ERROR_CODE = /CERT|^UNABLE_TO_|^ERR_TLS|^EPROTO$|^ERR_SSL/;

/**
 * Translates a network error of undici or Node. Returns `undefined` for any other error.
 *
 * @param where The server's URL, without credentials.
 */
export function translateNetworkError(
  error: unknown,
  where: string,
  httpsProxy = "",
): SourceError | undefined {
  if (error instanceof ClientClosedError) {
    return new SourceError("unreachable", `${where}: ${error.message}`);
  }
  const code = errorCodeOf(error);
  if (code === undefined) return undefined;
  const proxyMessage = describeProxyError(error, httpsProxy);
  if (proxyMessage !== undefined) {
    return new SourceError("unreachable", `${where}: ${proxyMessage}`, error);
  }
  if (TIMEOUT_CODES.has(code) || code === "TimeoutError") {
    return new SourceError("timed-out", `${where}: the request timed out (${code})`, error);
  }
  if (TLS_ERROR_CODE.test(code)) {
    return new SourceError(
      "unreachable",
      `${where}: the server's certificate is not trusted (${code}); set caFile to its CA certificate`,
      error,
    );
  }
  // `HPE_` codes come from the HTTP parser.
  if (UNREACHABLE_CODES.has(code) || code.startsWith("HPE_") || isConnectError(error)) {
    return new SourceError("unreachable", `${where}: cannot be reached (${code})`, error);
  }
  return undefined;
}

/**
 * Whether the `connect` system call failed, so that no request was sent. The error code is not
 * enough: with Cilium, a Service without backends may give EPERM, which is also a file error.
 *
 * @see https://github.com/cilium/cilium/issues/45184
 */
export function isConnectError(error: unknown): boolean {
  if (error instanceof AggregateError) return error.errors.some(isConnectError);
  if (!(error instanceof Error)) return false;
  return ("syscall" in error && error.syscall === "connect") || isConnectError(error.cause);
}

/**
 * Describes an error that the proxy caused. It names only the proxy's host, since its URL may hold
 * credentials.
 */
function describeProxyError(error: unknown, httpsProxy: string): string | undefined {
  if (error instanceof InvalidProxyError) return `HTTPS_PROXY: ${error.message}`;
  const proxy = parseProxy(httpsProxy);
  if (!(error instanceof Error) || proxy === undefined) return undefined;
  if (error instanceof AggregateError) return describeProxyError(error.errors[0], httpsProxy);
  const { host, hostname, port } = proxy;
  // undici reports the status of a failed CONNECT only in this message.
  const status = /^Proxy response \((\d+)\)/.exec(error.message)?.[1];
  if (status === "407") {
    return `proxy ${host} requires authentication (HTTP 407); check the user and password in HTTPS_PROXY`;
  }
  if (status !== undefined) return `proxy ${host} refused the connection (HTTP ${status})`;
  const matchesProxyHostOrPort =
    ("port" in error && String(error.port) === port) ||
    ("hostname" in error && error.hostname === hostname);
  return matchesProxyHostOrPort
    ? `cannot connect to proxy ${host} (${errorCodeOf(error)}); check HTTPS_PROXY`
    : undefined;
}

/** The code of the error, or else of its cause. An abort by a timeout gives `TimeoutError`. */
export function errorCodeOf(error: unknown): string | undefined {
  if (!(error instanceof Error)) return undefined;
  if (error.name === "TimeoutError") return error.name;
  if ("code" in error && typeof error.code === "string") {
    // undici's socket code is generic, so prefer the code of its cause.
    const causeCode = error.code === "UND_ERR_SOCKET" ? errorCodeOf(error.cause) : undefined;
    return causeCode ?? error.code;
  }
  // Every address of the host failed. Report the first error.
  if (error instanceof AggregateError) return errorCodeOf(error.errors[0]);
  return errorCodeOf(error.cause);
}
