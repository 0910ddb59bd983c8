/** How many bytes a text takes in UTF-8: what files, API servers and repositories count. */
export function utf8Size(text: string): number {
  let bytes = text.length;
  for (let index = 0; index < text.length; index += 1) {
    // Nearly all are plain.
    if (text.charCodeAt(index) < 0x80) continue;
    const codePoint = text.codePointAt(index) ?? 0;
    bytes += codePoint < 0x800 ? 1 : 2;
    // A pair of units is one character of four bytes.
    if (codePoint >= 0x10000) index += 1;
  }
  return bytes;
}

/**
 * The first items, as long as their texts together have no more bytes.
 *
 * @param textOf How an item is written; as JSON without spaces and with a comma unless another way is given.
 */
export function takeFitting<Item>(
  items: readonly Item[],
  bytesMax: number,
  textOf: (item: Item) => string = commaText,
): Item[] {
  let sizeBytes = 0;
  const end = items.findIndex((each) => {
    sizeBytes += utf8Size(textOf(each));
    return sizeBytes > bytesMax;
  });
  return items.slice(0, end < 0 ? items.length : end);
}

function commaText(item: unknown): string {
  return `${JSON.stringify(item)},`;
}

const ALPHABET = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
const REPLACEMENT = 0xfffd;

/**
 * The base64 of a text's UTF-8 bytes. Half surrogate pairs become U+FFFD.
 *
 * @see https://www.rfc-editor.org/rfc/rfc4648#section-4
 */
export function base64Of(text: string): string {
  const bytes = Array.from(text, (character) => utf8Bytes(character.codePointAt(0) ?? 0)).flat();
  const groups: string[] = [];
  for (let start = 0; start < bytes.length; start += 3) {
    groups.push(groupOf(bytes.slice(start, start + 3)));
  }
  return groups.join("");
}

/** Four characters for up to three bytes. */
function groupOf([first = 0, second, third]: readonly number[]): string {
  const bits = (first << 16) | ((second ?? 0) << 8) | (third ?? 0);
  return [
    ALPHABET.charAt(bits >> 18),
    ALPHABET.charAt((bits >> 12) & 63),
    second === undefined ? "=" : ALPHABET.charAt((bits >> 6) & 63),
    third === undefined ? "=" : ALPHABET.charAt(bits & 63),
  ].join("");
}

/** @see https://www.rfc-editor.org/rfc/rfc3629#section-3 */
function utf8Bytes(codePoint: number): readonly number[] {
  if (codePoint < 0x80) return [codePoint];
  if (codePoint < 0x800) return [0xc0 | (codePoint >> 6), tail(codePoint)];
  if (codePoint >= 0xd800 && codePoint <= 0xdfff) return utf8Bytes(REPLACEMENT);
  if (codePoint < 0x10000) {
    return [0xe0 | (codePoint >> 12), tail(codePoint >> 6), tail(codePoint)];
  }
  return [0xf0 | (codePoint >> 18), tail(codePoint >> 12), tail(codePoint >> 6), tail(codePoint)];
}

function tail(bits: number): number {
  return 0x80 | (bits & 63);
}

// Standard globals that TypeScript declares only for the DOM and for Node.js.
declare function atob(encoded: string): string;
declare function btoa(bytes: string): string;

/** One character for each byte; `undefined` for invalid base64. */
export function decodeBytes(encoded: string): string | undefined {
  return encoded.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(encoded)
    ? atob(encoded)
    : undefined;
}

/** Text that cannot be a string of bytes is encoded as UTF-8. */
export function encodeBytes(bytes: string): string {
  return /[\u0100-\uffff]/.test(bytes) ? base64Of(bytes) : btoa(bytes);
}
