import { SourceError } from "../../../core/model/base/errors.ts";
import { textOfPkt } from "./pkt-line.ts";
import { formatServerMessage, type Server, serverError } from "./server-message.ts";

const LENGTH_BYTES = 4;
const PACK_BAND = 1;
const ERROR_BAND = 3;
/** The limit for everything in a response but the pack. */
const TEXT_BYTES_MAX = 32 * 1024 * 1024;

/**
 * Splits the response to a fetch, of protocol version 0 or 2, into its lines and the bytes of its pack.
 * It does not wait for whole lines of the pack, because joining their chunks would raise the peak memory.
 * @see https://git-scm.com/docs/protocol-capabilities#_side_band_side_band_64k
 */
export class PackStream {
  readonly shallow: string[] = [];
  readonly unshallow: string[] = [];
  readonly #server: Server;
  readonly #onPack: (chunk: Buffer) => Promise<void>;
  /** The start of a pkt-line that the last chunk cut off. */
  #pending: Buffer = Buffer.alloc(0);
  /** What is left of the current pkt-line, if it carries the pack. */
  #packBytesLeft = 0;
  #textBytes = 0;

  constructor(server: Server, onPack: (chunk: Buffer) => Promise<void>) {
    this.#server = server;
    this.#onPack = onPack;
  }

  /** @throws {SourceError} for an error from the server, or a malformed response. */
  async push(chunk: Buffer): Promise<void> {
    let rest = this.#pending.length === 0 ? chunk : Buffer.concat([this.#pending, chunk]);
    while (rest.length > 0) {
      const length = Math.min(this.#packBytesLeft, rest.length);
      if (length > 0) await this.#onPack(rest.subarray(0, length));
      this.#packBytesLeft -= length;
      const usedBytes = length > 0 ? length : this.#readLine(rest);
      if (usedBytes === 0) break;
      rest = rest.subarray(usedBytes);
    }
    this.#pending = rest;
  }

  /** Returns the number of bytes that it has used, which is 0 if it needs more. */
  #readLine(bytes: Buffer): number {
    if (bytes.length < LENGTH_BYTES) return 0;
    const hex = bytes.toString("latin1", 0, LENGTH_BYTES);
    if (!/^[0-9a-f]{4}$/i.test(hex) || this.#textBytes > TEXT_BYTES_MAX) {
      throw new SourceError("unreachable", `${this.#server.url}: invalid response to a fetch`);
    }
    // Shorter lengths mark a flush or the end of a section.
    const length = Math.max(Number.parseInt(hex, 16), LENGTH_BYTES);
    if (length > LENGTH_BYTES && bytes[LENGTH_BYTES] === PACK_BAND) {
      this.#packBytesLeft = length - LENGTH_BYTES - 1;
      return LENGTH_BYTES + 1;
    }
    if (bytes.length < length) return 0;
    this.#textBytes += length;
    this.#handleText(bytes.subarray(LENGTH_BYTES, length));
    return length;
  }

  #handleText(line: Buffer): void {
    const server = this.#server;
    const text = textOfPkt(line);
    if (text.startsWith("ERR ")) {
      throw serverError(server.url, server.mask(text.slice("ERR ".length)), false);
    }
    if (line[0] === ERROR_BAND) {
      const message = `${server.url}: the server aborted the transfer: ${formatServerMessage(server.mask(text))}`;
      throw new SourceError("unreachable", message);
    }
    const [, word, commit] = /^(shallow|unshallow) ([0-9a-f]{40})$/.exec(text) ?? [];
    if (commit !== undefined) (word === "shallow" ? this.shallow : this.unshallow).push(commit);
  }
}
