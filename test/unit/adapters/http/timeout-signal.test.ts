import { once } from "node:events";
import { setImmediate } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { timeoutSignal } from "../../../../src/adapters/http/timeout-signal.ts";

test("a timeout with a parent signal still fires after a garbage collection", async () => {
  const signal = timeoutSignal(200, new AbortController().signal);
  const aborted = once(signal, "abort");
  // A weak reference keeps its target until the current task ends.
  await setImmediate();
  setFlagsFromString("--expose-gc");
  runInNewContext("gc()");
  await aborted;
  expect(signal.reason).toMatchObject({ name: "TimeoutError" });
});

test("the parent signal aborts it early", () => {
  const parent = new AbortController();
  const signal = timeoutSignal(60_000, parent.signal);
  expect(signal.aborted).toBe(false);
  parent.abort();
  expect(signal.reason).toMatchObject({ name: "AbortError" });
});
