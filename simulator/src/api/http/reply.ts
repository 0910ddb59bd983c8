import type { ServerResponse } from "node:http";
import { stringify } from "yaml";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { type StatusError, toStatus } from "../../base/status-error.ts";
import { escapeHtmlInJson } from "../../schema/scalars/go-format.ts";
import type { ApiRequest } from "./api-request.ts";
import { chooseSyntax, type ResponseFormat } from "./negotiation.ts";
import type { ResponseWriter } from "./response-writer.ts";

/** A complete response. */
export interface Reply {
  readonly status: number;
  /** Empty if there is no body. */
  readonly contentType: string;
  readonly headers?: Readonly<Record<string, string | readonly string[]>>;
  readonly body: string | Buffer;
}

/** The user agents that get indented JSON, as from the real server. */
const INTERACTIVE_AGENTS = /^(?:curl|Wget|Mozilla\/5\.0)/;

/** Kubernetes parses YAML 1.1, so strings such as `yes` and timestamps must be quoted. */
const YAML_STYLE = {
  version: "1.1",
  sortMapEntries: true,
  aliasDuplicateObjects: false,
  lineWidth: 0,
} as const;

const NO_CACHE = "no-cache, private";

export function objectReply(
  object: JsonObject,
  {
    status,
    syntax,
    request,
  }: {
    readonly status: number;
    readonly syntax: ResponseFormat["syntax"];
    readonly request: ApiRequest;
  },
): Reply {
  if (syntax === "yaml") {
    const body = stringify(object, YAML_STYLE);
    return { status, contentType: "application/yaml", body };
  }
  return { status, contentType: "application/json", body: serializeJson(object, request) };
}

/**
 * Serializes a response as one line of JSON or, for `?pretty` and interactive clients, as indented JSON
 * without a final newline. HTML characters are escaped, as in Go.
 */
export function serializeJson(value: JsonObject, request: ApiRequest): string {
  return isPretty(request)
    ? escapeHtmlInJson(JSON.stringify(value, undefined, 2))
    : `${escapeHtmlInJson(JSON.stringify(value))}\n`;
}

export function textReply(status: number, body: string): Reply {
  return { status, contentType: "text/plain; charset=utf-8", body };
}

export function emptyReply(status: number, headers: Reply["headers"] = {}): Reply {
  return { status, contentType: "", headers, body: "" };
}

/** An error as a `Status` object. */
export function errorReply(error: StatusError, request: ApiRequest | undefined): Reply {
  const seconds = error.details?.["retryAfterSeconds"];
  const warning = warningHeaders(error.warnings);
  const headers = {
    ...(typeof seconds === "number" ? { "retry-after": String(seconds) } : {}),
    ...(warning.length === 0 ? {} : { warning }),
  };
  const status = error.code;
  if (request === undefined) {
    const body = `${JSON.stringify(toStatus(error))}\n`;
    return { status, contentType: "application/json", headers, body };
  }
  const syntax = chooseSyntax(request.accept);
  return { ...objectReply(toStatus(error), { status, syntax, request }), headers };
}

export function sendReply(
  { response, writer }: { readonly response: ServerResponse; readonly writer: ResponseWriter },
  reply: Reply,
): void {
  if (response.headersSent || response.destroyed) return;
  // Send a buffer: with a string, Node would write the headers in that string's encoding.
  const body = Buffer.from(reply.body);
  response.writeHead(reply.status, {
    "cache-control": NO_CACHE,
    ...(reply.contentType === "" ? {} : { "content-type": reply.contentType }),
    "content-length": body.length,
    "x-content-type-options": "nosniff",
    ...reply.headers,
  });
  writer.send(body);
  writer.end();
}

function isPretty({ query, userAgent }: ApiRequest): boolean {
  const pretty = query.get("pretty");
  return pretty === null
    ? INTERACTIVE_AGENTS.test(userAgent)
    : pretty !== "false" && pretty !== "0";
}

/**
 * The maximum total length of a response's warnings. If they are longer, each is cut to
 * `TRUNCATED_WARNING_LENGTH`, as on the real server.
 */
const WARNINGS_LENGTH_MAX = 4096;
const TRUNCATED_WARNING_LENGTH = 256;

/** Values of `Warning` headers. @see https://www.rfc-editor.org/rfc/rfc7234#section-5.5 */
export function warningHeaders(warnings: readonly string[]): readonly string[] {
  const uniqueWarnings = [...new Set(warnings.map(encodeHeaderValue))];
  const total = uniqueWarnings.reduce((sum, text) => sum + text.length, 0);
  const truncatedWarnings =
    total > WARNINGS_LENGTH_MAX
      ? uniqueWarnings.map((text) => text.slice(0, TRUNCATED_WARNING_LENGTH))
      : uniqueWarnings;
  let remainingLength = WARNINGS_LENGTH_MAX;
  return truncatedWarnings.flatMap((text) => {
    remainingLength -= text.length;
    return remainingLength < 0 ? [] : [`299 - "${text.replaceAll(/["\\]/g, String.raw`\$&`)}"`];
  });
}

/** Encodes a header value as UTF-8, one character per byte, without control characters. */
function encodeHeaderValue(text: string): string {
  // oxlint-disable-next-line no-control-regex -- exactly these are not allowed in a header
  const printable = text.replaceAll(/[\u0000-\u001f\u007f]/g, " ");
  return Buffer.from(printable, "utf8").toString("latin1");
}
