import { lookup } from "node:dns/promises";
import { once } from "node:events";
import { isIP } from "node:net";
import type { RecordingOptions } from "../files/secrets.ts";
import { HttpClient } from "../http/client.ts";
import type { PinnedAddress } from "../http/connections.ts";
import { errorCodeOf, TIMEOUT_CODES } from "../http/network-errors.ts";
import type { HttpResponse } from "../http/response.ts";
import { hostOf, includesAddress, isForbiddenAddress } from "./addresses.ts";

export interface ExternalOptions extends RecordingOptions {
  /**
   * Returns the API server's URL. An external target's host name must not resolve to the API
   * server's address.
   *
   * @throws {ClusterError}
   */
  readonly findServer: () => Promise<string>;
  /** Covers DNS, connecting and the response together. */
  readonly timeoutMs?: number;
  /** Replaces the DNS lookup in tests. */
  readonly resolve?: (host: string) => Promise<readonly PinnedAddress[]>;
}

/** At most this many addresses of a host name are tried. */
const ADDRESSES_MAX = 8;

/**
 * The addresses to connect to, or `undefined` if the host name resolves to a forbidden address or
 * to the API server. Names are checked because a third party may control their DNS. A literal IP
 * address is trusted, because the allow list names it.
 */
export async function findAddresses(
  url: URL,
  options: ExternalOptions,
  signal: AbortSignal,
): Promise<readonly PinnedAddress[] | undefined> {
  return unlessAborted(resolveAndCheck(url, options), signal);
}

async function resolveAndCheck(
  url: URL,
  options: ExternalOptions,
): Promise<readonly PinnedAddress[] | undefined> {
  const host = hostOf(url);
  const family = isIP(host);
  if (family !== 0) return [{ address: host, family }];
  const { resolve = async (name: string) => lookup(name, { all: true }) } = options;
  const resolvedAddresses = await resolve(host);
  const apiServerHost = hostOf(new URL(await options.findServer()));
  const apiServerAddresses =
    isIP(apiServerHost) === 0
      ? (await resolve(apiServerHost)).map(({ address }) => address)
      : [apiServerHost];
  const isForbidden = resolvedAddresses.some(
    ({ address }) => isForbiddenAddress(address) || includesAddress(address, apiServerAddresses),
  );
  return isForbidden ? undefined : resolvedAddresses.slice(0, ADDRESSES_MAX);
}

/** Waits for `work`, or rejects when the signal aborts. A DNS lookup cannot be aborted itself. */
async function unlessAborted<Value>(work: Promise<Value>, signal: AbortSignal): Promise<Value> {
  const aborted = signal.aborted ? Promise.resolve() : once(signal, "abort");
  return Promise.race([work, aborted.then(async () => Promise.reject(signal.reason))]);
}

export interface PinnedRequest {
  readonly url: URL;
  readonly rawPath?: string;
  readonly accept: string;
  readonly authorization?: string | undefined;
  /** By name, in lower case. They replace `accept` and `authorization`. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly ca?: string | undefined;
  /** The result of `findAddresses`. */
  readonly addresses: readonly PinnedAddress[];
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/**
 * Sends one GET to the checked addresses, on its own connection, without redirects or a proxy.
 * Throws undici's errors.
 */
export async function sendPinned<Result>(
  { accept, authorization, ca, addresses, timeoutMs, ...request }: PinnedRequest,
  read: (response: HttpResponse) => Promise<Result>,
): Promise<Result> {
  const client = new HttpClient({
    httpsProxy: undefined,
    noProxy: undefined,
    connectTimeoutMs: timeoutMs,
    checkAddresses: async () => addresses,
    // Explicit, so that NODE_TLS_REJECT_UNAUTHORIZED cannot turn verification off.
    tls: { rejectUnauthorized: true, ...(ca !== undefined && { ca }) },
  });
  try {
    const headers = { accept, authorization, ...request.headers };
    return await read(await client.send({ ...request, method: "GET", headers }));
  } finally {
    // Not awaited: the rest of the response is not needed.
    void client.close();
  }
}

const NOT_RESOLVED = /^(?:ENOTFOUND|EAI_.*|ENODATA|ESERVFAIL|EREFUSED)$/;
const TLS_FAILED = /CERT|^UNABLE_TO_|^ERR_TLS|^EPROTO$|^ERR_SSL|^ERR_OSSL|^HOSTNAME_MISMATCH$/;
/** The error codes of undici, the HTTP parser and streams. */
const NOT_CONNECTED = /^(?:UND_ERR_|HPE_|ERR_STREAM_)/;

/**
 * Maps a network error of Node or undici to a code. Returns `undefined` for an
 * internal error.
 */
export function classifyError(
  error: unknown,
): "timed-out" | "not-resolved" | "tls-failed" | "not-connected" | undefined {
  if (isAbort(error)) return "timed-out";
  const code = errorCodeOf(error);
  if (code === undefined) return undefined;
  if (TIMEOUT_CODES.has(code)) return "timed-out";
  if (NOT_RESOLVED.test(code)) return "not-resolved";
  if (TLS_FAILED.test(code)) return "tls-failed";
  return NOT_CONNECTED.test(code) || hasErrno(error) ? "not-connected" : undefined;
}

/** Whether the request was aborted, by its timeout or by shutdown. */
function isAbort(error: unknown): boolean {
  return error instanceof Error && (error.name === "TimeoutError" || error.name === "AbortError");
}

/**
 * Whether the error or one of its causes comes from a system call, such as running out of sockets.
 */
function hasErrno(error: unknown): boolean {
  if (error instanceof AggregateError) return error.errors.some(hasErrno);
  if (!(error instanceof Error)) return false;
  return ("errno" in error && typeof error.errno === "number") || hasErrno(error.cause);
}
