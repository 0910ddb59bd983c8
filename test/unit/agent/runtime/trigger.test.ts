import { describe, expect, test } from "vitest";
import { Trigger } from "../../../../src/agent/runtime/trigger.ts";
import { settle } from "../../../support/time/fake-clock.ts";

/** Whether the promise resolves once all pending microtasks have run. */
async function isResolved(wait: Promise<void>): Promise<boolean> {
  return Promise.race([wait.then(() => true), settle().then(() => false)]);
}

describe("Trigger", () => {
  test("waits until it is fired", async () => {
    expect(await isResolved(new Trigger().wait())).toBe(false);
  });

  test("firing ends the wait", async () => {
    const trigger = new Trigger();
    const wait = trigger.wait();
    trigger.fire();
    expect(await isResolved(wait)).toBe(true);
  });

  test("a firing before the wait is not lost", async () => {
    const trigger = new Trigger();
    trigger.fire();
    expect(await isResolved(trigger.wait())).toBe(true);
  });

  test("several firings before a wait count as one", async () => {
    const trigger = new Trigger();
    trigger.fire();
    trigger.fire();
    await trigger.wait();
    expect(await isResolved(trigger.wait())).toBe(false);
  });

  test("a firing between two waits ends the second", async () => {
    const trigger = new Trigger();
    const first = trigger.wait();
    trigger.fire();
    await first;
    trigger.fire();
    expect(await isResolved(trigger.wait())).toBe(true);
  });
});
