// Standard globals that TypeScript declares only for the DOM and for Node.js.
declare function atob(encoded: string): string;
declare function btoa(bytes: string): string;
declare const TextEncoder: new () => { encode(text: string): Uint8Array };

const UTF8 = new TextEncoder();

/** How many bytes a text takes in UTF-8: what files, API servers and repositories count. */
export function utf8Size(text: string): number {
  return UTF8.encode(text).length;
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

/** The base64 of a text's UTF-8 bytes. Half surrogate pairs become U+FFFD. */
export function base64Of(text: string): string {
  return btoa(Array.from(UTF8.encode(text), (byte) => String.fromCharCode(byte)).join(""));
}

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
