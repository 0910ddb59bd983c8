/** One line of Git's wire protocol; `flush` ends a group of lines. */
export type PktLine = { readonly kind: "flush" } | { readonly kind: "line"; readonly data: Buffer };

const LENGTH_BYTES = 4;
const FLUSH = "0000";

/**
 * Encodes a pkt-line: its total length in four hex digits, followed by the text.
 *
 * @see https://git-scm.com/docs/protocol-common#_pkt_line_format
 */
export function renderPktLine(text: string): Buffer {
  const data = Buffer.from(text, "utf8");
  const length = (data.length + LENGTH_BYTES).toString(16).padStart(LENGTH_BYTES, "0");
  return Buffer.concat([Buffer.from(length, "latin1"), data]);
}

export const PKT_FLUSH = Buffer.from(FLUSH, "latin1");

/** The pkt-lines of a response, or `undefined` if it is truncated or malformed. */
export function parsePktLines(bytes: Buffer): readonly PktLine[] | undefined {
  const lines: PktLine[] = [];
  let offset = 0;
  while (offset < bytes.length) {
    const lengthHex = bytes.toString("latin1", offset, offset + LENGTH_BYTES);
    if (!/^[0-9a-f]{4}$/i.test(lengthHex)) return undefined;
    const length = Number.parseInt(lengthHex, 16);
    if (length === 0) {
      lines.push({ kind: "flush" });
      offset += LENGTH_BYTES;
      continue;
    }
    // The special packets of protocol version 2 (lengths 1 and 2) are not supported.
    if (length < LENGTH_BYTES || offset + length > bytes.length) return undefined;
    lines.push({ kind: "line", data: bytes.subarray(offset + LENGTH_BYTES, offset + length) });
    offset += length;
  }
  return lines;
}

/** The text of a line without the line feed that may end it. */
export function textOfPkt(line: PktLine): string {
  return line.kind === "flush" ? "" : line.data.toString("utf8").replace(/\n$/, "");
}
