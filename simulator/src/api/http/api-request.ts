import type { IncomingMessage } from "node:http";
import { StatusError } from "../../base/status-error.ts";
import type { MemoryBudget } from "./response-writer.ts";

/** The parts of a request that handlers use. */
export interface ApiRequest {
  readonly method: string;
  /** The URL-decoded path, without the query. */
  readonly path: string;
  readonly query: URLSearchParams;
  readonly accept: string;
  /** The media type in lower case, without parameters. Empty if the header is missing. */
  readonly contentType: string;
  readonly userAgent: string;
  readonly ifNoneMatch: string;
}

/** Parses the URL and headers. Returns `undefined` for an invalid URL. */
export function parseRequestHead(message: IncomingMessage): ApiRequest | undefined {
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

/** URL-decodes the whole path at once, so `%2F` separates segments like `/`. */
function decodePath(raw: string): string | undefined {
  if (!raw.startsWith("/")) return undefined;
  try {
    return decodeURIComponent(raw);
  } catch {
    return undefined;
  }
}

/** The real server's limit for a request body. */
const BODY_BYTES_MAX = 3 * 1024 * 1024;

/**
 * Reads the request body, and stops as soon as it exceeds `BODY_BYTES_MAX`.
 * @throws {StatusError} 413 if this body is too large, 429 if the server's memory budget is exhausted.
 */
export async function readBody(
  message: IncomingMessage,
  memoryBudget: MemoryBudget,
): Promise<Buffer> {
  if (isContentLengthTooLarge(message)) throw httpErrors.tooLarge(BODY_BYTES_MAX);
  const chunks: Buffer[] = [];
  let size = 0;
  try {
    for await (const chunk of bodyChunks(message)) {
      size += chunk.length;
      memoryBudget.countRequestBytes(chunk.length);
      if (size > BODY_BYTES_MAX) throw httpErrors.tooLarge(BODY_BYTES_MAX);
      if (!memoryBudget.evictToFit()) throw httpErrors.tooManyRequests();
      chunks.push(chunk);
    }
  } finally {
    memoryBudget.countRequestBytes(-size);
  }
  return Buffer.concat(chunks);
}

/** Whether the `Content-Length` header declares a body above `BODY_BYTES_MAX`. */
export function isContentLengthTooLarge(message: IncomingMessage): boolean {
  return Number(message.headers["content-length"] ?? "0") > BODY_BYTES_MAX;
}

/**
 * Iterates over the body. Stopping early keeps the connection open, so that a response can still be
 * sent.
 */
function bodyChunks(message: IncomingMessage): AsyncIterable<Buffer> {
  return message.iterator({ destroyOnReturn: false });
}

/** Errors that are not about a particular object. */
export const httpErrors = {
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
