import type { AnalysisCheck } from "../../config/agent-config.ts";
import { describeCheckServer } from "../../config/analysis.ts";
import type { CheckResult } from "../judgement/check-result.ts";
import { judgePrometheusResponse } from "./prometheus.ts";

/** Why a check got no response. Each text follows the server's name, and quotes nothing that it sent. */
const CHECK_ERRORS = {
  "not-allowed": "is not in external.allow",
  "address-refused": "resolves to a loopback or link-local address, or to the API server",
  "not-resolved": "cannot be resolved",
  "not-sent": "was not asked, because the agent could not open a connection",
  "not-connected": "refused or dropped the connection",
  "tls-failed": "has a certificate that is not trusted, or TLS failed",
  "timed-out": "did not answer within 10s",
  "too-large": "sent more than 1 MiB; aggregate the query, for example with max()",
  "no-credentials":
    "needs bearerToken, token, username and password, or ca.crt in the check's Secret",
  "no-header-value":
    "needs one line of text in the check's Secret for each secretKey of its headers",
  "bad-ca": "needs a valid PEM certificate in ca.crt of the check's Secret",
} as const;

export type CheckErrorCode = keyof typeof CHECK_ERRORS;

/** What a check's server answered. Only Prometheus's body is read, and it must never be shown. */
export type CheckResponse =
  | { readonly status: number; readonly body?: string | undefined }
  | { readonly error: CheckErrorCode };

export type CheckVerdict = Pick<CheckResult, "outcome" | "message">;

/** The errors that are the application's. Any other may be the agent's, and must not roll a release back. */
const APPLICATION_ERRORS: ReadonlySet<CheckErrorCode> = new Set(["not-connected", "timed-out"]);

export function judgeCheckResponse(check: AnalysisCheck, response: CheckResponse): CheckVerdict {
  if ("error" in response) {
    const hasFailed = check.http !== undefined && APPLICATION_ERRORS.has(response.error);
    const message = `${describeCheckServer(check)} ${CHECK_ERRORS[response.error]}`;
    return { outcome: hasFailed ? "failed" : "unknown", message };
  }
  const { status, body = "" } = response;
  if (check.prometheus !== undefined) {
    return judgePrometheusResponse(check.prometheus, status, body);
  }
  return status >= 200 && status < 300
    ? { outcome: "passed", message: `HTTP ${status}` }
    : { outcome: "failed", message: `HTTP ${status}, expected 2xx` };
}
