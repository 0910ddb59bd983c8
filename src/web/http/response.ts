import type { ServerResponse } from "node:http";

export interface WebResponse {
  readonly status: number;
  readonly contentType: string;
  readonly body: string;
  readonly headers?: Readonly<Record<string, string>>;
}

export const COMMON_HEADERS = {
  "Cache-Control": "no-store",
  "X-Content-Type-Options": "nosniff",
} as const;

export function textResponse(status: number, text: string): WebResponse {
  return { status, contentType: "text/plain; charset=utf-8", body: `${text}\n` };
}

export function jsonResponse(status: number, document: object): WebResponse {
  const body = `${JSON.stringify(document, undefined, 2)}\n`;
  return { status, contentType: "application/json; charset=utf-8", body };
}

export function redirect(location: string, cookie?: string): WebResponse {
  const headers = { Location: location, ...(cookie && { "Set-Cookie": cookie }) };
  return { ...textResponse(303, "See other."), headers };
}

/** Writes the status and headers of a response whose length is known. */
export function writeHead(response: ServerResponse, reply: WebResponse): void {
  response.writeHead(reply.status, {
    "Content-Type": reply.contentType,
    "Content-Length": Buffer.byteLength(reply.body),
    ...COMMON_HEADERS,
    ...reply.headers,
  });
}
