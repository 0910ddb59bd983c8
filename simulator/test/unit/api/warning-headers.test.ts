import { expect, test } from "vitest";
import { warningHeaders } from "../../../src/api/http/reply.ts";

// Columns: the title, the warnings, the header values. 299 is the warn code that Kubernetes uses.
test.each<[string, readonly string[], readonly string[]]>([
  [
    "escapes quotes and backslashes",
    ['unknown field "a\\b"'],
    [String.raw`299 - "unknown field \"a\\b\""`],
  ],
  ["line breaks cannot end the header", ["a\r\nSet-Cookie: b"], ['299 - "a  Set-Cookie: b"']],
  ["drops duplicates", ["a", "a"], ['299 - "a"']],
  ["sends UTF-8 bytes", ["ü"], ['299 - "Ã¼"']],
])("Warning headers: %s", (_, warnings, expected) => {
  expect(warningHeaders(warnings)).toEqual(expected);
});

test("truncates long warnings, and drops those beyond the total limit", () => {
  // Above a total of 4096 characters, each warning is cut to 256, so that 16 of them fit.
  expect(warningHeaders(["a".repeat(5000)])).toEqual([`299 - "${"a".repeat(256)}"`]);
  expect(
    warningHeaders(Array.from({ length: 100 }, (_, index) => `${index}`.padEnd(300, "x"))),
  ).toHaveLength(16);
});
