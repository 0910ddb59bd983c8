import { expect, test } from "vitest";
import { StatusError } from "../../../src/base/status-error.ts";
import { withSharedTimeLimit, withTimeLimit } from "../../../src/kinds/model/time-limit.ts";

function loopForever(): never {
  for (;;);
}

/** The result, the HTTP status of an API error (504 is a timeout), or any other error as text. */
function outcomeOf(run: () => unknown): string {
  try {
    return String(run());
  } catch (error) {
    return error instanceof StatusError ? String(error.code) : String(error);
  }
}

test("slow work times out, and results and errors of fast work pass through", () => {
  expect(outcomeOf(() => withTimeLimit(loopForever, 20))).toBe("504");
  expect(outcomeOf(() => withTimeLimit(() => "done"))).toBe("done");
  expect(
    outcomeOf(() =>
      withTimeLimit(() => {
        throw new RangeError("own");
      }),
    ),
  ).toBe("RangeError: own");
});

test("the steps of one request share one time limit", () => {
  const steps = [loopForever, loopForever, () => "done"];
  const outcomes = withSharedTimeLimit(
    () => steps.map((step) => outcomeOf(() => withTimeLimit(step))),
    100,
  );
  expect(outcomes).toEqual(["504", "504", "504"]);
  expect(withTimeLimit(() => "the next request has its own")).toBe("the next request has its own");
});

test("a nested call uses the outer time limit", () => {
  expect(outcomeOf(() => withTimeLimit(() => withTimeLimit(loopForever), 20))).toBe("504");
  expect(outcomeOf(() => withTimeLimit(() => withTimeLimit(() => "inner"), 20))).toBe("inner");
});
