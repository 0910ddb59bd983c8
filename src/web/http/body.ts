import type { IncomingMessage } from "node:http";

const FIRST_BYTES = 16 * 1024;

interface BodyOptions {
  readonly bytesMax: number;
  /** A longer body is only passed to `onChunk`, and returned as empty. */
  readonly keptBytesMax: number;
  readonly onChunk: (chunk: Buffer) => void;
}

/** The body of a request. Reading stops at `bytesMax`. A body that breaks off or times out is `cut`. */
export async function readBody(
  request: IncomingMessage,
  { bytesMax, keptBytesMax, onChunk }: BodyOptions,
): Promise<Buffer | "too-large" | "cut"> {
  if (Number(request.headers["content-length"] ?? 0) > bytesMax) return "too-large";
  // One buffer that grows: a million chunks of one byte each take no more than that.
  let body: Buffer = Buffer.alloc(FIRST_BYTES);
  let size = 0;
  return new Promise((resolve) => {
    function take(chunk: Buffer): void {
      const next = size + chunk.length;
      if (next > bytesMax) {
        request.off("data", take);
        request.pause();
        resolve("too-large");
        return;
      }
      onChunk(chunk);
      if (next <= keptBytesMax) {
        if (next > body.length) {
          body = Buffer.concat([body], Math.min(keptBytesMax, Math.max(next, body.length * 2)));
        }
        chunk.copy(body, size);
      }
      size = next;
    }
    request.on("data", take);
    request.on("end", () => resolve(body.subarray(0, size > keptBytesMax ? 0 : size)));
    request.on("error", () => resolve("cut"));
    request.on("close", () => resolve("cut"));
  });
}
