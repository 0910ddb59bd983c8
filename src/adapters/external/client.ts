import { lookup } from "node:dns/promises";
import { once } from "node:events";
import { isIP } from "node:net";
import type { EndpointEntry } from "../../core/catalogue/schema/integration.ts";
import { withoutTrailing } from "../../core/model/base/text.ts";
import { credentialsInSecret } from "../../core/model/masking/secret-credentials.ts";
import { parseJson } from "../../core/model/object/json.ts";
import {
  type ExternalErrorCode,
  type ExternalResult,
  findVersionEndpoint,
  readExternalVersion,
} from "../../core/rollout/versions/external.ts";
import type { ExternalPort, ExternalQuery } from "../../ports/external-port.ts";
import type { RecordingOptions } from "../files/secrets.ts";
import { HttpClient } from "../http/client.ts";
import type { PinnedAddress } from "../http/connections.ts";
import { errorCodeOf, TIMEOUT_CODES } from "../http/network-errors.ts";
import type { HttpResponse } from "../http/response.ts";
import { timeoutSignal } from "../http/timeout-signal.ts";
import { hostOf, includesAddress, isAllowedHost, isForbiddenAddress } from "./addresses.ts";
import { type ExternalTargetAccess, parseExternalTargetSecret } from "./target-secret.ts";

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

const TIMEOUT_MS = 5_000;
/** At most this many addresses of a host name are tried. */
const ADDRESSES_MAX = 8;

/**
 * Queries the versions of external targets over HTTPS: dependencies outside the cluster, such as a
 * hosted Elasticsearch, whose URL and credentials are in a Secret. Results hold only a version or an
 * error code, never text from the Secret or the response.
 */
export function createExternalClient(options: ExternalOptions): ExternalPort {
  return {
    async query(query) {
      const signal = timeoutSignal(options.timeoutMs ?? TIMEOUT_MS, query.signal);
      try {
        return await queryTarget(query, { ...options, signal });
      } catch (error) {
        const errorCode = classifyError(error);
        if (errorCode === undefined) throw error;
        return { kind: "unreachable", error: errorCode };
      }
    },
  };
}

type QueryOptions = ExternalOptions & { readonly signal: AbortSignal };

async function queryTarget(
  { kind, secret, allow, endpoints }: ExternalQuery,
  options: QueryOptions,
): Promise<ExternalResult> {
  options.recordCredentials?.(credentialsInSecret(secret));
  const parsedSecret = parseExternalTargetSecret(secret);
  if (!parsedSecret.ok) return { kind: "unreachable", error: parsedSecret.error };
  const endpoint = findVersionEndpoint(kind, endpoints);
  if (endpoint === undefined) return { kind: "unreachable", error: "unknown-kind" };
  const { access } = parsedSecret;
  if (!isAllowedHost(access.url, allow)) return { kind: "unreachable", error: "not-allowed" };
  const addresses = await unlessAborted(findAddresses(access, options), options.signal);
  if (addresses === undefined) return { kind: "unreachable", error: "address-refused" };
  return await fetchVersion(access, endpoint, addresses, options.signal);
}

/**
 * The addresses to connect to, or `undefined` if the host name resolves to a forbidden address or
 * to the API server. Names are checked because a third party may control their DNS. A literal IP
 * address is trusted, because the allow list names it.
 */
async function findAddresses(
  { url }: ExternalTargetAccess,
  options: QueryOptions,
): Promise<readonly PinnedAddress[] | undefined> {
  const host = hostOf(url);
  const family = isIP(host);
  if (family !== 0) return [{ address: host, family }];
  const { resolve = async (name) => lookup(name, { all: true }) } = options;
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

const RESPONSE_BYTES_MAX = 64 * 1024;

const ERROR_CODE_BY_STATUS: Readonly<Record<number, ExternalErrorCode>> = {
  401: "unauthorized",
  403: "forbidden",
};

/**
 * Sends one GET to the checked addresses, on its own connection, without redirects or a proxy.
 * Throws undici's errors.
 */
export async function fetchVersion(
  access: ExternalTargetAccess,
  endpoint: EndpointEntry,
  addresses: readonly PinnedAddress[],
  signal: AbortSignal,
): Promise<ExternalResult> {
  const { url, authorization, ca } = access;
  const client = new HttpClient({
    httpsProxy: undefined,
    noProxy: undefined,
    connectTimeoutMs: TIMEOUT_MS,
    checkAddresses: async () => addresses,
    // Explicit, so that NODE_TLS_REJECT_UNAUTHORIZED cannot turn verification off.
    tls: { rejectUnauthorized: true, ...(ca !== undefined && { ca }) },
  });
  try {
    const response = await client.send({
      url,
      rawPath: `${withoutTrailing(url.pathname, "/")}${endpoint.path}`,
      method: "GET",
      headers: { accept: "application/json", authorization },
      signal,
    });
    return await readVersionResponse(response, endpoint);
  } finally {
    // Not awaited: the rest of the response is not needed.
    void client.close();
  }
}

async function readVersionResponse(
  response: HttpResponse,
  endpoint: EndpointEntry,
): Promise<ExternalResult> {
  if (response.status !== 200) {
    return { kind: "unreachable", error: errorForStatus(response.status) };
  }
  const body = await response.read(RESPONSE_BYTES_MAX);
  if (body === undefined) return { kind: "unreachable", error: "too-large" };
  const json = parseJson(body.toString("utf8"));
  const version = readExternalVersion(endpoint, json ?? null);
  return version === undefined
    ? { kind: "unreachable", error: "no-version" }
    : { kind: "version", version };
}

function errorForStatus(status: number): ExternalErrorCode {
  if (status >= 300 && status < 400) return "redirected";
  return ERROR_CODE_BY_STATUS[status] ?? "other-status";
}

const NOT_RESOLVED = /^(?:ENOTFOUND|EAI_.*|ENODATA|ESERVFAIL|EREFUSED)$/;
const TLS_FAILED = /CERT|^UNABLE_TO_|^ERR_TLS|^EPROTO$|^ERR_SSL|^ERR_OSSL|^HOSTNAME_MISMATCH$/;
/** The error codes of undici, the HTTP parser and streams. */
const NOT_CONNECTED = /^(?:UND_ERR_|HPE_|ERR_STREAM_)/;

/**
 * Maps a network error of Node or undici to an `ExternalErrorCode`. Returns `undefined` for an
 * internal error.
 */
export function classifyError(error: unknown): ExternalErrorCode | undefined {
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
