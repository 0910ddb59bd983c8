import { describe, expect, test } from "vitest";
import { Trigger } from "../../../../src/agent/runtime/trigger.ts";
import { SourceError } from "../../../../src/core/base/errors.ts";
import type { FakeLedger } from "../../../support/agent/fake-ledger.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";
import { drifts, JSON_FILE, stored } from "../../../support/agent/report-world.ts";
import { settle } from "../../../support/time/fake-clock.ts";

const EVERY_MS = 300_000;
const RETRY_MS = 30_000;
const down = new SourceError("unreachable", "the remote is down");

/** A commit that is under way until it is told to end. */
function hold(ledger: FakeLedger): () => void {
  const bell = new Trigger();
  ledger.gate = bell.wait();
  return () => {
    bell.fire();
  };
}

describe("reportDrift", () => {
  test("the first drift is committed at once, beside the passes", async () => {
    const { stack, ledger } = openFakeStack();
    stack.reports.publish(drifts("a"));
    expect(ledger.requests).not.toContain("commit");
    await stack.reports.settle();
    expect(stored(ledger)).toBe("found: a reverted");
  });

  test("the same drift once more commits nothing", async () => {
    const { stack, ledger, clock } = openFakeStack();
    stack.reports.publish(drifts("a"));
    await stack.reports.settle();
    stack.reports.publish(drifts("a"));
    await clock.pass(2 * EVERY_MS);
    expect(ledger.commits).toHaveLength(1);
  });

  test("what the ledger has already begins no delivery, but for a refusal that may be over", async () => {
    const { stack, ledger } = openFakeStack();
    stack.reports.publish(drifts("a"));
    await stack.reports.settle();
    stack.reports.publish(drifts("a"));
    expect(stack.reports.isDelivering).toBe(false);
    stack.errors.set("ledger", { code: "unreachable", message: "queued" });
    stack.reports.publish(drifts("a"));
    expect(stack.reports.isDelivering).toBe(true);
    await stack.reports.settle();
    expect(stack.errors.has("ledger")).toBe(false);
    expect(ledger.commits).toHaveLength(1);
  });

  test("news that waits for its time goes at the end of a run: a restart loses none", async () => {
    const { stack, ledger } = openFakeStack();
    stack.reports.publish(drifts("a"));
    await stack.reports.settle();
    stack.reports.publish(drifts("a", "b"));
    await stack.reports.flush();
    expect(stored(ledger)).toBe("found: a reverted, b reverted");
    await stack.reports.flush();
    expect(ledger.commits).toHaveLength(2);
  });

  test("the next news waits for its time, and is then committed without another pass", async () => {
    const { stack, ledger, clock } = openFakeStack();
    stack.reports.publish(drifts("a"));
    await stack.reports.settle();
    stack.reports.publish(drifts("a", "b"));
    await clock.pass(EVERY_MS - 1);
    expect(stored(ledger)).toBe("found: a reverted");
    await clock.pass(1);
    expect(stored(ledger)).toBe("found: a reverted, b reverted");
  });

  test("what is found, and what comes and goes, while a commit is under way is not lost", async () => {
    const { stack, ledger, clock } = openFakeStack();
    const finish = hold(ledger);
    stack.reports.publish(drifts("a"));
    await settle();
    stack.reports.publish(drifts("a", "b"));
    stack.reports.publish(drifts("a", "c"));
    finish();
    await stack.reports.settle();
    expect(stored(ledger)).toBe("found: a reverted");
    await clock.pass(EVERY_MS);
    expect(stored(ledger)).toBe("found: a reverted, b reverted, c reverted");
    expect(ledger.commits).toHaveLength(2);
  });

  test("two commits are never under way at once", async () => {
    const { stack, ledger } = openFakeStack();
    const finish = hold(ledger);
    stack.reports.publish(drifts("a"));
    await settle();
    stack.reports.publish(drifts("b"));
    await settle();
    expect(ledger.requests).toEqual(["read", "commit"]);
    finish();
    await stack.reports.settle();
  });

  test("a stack that is closed delivers what is under way first", async () => {
    const { stack, ledger } = openFakeStack();
    stack.reports.publish(drifts("a"));
    await stack.close();
    expect(stored(ledger)).toBe("found: a reverted");
  });

  test("after a restart what the ledger already says is not said again", async () => {
    const before = openFakeStack();
    before.stack.reports.publish(drifts("a"));
    await before.stack.reports.settle();
    const { stack, ledger } = openFakeStack({ like: before });
    stack.reports.publish(drifts("a"));
    await stack.reports.settle();
    expect(ledger.commits).toHaveLength(1);
  });

  test("a report that somebody broke by hand is written anew", async () => {
    const { stack, ledger } = openFakeStack();
    ledger.files.set(JSON_FILE, "{ not json");
    stack.reports.publish(drifts("a"));
    await stack.reports.settle();
    expect(stored(ledger)).toBe("found: a reverted");
  });
});

describe("reportDrift, the repository refuses", () => {
  test("the report is queued, said so once, and tried again after half a minute", async () => {
    const { stack, ledger, clock, warnings } = openFakeStack();
    ledger.refusal = down;
    stack.reports.publish(drifts("a"));
    await stack.reports.settle();
    expect(stack.errors.get("ledger")?.code).toBe("unreachable");
    await clock.pass(RETRY_MS - 1);
    expect(ledger.requests).toHaveLength(1);
    await clock.pass(1);
    expect(ledger.requests).toHaveLength(2);
    expect(warnings).toEqual(["the drift report is queued: the remote is down"]);
  });

  test("passes meanwhile do not ask it sooner", async () => {
    const { stack, ledger } = openFakeStack();
    ledger.refusal = down;
    stack.reports.publish(drifts("a"));
    await stack.reports.settle();
    stack.reports.publish(drifts("b"));
    await settle();
    expect(ledger.requests).toHaveLength(1);
  });

  test("when it is back, one commit tells the newest and all that came and went", async () => {
    const { stack, ledger, clock } = openFakeStack();
    ledger.refusal = down;
    stack.reports.publish(drifts("a"));
    await stack.reports.settle();
    stack.reports.publish(drifts("b"));
    stack.reports.publish(drifts("c"));
    ledger.refusal = undefined;
    await clock.pass(RETRY_MS);
    expect(stored(ledger)).toBe("found: a reverted, b reverted, c reverted");
    expect(ledger.commits).toHaveLength(1);
  });

  test("that it is back is looked at again: the status says so", async () => {
    const { stack, ledger, clock } = openFakeStack();
    ledger.refusal = down;
    stack.reports.publish(drifts("a"));
    await stack.reports.settle();
    await stack.queue.wait();
    ledger.refusal = undefined;
    await clock.pass(RETRY_MS);
    await stack.queue.wait();
    expect(stack.errors.has("ledger")).toBe(false);
  });

  test("a commit that is refused after a wait loses nothing", async () => {
    const { stack, ledger, clock } = openFakeStack();
    const finish = hold(ledger);
    stack.reports.publish(drifts("a"));
    await settle();
    ledger.refusal = down;
    stack.reports.publish(drifts("b"));
    finish();
    await stack.reports.settle();
    ledger.refusal = undefined;
    await clock.pass(RETRY_MS);
    expect(stored(ledger)).toBe("found: a reverted, b reverted");
  });
});
