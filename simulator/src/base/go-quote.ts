/** Quotes a string like Go's `%q`. */
export function goQuote(text: string): string {
  // oxlint-disable-next-line no-control-regex -- Go and JSON escape control characters differently
  return JSON.stringify(text).replaceAll(
    /\\\\|\\u00([01][0-9a-f])|\u007f/g,
    (match, hex?: string) => GO_ESCAPES.get(match) ?? (hex === undefined ? match : `\\x${hex}`),
  );
}

const GO_ESCAPES: ReadonlyMap<string, string> = new Map([
  ["\u007f", "\\x7f"],
  ["\\u0007", "\\a"],
  ["\\u000b", "\\v"],
]);
