import { expect, test } from "vitest";
import { findBase64Error } from "../../../src/schema/decoding/scalar-decoder.ts";

// The expected offsets were recorded from kube-apiserver 1.34.4. `undefined` means that the text is
// valid base64.
test.each([
  ["", undefined],
  ["YQ==", undefined],
  ["YR==", undefined],
  ["YQ==\n", undefined],
  ["\nYQ==", undefined],
  ["x", 0],
  ["YQ", 0],
  ["Y Q==", 1],
  ["!!!!", 0],
  ["_-8=", 0],
  ["YQ===", 4],
  ["YWI=YWI=", 4],
])("%j has its first invalid byte at %s", (text, offset) => {
  expect(findBase64Error(text)).toBe(offset);
});
