import { describe, expect, test } from "vitest";
import { base64Of } from "../../../../../src/core/model/base/encoding.ts";

describe("base64Of", () => {
  test.each([
    ["", ""],
    ["f", "Zg=="],
    ["fo", "Zm8="],
    ["foo", "Zm9v"],
    ["foob", "Zm9vYg=="],
    ["é€😀", "w6nigqzwn5iA"],
    // A lone surrogate is encoded as U+FFFD.
    ["\u{D800}", "77+9"],
  ])("encodes %j as %s", (text, expected) => {
    expect(base64Of(text)).toBe(expected);
  });
});
