import {
  ClusterError,
  type ClusterErrorCode,
  isWebhookFailure,
} from "../../../core/model/base/errors.ts";
import { maskCredentials } from "../../../core/model/base/masking.ts";
import { cutAt } from "../../../core/model/base/text.ts";
import { isJsonObject, type JsonObject, listAt, textAt } from "../../../core/model/object/json.ts";
import type { ApiResponse } from "./client.ts";

/** What the failed request was about. */
export interface ErrorSubject {
  /** The start of the error message: `Deployment.apps/shop/web`, `Pods in shop`. */
  readonly what: string;
  /**
   * Whether the object is a Secret. If so, a message that may echo the request is reduced to field
   * paths, the webhook's name and the error code.
   */
  readonly isSecret: boolean;
}

/** One item of `details.causes`. */
interface Cause {
  readonly field: string;
  readonly reason: string | undefined;
  readonly message: string;
}

const MESSAGE_LENGTH_MAX = 400;
const LATER_LINES_LENGTH_MAX = 500;
const LINES_READ_MAX = 200;
const CAUSE_LENGTH_MAX = 160;
/** Starts a list of strict decoding errors, one per line. */
const STRICT_ERRORS_HEADER = /^errors:\s*\n/;
const STRICT_ERROR_LINES_MAX = 10;
const CAUSES_SHOWN_MAX = 3;

/**
 * Messages about immutable fields. Each comes from the validation of a built-in kind, or is common
 * in CRD rules.
 */
const IMMUTABLE_MESSAGE = new RegExp(
  [
    "immutable",
    "set once",
    "once set",
    "cannot change roleRef",
    "updates to .* are forbidden",
    "updates to statefulset spec for fields other than",
    "pod updates may not",
    // A Service's allocated address or family does not fit its new type or family.
    "may not be set to 'None' for",
    "expected an IPv[46] value as indicated by",
    "(?:may|must|should|can) ?(?:not|'t) be (?:changed|modified|updated|altered)",
    // A CEL rule without a message is quoted in the error.
    "\\boldSelf\\b",
  ].join("|"),
  "i",
);

/**
 * kube-apiserver's message, with status 500, for an apply body that does not match the schema. Old
 * versions, such as 1.22, do not name the object in parentheses.
 */
const TYPED_PATCH_ERROR =
  /^failed to (?:create typed patch object|convert new object)(?: \([^)]*\))?:? ?(?:to proper version: )?/;

/**
 * Classifies an error response of the API server. It uses the status, reason and causes, and the
 * message text only where those are not enough. `test/fixtures/refusals` has recorded error
 * responses.
 */
export function translateApiError(response: ApiResponse, subject: ErrorSubject): ClusterError {
  const code = codeOf(response);
  return new ClusterError(code, `${subject.what}: ${describeError(response, code, subject)}`, {
    retryAfterMs: response.retryAfterMs,
    fields: code === "invalid" ? findInvalidFields(response.body) : [],
  });
}

/** @throws {ClusterError} for an error status. The subject must not be a Secret. */
export function throwOnError(response: ApiResponse, what: string): void {
  if (response.status >= 400) throw translateApiError(response, { what, isSecret: false });
}

/** A denial by an admission webhook or policy, which may use any status. */
const ADMISSION_DENIAL =
  /^admission webhook "[^"]*" denied the request|ValidatingAdmissionPolicy '[^']*' with binding '[^']*' denied request/;

/** Statuses that determine the code by themselves. */
const CODE_BY_STATUS: ReadonlyMap<number, ClusterErrorCode> = new Map([
  [401, "unauthorized"],
  [409, "conflict"],
  [410, "conflict"],
  [413, "too-large"],
  [429, "throttled"],
]);

function codeOf(response: ApiResponse): ClusterErrorCode {
  const message = messageOf(response.body);
  if (ADMISSION_DENIAL.test(message)) return "invalid";
  const statusErrorCode = CODE_BY_STATUS.get(response.status);
  if (statusErrorCode !== undefined) return statusErrorCode;
  if (response.status === 403) return codeOfForbidden(response.body, message);
  if (response.status === 404) return codeOfNotFound(response.body);
  if (response.status === 422) return codeOfInvalid(response.body, message);
  if (response.status === 503 && response.retryAfterMs !== undefined) return "throttled";
  return response.status < 500 ? "invalid" : codeOfServerError(message);
}

function codeOfForbidden(body: JsonObject, message: string): ClusterErrorCode {
  if (causesOf(body).some(({ reason }) => reason === "NamespaceTerminating")) return "terminating";
  if (/exceeded quota|failed quota/.test(message)) return "quota";
  // Pod Security and LimitRange violations also have status 403.
  return /violates PodSecurity|: (?:maximum|minimum) .* is /.test(message)
    ? "invalid"
    : "forbidden";
}

function codeOfNotFound(body: JsonObject): ClusterErrorCode {
  const kind = textAt(body, "details", "kind");
  if (kind === "namespaces") return "missing-namespace";
  // "404 page not found" and "the server could not find the requested resource" name no object.
  // If an object is named, the caller expected it to exist, so this counts as a conflict.
  return textAt(body, "details", "name") === undefined ? "unknown-kind" : "conflict";
}

function codeOfInvalid(body: JsonObject, message: string): ClusterErrorCode {
  const causes = causesOf(body);
  // An invalid uid or resource version means that the object was replaced or changed meanwhile.
  if (causes.some(({ field }) => ["metadata.uid", "metadata.resourceVersion"].includes(field))) {
    return "conflict";
  }
  // This generic message is the response to a JSON patch that no longer applies.
  if (message === "the server rejected our request due to an error in our request") {
    return "conflict";
  }
  if (/may not be more than \d+ bytes/.test(message)) return "too-large";
  // One immutable field makes the whole error `immutable`, because the other causes may be side
  // effects of it. Independent causes show up again in the dry run that precedes a recreate.
  return causes.some(({ message: causeMessage }) => isImmutableMessage(causeMessage))
    ? "immutable"
    : "invalid";
}

/**
 * Whether a cause reports an immutable field. It checks only the last part of "Invalid value:
 * <value>: <why>", because the value may contain any text.
 */
function isImmutableMessage(message: string): boolean {
  return IMMUTABLE_MESSAGE.test(firstLine(message).split(": ").at(-1) ?? "");
}

function codeOfServerError(message: string): ClusterErrorCode {
  if (TYPED_PATCH_ERROR.test(message)) return "invalid";
  if (isWebhookFailure(message)) return "webhook-failed";
  return /request is too large/.test(message) ? "too-large" : "unreachable";
}

/** Errors whose message may repeat what was sent. */
const CODES_THAT_MAY_ECHO_VALUES: ReadonlySet<ClusterErrorCode> = new Set([
  "invalid",
  "immutable",
  "too-large",
  "webhook-failed",
  "unreachable",
]);

function describeError(
  response: ApiResponse,
  code: ClusterErrorCode,
  subject: ErrorSubject,
): string {
  // The server's own message is terse.
  if (code === "unauthorized") return "the API server rejected the credentials";
  if (subject.isSecret && CODES_THAT_MAY_ECHO_VALUES.has(code)) {
    return describeWithoutValues(response.body, code);
  }
  const message = messageOf(response.body);
  const causes = causesOf(response.body).filter(({ field }) => field !== "" && field !== "[]");
  if (response.status === 422 && causes.length > 0) {
    return truncateWords(joinCauses(causes), MESSAGE_LENGTH_MAX + LATER_LINES_LENGTH_MAX);
  }
  const text = shortenMessage(message.replace(TYPED_PATCH_ERROR, ""));
  return text || `the server returned HTTP ${response.status}`;
}

function joinCauses(causes: readonly Cause[]): string {
  const lines = [
    ...new Set(causes.map(({ field, message }) => `${field}: ${shortenCause(message)}`)),
  ];
  const shownLines = lines.slice(0, CAUSES_SHOWN_MAX);
  const omittedCount = lines.length - shownLines.length;
  return omittedCount === 0
    ? shownLines.join("; ")
    : `${shownLines.join("; ")}; and ${omittedCount} more`;
}

/**
 * Describes an error by its fields and webhook, without any text that could come from the Secret's
 * values.
 */
function describeWithoutValues(body: JsonObject, code: ClusterErrorCode): string {
  const message = messageOf(body);
  const webhook = /webhook "([a-z0-9.-]+)"/.exec(message)?.[1];
  const fields = [
    ...causesOf(body).map(({ field }) => field),
    ...[...message.matchAll(/(?:^|[\s:[]) ?(\.(?:data|metadata|type|immutable)[\w.-]*):/g)].map(
      ([, path = ""]) => path,
    ),
  ].filter((field) => field !== "" && field !== "[]");
  const fieldsSuffix = fields.length === 0 ? "" : ` at ${[...new Set(fields)].join(", ")}`;
  const rejecter = webhook === undefined ? "the server" : `admission webhook "${webhook}"`;
  return `rejected by ${rejecter}${fieldsSuffix} (${code}; message redacted because it may contain Secret values)`;
}

/** A cause without a field, such as the note that a CRD's CEL rules were skipped, is left out. */
function findInvalidFields(body: JsonObject): readonly string[] {
  return causesOf(body)
    .map(({ field }) => field)
    .filter((field) => !["", "[]", "<nil>"].includes(field));
}

function causesOf(body: JsonObject): readonly Cause[] {
  return listAt(body, "details", "causes")
    .filter(isJsonObject)
    .map((cause) => ({
      field: textAt(cause, "field") ?? "",
      reason: textAt(cause, "reason"),
      message: textAt(cause, "message") ?? "",
    }));
}

function messageOf(body: JsonObject): string {
  return textAt(body, "message") ?? "";
}

/**
 * Shortens a long "Invalid value: <value>: <why>" by dropping the value, which may be a Job's whole
 * template.
 */
function shortenCause(message: string): string {
  const line = firstLine(message);
  const parts = line.split(": ");
  const keepsValue = line.length <= CAUSE_LENGTH_MAX || parts.length < 3;
  const start = truncateLine(keepsValue ? line : `${parts[0]}: ${parts.at(-1)}`);
  return `${start} ${joinLaterLines(message)}`.trim();
}

/** Puts a message on one line of bounded length. */
function shortenMessage(message: string): string {
  if (STRICT_ERRORS_HEADER.test(message)) return truncateLine(joinStrictErrors(message));
  return `${truncateLine(firstLine(message))} ${joinLaterLines(message)}`.trim();
}

/** Joins strict decoding errors, which come one per line. */
function joinStrictErrors(message: string): string {
  const lines = message
    .split("\n", STRICT_ERROR_LINES_MAX)
    .map((line) => line.trim())
    .filter((line) => line !== "");
  return lines.slice(1).join("; ");
}

/** Go's `cmp.Diff` is usually announced like this: `(-old +new)`. */
const DIFF_LEGEND = /\(-\w+,? \+\w+\)/;

/** The start of a unified diff, of a Go value that `cmp.Diff` prints, or of a PEM block. */
const DUMP_START = /^(?:@@ |---|[-+](?::|\s{2}|\t)|&?[\w.*[\]]*[{(]$)/;

/**
 * The lines after the first, where RBAC lists the missing rights and policy engines their rules. It
 * ends before a diff, which is long and repeats the object's values.
 */
function joinLaterLines(message: string): string {
  const lines = message.split("\n", LINES_READ_MAX).map((line) => line.trim());
  const end = lines.findIndex(
    (line, index) =>
      index > 0 && (DUMP_START.test(line) || DIFF_LEGEND.test(lines[index - 1] ?? "")),
  );
  const kept = lines.slice(1, end === -1 ? undefined : end).filter((line) => line !== "");
  return truncateWords(maskCredentials(kept.join(" ")), LATER_LINES_LENGTH_MAX);
}

/** Cuts between words, because a part of a secret value would not be recognized and masked. */
function truncateWords(text: string, lengthMax: number): string {
  return text.length > lengthMax ? cutAt(text, text.lastIndexOf(" ", lengthMax) + 1) : text;
}

function truncateLine(line: string): string {
  return line.length > MESSAGE_LENGTH_MAX ? cutAt(line, MESSAGE_LENGTH_MAX) : line;
}

function firstLine(text: string): string {
  return (text.split("\n", 1)[0] ?? "").trim();
}
