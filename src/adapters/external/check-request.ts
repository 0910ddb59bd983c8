import { endpointOfCheck } from "../../core/config/analysis.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import { withoutTrailing } from "../../core/model/base/text.ts";
import { credentialsInSecret } from "../../core/model/masking/secret-credentials.ts";
import type { CheckErrorCode, CheckResponse } from "../../core/release/checks/response.ts";
import type { CheckRequest } from "../../ports/external-port.ts";
import { errorCodeOf } from "../http/network-errors.ts";
import { timeoutSignal } from "../http/timeout-signal.ts";
import { isAllowedHost } from "./addresses.ts";
import { classifyError, type ExternalOptions, findAddresses, sendPinned } from "./connection.ts";
import { parseCheckSecret } from "./target-secret.ts";

const TIMEOUT_MS = 10_000;
const RESPONSE_BYTES_MAX = 1024 * 1024;

/** The agent has run out of sockets, ports or memory, or has no network. That says nothing about the server. */
const LOCAL_ERROR = /^(?:EMFILE|ENFILE|ENOBUFS|ENOMEM|EADDRNOTAVAIL|ENETDOWN|ENETUNREACH)$/;

/** Sends the request of one entry of `gates.analysis`. */
export async function sendCheck(
  { check, secret, allow, signal: parentSignal }: CheckRequest,
  options: ExternalOptions,
): Promise<CheckResponse> {
  const url = URL.parse(endpointOfCheck(check).url);
  if (url === null || !isAllowedHost(url, allow)) return { error: "not-allowed" };
  if (secret !== undefined) options.recordCredentials?.(credentialsInSecret(secret));
  const access = secret === undefined ? {} : parseCheckSecret(secret);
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
  const { prometheus } = check;
  if (prometheus !== undefined) {
    url.pathname = `${withoutTrailing(url.pathname, "/")}/api/v1/query`;
    url.search = String(new URLSearchParams({ query: prometheus.query, timeout: "10s" }));
  }
  // A slow DNS server does not use up the application's time.
  const signal = timeoutSignal(timeoutMs, parentSignal);
  const request = { url, ...access, accept: "*/*", addresses, timeoutMs, signal };
  try {
    return await sendPinned(request, async (response): Promise<CheckResponse> => {
      const { status } = response;
      if (prometheus === undefined || status >= 300) return { status };
      const body = await response.read(RESPONSE_BYTES_MAX);
      return body === undefined ? { error: "too-large" } : { status, body: String(body) };
    });
  } catch (error) {
    return { error: errorCodeOfRequest(error) };
  }
}

function errorCodeOfRequest(error: unknown): CheckErrorCode {
  if (LOCAL_ERROR.test(errorCodeOf(error) ?? "")) return "not-sent";
  const code = classifyError(error);
  if (code === undefined) throw error;
  return code;
}
