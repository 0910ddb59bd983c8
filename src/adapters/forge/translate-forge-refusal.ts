import { ForgeError, type ForgeErrorCode } from "../../core/forge-error.ts";
import { readRetryTime } from "./read-retry-time.ts";

interface RefusingAnswer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  /** The forge's own words, masked; may be empty. */
  readonly said: string;
}

interface RefusedQuestion {
  readonly api: string;
  readonly repository: string;
  /** Follows "may not". */
  readonly action: string;
  readonly nowMs: number;
}

/** An answer that is no success, as a refusal that says what to do. */
export function translateForgeRefusal(
  answer: RefusingAnswer,
  question: RefusedQuestion,
): ForgeError {
  const { status, said } = answer;
  const where = `${question.api}: ${question.repository}`;
  const quoted = said === "" ? `${status}` : `${status}: ${said}`;
  const retryAtMs = readRetryTime(answer, question.nowMs);
  if (retryAtMs !== undefined) {
    const seconds = Math.ceil((retryAtMs - question.nowMs) / 1_000);
    return new ForgeError(
      "rate-limited",
      `${where}: rate limited by the forge for ${seconds} s (${quoted}): will retry after that`,
      { retryAtMs },
    );
  }
  const { code, text } = describe(answer, { ...question, quoted });
  return new ForgeError(code, `${where}: ${text}`);
}

function describe(
  { status, headers }: RefusingAnswer,
  { api, action, quoted }: RefusedQuestion & { readonly quoted: string },
): { readonly code: ForgeErrorCode; readonly text: string } {
  if (status < 400) return { code: "bad-answer", text: describeRedirect(headers, { api, quoted }) };
  switch (status) {
    case 401:
      return {
        code: "unauthorized",
        text: `the forge rejected the token (${quoted}): provide a valid one through reports.pullRequest.tokenFile or tokenEnv`,
      };
    case 403:
      return {
        code: "forbidden",
        text: `the token lacks permission to ${action} (${quoted}): grant it read and write access to pull requests, labels, comments and commit statuses`,
      };
    case 404:
    case 410:
      return {
        code: "not-found",
        text: `cannot ${action}: not found (${quoted}): check reports.pullRequest.repository, the branches, and the token's access`,
      };
    case 408:
    case 504:
      return { code: "timed-out", text: `the request to ${action} timed out (${quoted})` };
    default:
      return status >= 500
        ? {
            code: "unreachable",
            text: `the forge failed to ${action} (${quoted}): will retry`,
          }
        : {
            code: "refused",
            text: `the forge rejected the request to ${action} (${quoted}): fix the cause that it reports`,
          };
  }
}

/** Only where to: the rest of a redirect's target can hold anything. */
function describeRedirect(
  headers: Readonly<Record<string, string>>,
  { api, quoted }: { readonly api: string; readonly quoted: string },
): string {
  const location = headers["location"] ?? "";
  const { origin } = URL.canParse(location, api) ? new URL(location, api) : { origin: "nowhere" };
  return `the forge redirected outside its API, to ${origin} (${quoted}): set reports.pullRequest.api to the current base URL`;
}
