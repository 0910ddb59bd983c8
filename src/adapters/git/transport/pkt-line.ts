const LENGTH_BYTES = 4;

/**
 * Encodes a pkt-line: its total length in four hex digits, followed by the text.
 *
 * @see https://git-scm.com/docs/protocol-common#_pkt_line_format
 */
export function renderPktLine(text: string | Buffer): Buffer {
  const data = Buffer.from(text);
  const length = (data.length + LENGTH_BYTES).toString(16).padStart(LENGTH_BYTES, "0");
  return Buffer.concat([Buffer.from(length, "latin1"), data]);
}

/** Ends a group of lines. */
export const PKT_FLUSH = Buffer.from("0000", "latin1");

/** The data of each pkt-line (empty for a flush), or `undefined` if the bytes are truncated or malformed. */
export function parsePktLines(bytes: Buffer): readonly Buffer[] | undefined {
  const lines: Buffer[] = [];
  let offset = 0;
  while (offset < bytes.length) {
    const lengthHex = bytes.toString("latin1", offset, offset + LENGTH_BYTES);
    if (!/^[0-9a-f]{4}$/i.test(lengthHex)) return undefined;
    const length = Number.parseInt(lengthHex, 16) || PKT_FLUSH.length;
    // The special packets of protocol version 2 (lengths 1 and 2) are not supported.
    if (length < LENGTH_BYTES || offset + length > bytes.length) return undefined;
    lines.push(bytes.subarray(offset + LENGTH_BYTES, offset + length));
    offset += length;
  }
  return lines;
}

/** The text of a line without the line feed that may end it. */
export function textOfPkt(line: Buffer): string {
  return line.toString("utf8").replace(/\n$/, "");
}
