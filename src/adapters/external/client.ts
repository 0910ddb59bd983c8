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
import type { PinnedAddress } from "../http/connections.ts";
import type { HttpResponse } from "../http/response.ts";
import { timeoutSignal } from "../http/timeout-signal.ts";
import { isAllowedHost } from "./addresses.ts";
import { sendCheck } from "./check-request.ts";
import { classifyError, type ExternalOptions, findAddresses, sendPinned } from "./connection.ts";
import { type ExternalTargetAccess, parseExternalTargetSecret } from "./target-secret.ts";

const TIMEOUT_MS = 5_000;

/**
 * Queries the versions of external targets over HTTPS: dependencies outside the cluster, such as a
 * hosted Elasticsearch, whose URL and credentials are in a Secret. Results hold only a version or an
 * error code, never text from the Secret or the response. Checks pass the same guards.
 */
export function createExternalClient(options: ExternalOptions): ExternalPort {
  return {
    check: async (request) => sendCheck(request, options),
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
  const addresses = await findAddresses(access.url, options, options.signal);
  if (addresses === undefined) return { kind: "unreachable", error: "address-refused" };
  return await fetchVersion(access, endpoint, addresses, options.signal);
}

const RESPONSE_BYTES_MAX = 64 * 1024;

const ERROR_CODE_BY_STATUS: Readonly<Record<number, ExternalErrorCode>> = {
  401: "unauthorized",
  403: "forbidden",
};

export async function fetchVersion(
  access: ExternalTargetAccess,
  endpoint: EndpointEntry,
  addresses: readonly PinnedAddress[],
  signal: AbortSignal,
): Promise<ExternalResult> {
  const rawPath = `${withoutTrailing(access.url.pathname, "/")}${endpoint.path}`;
  return sendPinned(
    { ...access, rawPath, accept: "application/json", addresses, timeoutMs: TIMEOUT_MS, signal },
    async (response) => readVersionResponse(response, endpoint),
  );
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
