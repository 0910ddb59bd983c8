import type { Dispatcher } from "undici";

/** A response whose body is still unread. Read it, discard it or close the client to free the connection. */
export class HttpResponse {
  /** The URL that responded, after any redirects. */
  readonly url: URL;
  readonly status: number;
  readonly headers: Dispatcher.ResponseData["headers"];
  readonly #body: Dispatcher.ResponseData["body"];

  constructor(url: URL, { statusCode, headers, body }: Dispatcher.ResponseData) {
    this.url = url;
    this.status = statusCode;
    this.headers = headers;
    // Closing the client fails an unread body, which must not become an uncaught exception.
    this.#body = body.on("error", () => undefined);
  }

  /** The headers, with the values of a repeated header joined by commas. */
  joinedHeaders(): Record<string, string> {
    return Object.fromEntries(
      Object.entries(this.headers).map(([name, value]) => [
        name,
        Array.isArray(value) ? value.join(", ") : (value ?? ""),
      ]),
    );
  }

  /** Passes on the body as it arrives, waiting for `onChunk`. Stops and returns `false` once it exceeds `bytesMax`. */
  async stream(bytesMax: number, onChunk: (chunk: Buffer) => unknown): Promise<boolean> {
    const body: AsyncIterable<Buffer> = this.#body;
    let sizeBytes = 0;
    for await (const chunk of body) {
      sizeBytes += chunk.length;
      if (sizeBytes > bytesMax) return false;
      await onChunk(chunk);
    }
    return true;
  }

  /** Reads the body to its end. Stops and returns `undefined` once it exceeds `bytesMax`. */
  async readChunks(bytesMax: number): Promise<Buffer[] | undefined> {
    const chunks: Buffer[] = [];
    return (await this.stream(bytesMax, (chunk) => chunks.push(chunk))) ? chunks : undefined;
  }

  /** Like `readChunks`, as one buffer. */
  async read(bytesMax: number): Promise<Buffer | undefined> {
    const chunks = await this.readChunks(bytesMax);
    return chunks && Buffer.concat(chunks);
  }

  async discard(): Promise<void> {
    await this.#body.dump();
  }
}
