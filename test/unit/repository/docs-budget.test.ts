import { expect, test } from "vitest";
import { PAGES, read } from "./manual.ts";

/** A generated part runs to its end marker, or to the end of the page. */
const GENERATED = /<!-- Generated [\s\S]*?(?:<!-- End of generated part\. -->|$)/g;

test("the manual has at most 40,000 words that are not generated", () => {
  // Like `wc -w`, this also counts code blocks and the borders of tables.
  const words = PAGES.filter((page) => page.startsWith("docs/")).flatMap(
    (page) => read(page).replaceAll(GENERATED, "").match(/\S+/g) ?? [],
  );
  expect(words.length).toBeLessThanOrEqual(40_000);
});

test("the README is under 8,000 bytes", () => {
  expect(Buffer.byteLength(read("README.md"))).toBeLessThan(8_000);
});
