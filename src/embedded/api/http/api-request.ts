import type { IncomingMessage } from "node:http";
import { StatusError } from "../../base/status-error.ts";
import type { Backlog } from "./outlet.ts";

/** What a handler looks at of a request. */
export interface ApiRequest {
  readonly method: string;
  /** Decoded. */
  readonly path: string;
  readonly query: URLSearchParams;
  readonly accept: string;
  /** Without parameters, lower case; empty when there is none. */
  readonly contentType: string;
  readonly userAgent: string;
  /** ETags that the client has already. */
  readonly ifNoneMatch: string;
}

/** Reads the head of a request; `undefined` when its URL is none. */
export function readHead(message: IncomingMessage): ApiRequest | undefined {
  const [rawPath = "", ...rawQuery] = (message.url ?? "").split("?");
  const path = decodePath(rawPath);
  if (path === undefined) return undefined;
  const { headers } = message;
  return {
    method: message.method ?? "GET",
    path,
    query: new URLSearchParams(rawQuery.join("?")),
    accept: headers.accept ?? "",
    contentType: withoutParameters(headers["content-type"] ?? ""),
    userAgent: headers["user-agent"] ?? "",
    ifNoneMatch: headers["if-none-match"] ?? "",
  };
}

function withoutParameters(header: string): string {
  return (header.split(";")[0] ?? "").trim().toLowerCase();
}

/** The path is decoded as a whole, so that `%2F` parts it like `/`. */
function decodePath(raw: string): string | undefined {
  if (!raw.startsWith("/")) return undefined;
  try {
    return decodeURIComponent(raw);
  } catch {
    return undefined;
  }
}

/** As in the real server. */
const BODY_BYTES_MAX = 3 * 1024 * 1024;

/**
 * The body of a request. One that is too long is refused as soon as that is known; what is still to come of it is
 * thrown away unread.
 * @throws {StatusError} 413; 429 when very many clients are sending at once.
 */
export async function readBody(message: IncomingMessage, backlog: Backlog): Promise<Buffer> {
  if (isTooLong(message)) throw refusals.tooLarge(BODY_BYTES_MAX);
  const chunks: Buffer[] = [];
  let size = 0;
  try {
    for await (const chunk of bytesOf(message)) {
      size += chunk.length;
      backlog.receive(chunk.length);
      if (size > BODY_BYTES_MAX) throw refusals.tooLarge(BODY_BYTES_MAX);
      if (!backlog.makeRoom()) throw refusals.tooManyRequests();
      chunks.push(chunk);
    }
  } finally {
    backlog.receive(-size);
  }
  return Buffer.concat(chunks);
}

/** Whether the head of a request says already that its body is too long. */
export function isTooLong(message: IncomingMessage): boolean {
  return Number(message.headers["content-length"] ?? "0") > BODY_BYTES_MAX;
}

/** Leaves the message open when the reader stops early: its answer is still to be sent. */
function bytesOf(message: IncomingMessage): AsyncIterable<Buffer> {
  return message.iterator({ destroyOnReturn: false });
}

/** Refusals that have nothing to do with objects. */
export const refusals = {
  unauthorized: (): StatusError =>
    new StatusError(401, { reason: "Unauthorized", message: "Unauthorized" }),
  tooLarge: (limitBytes: number): StatusError =>
    new StatusError(413, {
      reason: "RequestEntityTooLarge",
      message: `Request entity too large: limit is ${limitBytes}`,
    }),
  tooManyRequests: (): StatusError =>
    new StatusError(429, {
      reason: "TooManyRequests",
      message: "too many requests, please try again later",
      details: { retryAfterSeconds: 1 },
    }),
  internal: (): StatusError =>
    new StatusError(500, {
      reason: "InternalError",
      message: "Internal error occurred: the embedded cluster has a defect, see its log",
      details: {
        causes: [{ reason: "", message: "the embedded cluster has a defect, see its log" }],
      },
    }),
} as const;
