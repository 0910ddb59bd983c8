import { expect, test } from "vitest";
import { RenderCache } from "../../../../../src/agent/source/render/source-cache.ts";

// Each letter is a cache key. Columns: title, the length of an output, and the keys that had to be
// rendered.
test.each([
  ["keeps several small outputs", 100, "abc"],
  ["keeps only the two large outputs that were used last", 5 * 2 ** 20, "abcb"],
])("%s", async (_, length, expected) => {
  const cache = new RenderCache();
  let rendered = "";
  for (const key of "abacab") {
    await cache.get("Chart.yaml", key, async () => {
      rendered += key;
      return { files: [{ path: "Chart.yaml", text: key.repeat(length) }] };
    });
  }
  expect(rendered).toBe(expected);
});
