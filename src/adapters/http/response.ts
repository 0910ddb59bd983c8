import type { Dispatcher } from "undici";

/** Joins the values of repeated headers. */
export function singleHeaders(headers: Dispatcher.ResponseData["headers"]): Record<string, string> {
  return Object.fromEntries(
    Object.entries(headers).map(([name, value]) => [
      name,
      Array.isArray(value) ? value.join(", ") : (value ?? ""),
    ]),
  );
}

/** Reads a body to its end. Stops and returns `undefined` once it exceeds `bytesMax`. */
export async function readChunks(
  body: AsyncIterable<Buffer>,
  bytesMax: number,
): Promise<Buffer[] | undefined> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of body) {
    size += chunk.length;
    if (size > bytesMax) return undefined;
    chunks.push(chunk);
  }
  return chunks;
}
