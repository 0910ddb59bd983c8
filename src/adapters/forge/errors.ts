import { ForgeError, type ForgeErrorCode } from "../../core/model/base/errors.ts";
import { maskCredentials as maskCredentialPatterns } from "../../core/model/base/masking.ts";
import { escapeInvisibleCharacters, truncate } from "../../core/model/base/text.ts";
import { type Json, listAt, objectAt, textAt, textsAt } from "../../core/model/object/json.ts";
import { maskCredentials } from "../http/credential-mask.ts";

export interface ResponseSummary {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  /** The forge's error message, masked and truncated. May be empty. */
  readonly detail: string;
}

interface FailedRequest {
  readonly api: string;
  readonly repository: string;
  /** The configuration key of the forge's settings, for the advice: `reports.pullRequest`. */
  readonly section: string;
  /** Completes "cannot …" in error messages. */
  readonly action: string;
  readonly nowMs: number;
}

/** Turns a non-2xx response into an error with advice. */
export function translateForgeError(response: ResponseSummary, request: FailedRequest): ForgeError {
  const { status, detail } = response;
  const where = `${request.api}: ${request.repository}`;
  const statusText = detail === "" ? `${status}` : `${status}: ${detail}`;
  const retryAtMs = readRetryTime(response, request.nowMs);
  if (retryAtMs !== undefined) {
    const seconds = Math.ceil((retryAtMs - request.nowMs) / 1_000);
    return new ForgeError(
      "rate-limited",
      `${where}: rate limited by the forge for ${seconds} s (${statusText}): will retry after that`,
      { retryAtMs },
    );
  }
  const { code, text } = describeStatus(response, { ...request, statusText });
  return new ForgeError(code, `${where}: ${text}`, { httpStatus: status });
}

function describeStatus(
  { status, headers }: ResponseSummary,
  { api, section, action, statusText }: FailedRequest & { readonly statusText: string },
): { readonly code: ForgeErrorCode; readonly text: string } {
  // A 3xx gets here only if the client did not follow it. Only the target's origin is named, because
  // the path and query may hold secrets.
  if (status < 400) {
    const origin = URL.parse(headers["location"] ?? "", api)?.origin ?? "nowhere";
    return {
      code: "bad-answer",
      text: `the forge redirected outside its API, to ${origin} (${statusText}): set ${section}.api to the current base URL`,
    };
  }
  switch (status) {
    case 401:
      return {
        code: "unauthorized",
        text: `the forge rejected the token (${statusText}): provide a valid one through ${section}.tokenFile or tokenEnv`,
      };
    case 403:
      return {
        code: "forbidden",
        text: `the token lacks permission to ${action} (${statusText}): grant it read and write access to pull requests, labels, comments and commit statuses`,
      };
    case 404:
    case 410:
      return {
        code: "not-found",
        text: `cannot ${action}: not found (${statusText}): check ${section}.repository, the branches, and the token's access`,
      };
    case 405:
      // GitLab does not redirect writes to a renamed project.
      return {
        code: "refused",
        text: `the forge rejected the request to ${action} (${statusText}): if the repository was renamed or moved, update ${section}.repository`,
      };
    case 408:
    case 504:
      return { code: "timed-out", text: `the request to ${action} timed out (${statusText})` };
    default:
      return status >= 500
        ? {
            code: "unreachable",
            text: `the forge failed to ${action} (${statusText}): will retry`,
          }
        : {
            code: "refused",
            text: `the forge rejected the request to ${action} (${statusText}): fix the cause that it reports`,
          };
  }
}

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;

/**
 * The header `RateLimit-Reset` holds either a Unix time or a delay in seconds. Values at or above
 * this threshold are taken as a Unix time.
 */
const EPOCH_SECONDS_MIN = 1_000_000_000;

/**
 * When to retry, or `undefined` if the response is not a rate limit. The wait is measured on the
 * server's clock, and clamped to between a second and a day. It defaults to a minute, as GitHub
 * recommends.
 *
 * @see
 * https://docs.github.com/en/rest/using-the-rest-api/rate-limits-for-the-rest-api#exceeding-the-rate-limit
 * @see https://docs.gitlab.com/administration/settings/user_and_ip_rate_limits/#response-headers
 */
function readRetryTime(response: ResponseSummary, nowMs: number): number | undefined {
  if (!isRateLimited(response)) return undefined;
  const { headers } = response;
  const serverNowMs = Date.parse(headers["date"] ?? "") || nowMs;
  const waitMs =
    retryAfterDelayMs(headers, serverNowMs) ?? resetDelayMs(headers, serverNowMs) ?? MINUTE_MS;
  return nowMs + Math.min(Math.max(waitMs, 1_000), DAY_MS);
}

/** Whether the response reports a rate limit. GitHub also uses 403 for that. */
function isRateLimited({ status, headers, detail }: ResponseSummary): boolean {
  if (status === 429) return true;
  if (status === 503) return headers["retry-after"] !== undefined;
  return (
    status === 403 &&
    (headers["retry-after"] !== undefined ||
      headers["x-ratelimit-remaining"] === "0" ||
      /\brate limit|\babuse detection/i.test(detail))
  );
}

/** The delay from the `Retry-After` header, which holds seconds or a date. */
function retryAfterDelayMs(
  headers: ResponseSummary["headers"],
  serverNowMs: number,
): number | undefined {
  const retryAfter = headers["retry-after"] ?? "";
  if (/^\d{1,9}$/.test(retryAfter)) return Number(retryAfter) * 1_000;
  const retryAtMs = Date.parse(retryAfter);
  return Number.isNaN(retryAtMs) ? undefined : retryAtMs - serverNowMs;
}

/**
 * The delay until the rate limit resets, if no requests remain. That condition is needed
 * because GitHub sends the reset time in every response.
 */
function resetDelayMs(
  headers: ResponseSummary["headers"],
  serverNowMs: number,
): number | undefined {
  const remaining = headers["x-ratelimit-remaining"] ?? headers["ratelimit-remaining"];
  const reset = headers["x-ratelimit-reset"] ?? headers["ratelimit-reset"] ?? "";
  if (remaining !== "0" || !/^\d{1,12}$/.test(reset)) return undefined;
  const seconds = Number(reset);
  return seconds < EPOCH_SECONDS_MIN ? seconds * 1_000 : seconds * 1_000 - serverNowMs;
}

const ERROR_TEXT_LENGTH_MAX = 200;
/**
 * The message is cut to this length before it is masked, because the masking patterns would
 * overflow the call stack on a quoted value of several megabytes.
 */
const MASKING_INPUT_MAX = 65_536;

/**
 * The forge's error message as one short line without credentials. It reads GitHub's `message` and
 * `errors`, Gitea's `message`, and GitLab's `message` (a string, a list, or lists by field),
 * `error` and `error_description`.
 */
export function forgeErrorText(json: Json | undefined, secrets: readonly string[]): string {
  const detail = [...messagesOf(json), ...errorsOf(json)].join("; ").slice(0, MASKING_INPUT_MAX);
  const masked = escapeInvisibleCharacters(
    maskCredentialPatterns(maskCredentials(detail, secrets)),
  );
  return truncate(masked, ERROR_TEXT_LENGTH_MAX);
}

function messagesOf(json: Json | undefined): readonly string[] {
  const byField = Object.entries(objectAt(json, "message") ?? {});
  return [
    textAt(json, "message") ?? "",
    ...textsAt(json, "message"),
    ...byField.map(([field]) => `${field} ${textsAt(json, "message", field).join(", ")}`),
    textAt(json, "error_description") ?? textAt(json, "error") ?? "",
  ].filter((each) => each !== "");
}

function errorsOf(json: Json | undefined): readonly string[] {
  return listAt(json, "errors").flatMap((each) => {
    const text =
      typeof each === "string" ? each : (textAt(each, "message") ?? textAt(each, "code"));
    return text === undefined ? [] : [text];
  });
}
