/**
 * Splits and joins DER values. Input is not validated, because OpenSSL has already parsed it.
 * @see https://www.itu.int/rec/T-REC-X.690
 */

export const SEQUENCE = 0x30;

/** The offsets at which the content of the first value starts and ends. */
function boundsOf(der: Buffer): readonly [number, number] {
  const lengthByte = der.readUInt8(1);
  // A byte below 0x80 is the length itself. Otherwise it counts the bytes that hold the length.
  if (lengthByte < 0x80) return [2, 2 + lengthByte];
  const start = 2 + (lengthByte - 0x80);
  return [start, start + der.readUIntBE(2, start - 2)];
}

export function contentOf(der: Buffer): Buffer {
  return der.subarray(...boundsOf(der));
}

/** The values inside a constructed value, such as a SEQUENCE. Each includes its tag and length. */
export function childrenOf(der: Buffer | undefined): readonly Buffer[] {
  const children: Buffer[] = [];
  let rest = der === undefined ? Buffer.alloc(0) : contentOf(der);
  while (rest.length > 0) {
    const [, end] = boundsOf(rest);
    children.push(rest.subarray(0, end));
    rest = rest.subarray(end);
  }
  return children;
}

export function encode(tag: number, ...parts: readonly Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  const hex = content.length.toString(16);
  const length = Buffer.from(hex.length % 2 === 0 ? hex : `0${hex}`, "hex");
  const header = content.length < 0x80 ? [tag] : [tag, 0x80 + length.length];
  return Buffer.concat([Buffer.from(header), length, content]);
}
