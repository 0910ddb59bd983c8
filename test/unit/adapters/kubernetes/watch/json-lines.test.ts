import * as fc from "fast-check";
import { expect, test } from "vitest";
import { JsonLines } from "../../../../../src/adapters/kubernetes/watch/watch-stream.ts";
import { ClusterError } from "../../../../../src/core/model/base/errors.ts";

test("parses the same values wherever the stream is split", async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.record({ type: fc.string({ unit: "grapheme" }), count: fc.integer() })),
      fc.array(fc.nat({ max: 400 })),
      (values, splitOffsets) => {
        const bytes = Buffer.from(values.map((value) => `${JSON.stringify(value)}\n`).join(""));
        const lines = new JsonLines();
        expect(chunksOf(bytes, splitOffsets).flatMap((chunk) => lines.push(chunk))).toEqual(values);
      },
    ),
  );
});

test.each([
  { stream: "half a line", text: '{"a":1', values: [] },
  { stream: "two lines at once", text: '{"a":1}\n{"a":2}\n', values: [{ a: 1 }, { a: 2 }] },
  { stream: "empty lines and carriage returns", text: '\n{"a":1}\r\n\n', values: [{ a: 1 }] },
])("parses a stream with $stream", ({ text, values }) => {
  expect(new JsonLines().push(Buffer.from(text))).toEqual(values);
});

test("rejects an unterminated line of more than 16 MiB", () => {
  const lines = new JsonLines();
  const mebibyte = Buffer.alloc(1024 * 1024, "x");
  for (let n = 0; n < 16; n += 1) lines.push(mebibyte);
  expect(() => lines.push(mebibyte)).toThrow(ClusterError);
});

test("a line that is not JSON is a connection error, not an internal error", () => {
  expect(() => new JsonLines().push(Buffer.from("<html>\n"))).toThrow(
    new ClusterError("unreachable", "a watch event is not valid JSON"),
  );
});

function chunksOf(bytes: Buffer, splitOffsets: readonly number[]): readonly Buffer[] {
  const offsets = [
    0,
    ...splitOffsets.map((cut) => cut % (bytes.length + 1)).toSorted((a, b) => a - b),
    bytes.length,
  ];
  return offsets.map((offset, index) => bytes.subarray(offset, offsets[index + 1] ?? bytes.length));
}
