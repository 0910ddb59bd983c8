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

/**
 * The data of each complete pkt-line, and the start of one that is cut off. A flush or the end of a
 * section is an empty line. Returns `undefined` if the bytes are malformed.
 */
export function splitPktLines(
  bytes: Buffer,
): { readonly lines: readonly Buffer[]; readonly rest: Buffer } | undefined {
  const lines: Buffer[] = [];
  let offset = 0;
  while (offset + LENGTH_BYTES <= bytes.length) {
    const hex = bytes.toString("latin1", offset, offset + LENGTH_BYTES);
    if (!/^[0-9a-f]{4}$/i.test(hex)) return undefined;
    const end = offset + Math.max(Number.parseInt(hex, 16), LENGTH_BYTES);
    if (end > bytes.length) break;
    lines.push(bytes.subarray(offset + LENGTH_BYTES, end));
    offset = end;
  }
  return { lines, rest: bytes.subarray(offset) };
}

/** The lines of a whole response, or `undefined` if it is truncated or malformed. */
export function parsePktLines(bytes: Buffer): readonly Buffer[] | undefined {
  const split = splitPktLines(bytes);
  return split?.rest.length === 0 ? split.lines : undefined;
}

/** The text of a line without the line feed that may end it. */
export function textOfPkt(line: Buffer): string {
  return line.toString("utf8").replace(/\n$/, "");
}
