// Standard globals that TypeScript declares only for the DOM and for Node.js.
declare function atob(encoded: string): string;
declare function btoa(bytes: string): string;
declare const TextEncoder: new () => { encode(text: string): Uint8Array };
declare const TextDecoder: new () => { decode(bytes: Uint8Array): string };

const UTF8 = new TextEncoder();

/** The size of a string in UTF-8 bytes. */
export function utf8Size(text: string): number {
  // Skip the encoder for ASCII. The YAML parser calls this for every token, and encoding a token costs more
  // than parsing it.
  return /[\u0080-\uffff]/.test(text) ? UTF8.encode(text).length : text.length;
}

/**
 * The longest prefix of `items` that fits in `bytesMax` when serialized.
 *
 * @param serialize The default is compact JSON followed by a comma.
 */
export function takeFitting<Item>(
  items: readonly Item[],
  bytesMax: number,
  serialize: (item: Item) => string = toJsonWithComma,
): Item[] {
  let sizeBytes = 0;
  const end = items.findIndex((each) => {
    sizeBytes += utf8Size(serialize(each));
    return sizeBytes > bytesMax;
  });
  return items.slice(0, end < 0 ? items.length : end);
}

function toJsonWithComma(item: unknown): string {
  return `${JSON.stringify(item)},`;
}

/** The base64 of a string's UTF-8 bytes. Lone surrogates become U+FFFD. */
export function base64Of(text: string): string {
  return /[\u0080-\uffff]/.test(text) ? UTF8.encode(text).toBase64() : btoa(text);
}

/** Decodes base64 to one character per byte. Returns `undefined` for invalid base64. */
export function decodeBase64Bytes(encoded: string): string | undefined {
  return isBase64(encoded) ? atob(encoded) : undefined;
}

/** Decodes base64 as UTF-8. Returns `undefined` for invalid base64. */
export function decodeBase64Utf8(encoded: string): string | undefined {
  return isBase64(encoded) ? decodeUtf8(Uint8Array.fromBase64(encoded)) : undefined;
}

/** The standard decoders also accept white space and missing padding. */
function isBase64(text: string): boolean {
  return text.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(text);
}

/** Invalid bytes become U+FFFD. */
export function decodeUtf8(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes);
}

/** The inverse of `decodeBase64Bytes`. A string with characters above U+00FF is encoded as UTF-8. */
export function encodeBase64Bytes(bytes: string): string {
  return /[\u0100-\uffff]/.test(bytes) ? base64Of(bytes) : btoa(bytes);
}
