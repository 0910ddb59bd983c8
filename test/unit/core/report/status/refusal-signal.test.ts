import { expect, test } from "vitest";
import { emptyStatus } from "../../../../../src/core/report/status/empty-status.ts";
import {
  formatRefusalSignal,
  withSignalledRefusal,
} from "../../../../../src/core/report/status/refusal-signal.ts";

function signalFor(count: number, cause: (index: number) => string = () => "denied"): string {
  const errors = Array.from({ length: count }, (_, index) => {
    const message = `lockstep-s${index}: ${cause(index)}`;
    return [`s${index}`, { id: "", code: "state-refused", message }] as const;
  });
  return formatRefusalSignal(new Map(errors));
}

function messageFor(stack: string, signal: string): string | undefined {
  return withSignalledRefusal(emptyStatus(stack), signal).refusals[0]?.message;
}

test("each stack of a shared Lease gets its own message, and the others none", () => {
  const signal = signalFor(200, (index) => (index === 7 ? "too large" : "denied"));
  expect(messageFor("s7", signal)).toBe("lockstep-s7: too large");
  expect(messageFor("s199", signal)).toBe("lockstep-s199: denied");
  expect(messageFor("other", signal)).toBeUndefined();
});

test.each([
  ["stacks", signalFor(201)],
  ["causes", signalFor(11, (index) => (index === 0 ? "denied" : `cause ${index}`))],
])("with too many %s, the first error stands for all stacks", (_, signal) => {
  expect(signal.length).toBeLessThan(100);
  expect(messageFor("other", signal)).toBe("lockstep-other: denied");
});

test.each(["", "{", "[7]"])("the signal %j names no stack", (signal) => {
  expect(messageFor("s0", signal)).toBeUndefined();
});
