import { expect, test } from "vitest";
import { goQuote } from "../../src/base/go-quote.ts";

test.each([
  ["\u001B\u0007\u007F", String.raw`"\x1b\a\x7f"`],
  [String.raw`\u001b`, String.raw`"\\u001b"`],
])("%j is quoted as %s", (text, expected) => {
  expect(goQuote(text)).toBe(expected);
});
