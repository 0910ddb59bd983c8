import { describe, expect, test } from "vitest";
import { Trigger } from "../../../../src/agent/runtime/trigger.ts";
import { settle } from "../../../support/time/fake-clock.ts";

/** Whether the wait has ended once everything that can go on has gone on. */
async function hasEnded(wait: Promise<void>): Promise<boolean> {
  return Promise.race([wait.then(() => true), settle().then(() => false)]);
}

describe("a wake-up", () => {
  test("waits as long as nobody rings", async () => {
    expect(await hasEnded(new Trigger().wait())).toBe(false);
  });

  test("a ring ends the wait", async () => {
    const bell = new Trigger();
    const wait = bell.wait();
    bell.fire();
    expect(await hasEnded(wait)).toBe(true);
  });

  test("a ring while nobody waits is not lost", async () => {
    const bell = new Trigger();
    bell.fire();
    expect(await hasEnded(bell.wait())).toBe(true);
  });

  test("several rings before a wait count once", async () => {
    const bell = new Trigger();
    bell.fire();
    bell.fire();
    await bell.wait();
    expect(await hasEnded(bell.wait())).toBe(false);
  });

  test("a ring between two waits ends the second", async () => {
    const bell = new Trigger();
    const first = bell.wait();
    bell.fire();
    await first;
    bell.fire();
    expect(await hasEnded(bell.wait())).toBe(true);
  });
});
