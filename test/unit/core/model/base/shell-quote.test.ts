import { expect, test } from "vitest";
import { shellQuote } from "../../../../../src/core/model/base/shell-quote.ts";

test.each([
  [".lockstep/kubeconfig", ".lockstep/kubeconfig"],
  ["web=web:9.9.9", "web=web:9.9.9"],
  ["a b", "'a b'"],
  ["it's", String.raw`'it'\''s'`],
  ["$(rm -r .)", "'$(rm -r .)'"],
  ["", "''"],
])("%s is quoted as %s", (word, quoted) => {
  expect(shellQuote(word)).toBe(quoted);
});
