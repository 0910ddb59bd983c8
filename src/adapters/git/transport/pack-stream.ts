import { SourceError } from "../../../core/model/base/errors.ts";
import { splitPktLines, textOfPkt } from "./pkt-line.ts";
import { formatServerMessage, type Server, serverError } from "./server-message.ts";

const PACK_BAND = 1;
const ERROR_BAND = 3;
/** The limit for everything in a response but the pack. */
const TEXT_BYTES_MAX = 32 * 1024 * 1024;

/**
 * Splits the response to a fetch, of protocol version 0 or 2, into its lines and the bytes of its pack.
 * @see https://git-scm.com/docs/protocol-capabilities#_side_band_side_band_64k
 */
export class PackStream {
  readonly shallow: string[] = [];
  readonly unshallow: string[] = [];
  readonly #server: Server;
  readonly #onPack: (chunk: Buffer) => Promise<void>;
  /** The start of a pkt-line that the last chunk cut off. */
  #pending: Buffer = Buffer.alloc(0);
  #textBytes = 0;

  constructor(server: Server, onPack: (chunk: Buffer) => Promise<void>) {
    this.#server = server;
    this.#onPack = onPack;
  }

  /** @throws {SourceError} for an error from the server, or a malformed response. */
  async push(chunk: Buffer): Promise<void> {
    const split = splitPktLines(Buffer.concat([this.#pending, chunk]));
    if (split === undefined || this.#textBytes > TEXT_BYTES_MAX) {
      throw new SourceError("unreachable", `${this.#server.url}: invalid response to a fetch`);
    }
    this.#pending = split.rest;
    for (const line of split.lines) {
      if (line[0] === PACK_BAND && line.length > 1) await this.#onPack(line.subarray(1));
      else this.#handleText(line);
    }
  }

  #handleText(line: Buffer): void {
    const server = this.#server;
    // An empty line counts too, or a server could send them without end.
    this.#textBytes += line.length + 1;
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
