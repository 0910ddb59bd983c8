import { endpointOfCheck } from "../../core/config/analysis.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import { withoutTrailing } from "../../core/model/base/text.ts";
import { credentialsInSecret } from "../../core/model/masking/secret-credentials.ts";
import type { CheckErrorCode, CheckResponse } from "../../core/release/checks/response.ts";
import type { CheckRequest } from "../../ports/external-port.ts";
import { errorCodeOf } from "../http/network-errors.ts";
import { timeoutSignal } from "../http/timeout-signal.ts";
import { isAllowedHost } from "./addresses.ts";
import { findCheckAccess, listSecretHeaderValues } from "./check-access.ts";
import {
  classifyError,
  type ExternalOptions,
  findAddresses,
  type PinnedRequest,
  sendPinned,
} from "./connection.ts";

const TIMEOUT_MS = 10_000;
const RESPONSE_BYTES_MAX = 1024 * 1024;

/** With these, Thanos and a VictoriaMetrics cluster fail a query instead of answering it in part. */
const NO_PARTIAL_ANSWER = { partial_response: "false", deny_partial_response: "1" };

/** The agent has run out of sockets, ports or memory, or has no network. That says nothing about the server. */
const LOCAL_ERROR = /^(?:EMFILE|ENFILE|ENOBUFS|ENOMEM|EADDRNOTAVAIL|ENETDOWN|ENETUNREACH)$/;

/** Sends the request of one entry of `gates.analysis`. */
export async function sendCheck(
  { check, secret, allow, signal: parentSignal }: CheckRequest,
  options: ExternalOptions,
): Promise<CheckResponse> {
  const endpoint = endpointOfCheck(check);
  const url = URL.parse(endpoint.url);
  if (url === null || !isAllowedHost(url, allow)) return { error: "not-allowed" };
  if (secret !== undefined) {
    options.recordCredentials?.([
      ...credentialsInSecret(secret),
      ...listSecretHeaderValues(endpoint, secret),
    ]);
  }
  const access = findCheckAccess(endpoint, secret);
  if ("error" in access) return access;
  const timeoutMs = options.timeoutMs ?? TIMEOUT_MS;
  const addresses = await findAddresses(url, options, timeoutSignal(timeoutMs, parentSignal)).catch(
    (error: unknown) => {
      if (error instanceof ClusterError || classifyError(error) !== undefined) return [];
      throw error;
    },
  );
  if (addresses === undefined) return { error: "address-refused" };
  if (addresses.length === 0) return { error: "not-resolved" };
  // A slow DNS server does not use up the application's time.
  const signal = timeoutSignal(timeoutMs, parentSignal);
  const request = { url, ...access, accept: "*/*", addresses, timeoutMs, signal };
  try {
    return check.prometheus === undefined
      ? await sendPinned(request, async ({ status }) => ({ status }))
      : await sendQuery(request, check.prometheus.query);
  } catch (error) {
    return { error: errorCodeOfRequest(error) };
  }
}

async function sendQuery(request: PinnedRequest, query: string): Promise<CheckResponse> {
  async function send(parameters: Readonly<Record<string, string>>): Promise<CheckResponse> {
    const url = new URL(request.url);
    url.pathname = `${withoutTrailing(url.pathname, "/")}/api/v1/query`;
    url.search = String(new URLSearchParams({ query, timeout: "10s", ...parameters }));
    return sendPinned({ ...request, url }, async (response): Promise<CheckResponse> => {
      const { status } = response;
      if (status >= 300 && status !== 400 && status !== 401) return { status };
      const body = await response.read(RESPONSE_BYTES_MAX);
      if (body !== undefined) return { status, body: String(body) };
      return status >= 300 ? { status } : { error: "too-large" };
    });
  }
  const response = await send(NO_PARTIAL_ANSWER);
  // Google's managed Prometheus rejects parameters that it does not know, and names them:
  // https://github.com/pyrra-dev/pyrra/issues/1063
  const areParametersRejected =
    "status" in response && response.status === 400 && response.body?.includes("partial_response");
  return areParametersRejected === true ? send({}) : response;
}

function errorCodeOfRequest(error: unknown): CheckErrorCode {
  if (LOCAL_ERROR.test(errorCodeOf(error) ?? "")) return "not-sent";
  const code = classifyError(error);
  if (code === undefined) throw error;
  return code;
}
