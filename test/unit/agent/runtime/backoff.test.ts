import { expect, test } from "vitest";
import { nextAttemptAtMs } from "../../../../src/agent/runtime/backoff.ts";
import { ForgeError } from "../../../../src/core/model/base/errors.ts";

test("the delay doubles with each failure up to its maximum", () => {
  const times = [1, 2, 3, 4, 5_000].map((count) =>
    nextAttemptAtMs({ firstMs: 10, maxMs: 50 }, { atMs: 100, count }),
  );
  expect(times).toEqual([110, 120, 140, 150, 150]);
});

test("without a maximum the delay does not grow", () => {
  expect(nextAttemptAtMs({ firstMs: 10 }, { atMs: 100, count: 3 })).toBe(110);
});

test("a forge's rate limit can lengthen the delay, but not shorten it", () => {
  const times = [105, 500].map((retryAtMs) => {
    const error = new ForgeError("rate-limited", "too many requests", { retryAtMs });
    return nextAttemptAtMs({ firstMs: 10 }, { atMs: 100, error });
  });
  expect(times).toEqual([110, 500]);
});
