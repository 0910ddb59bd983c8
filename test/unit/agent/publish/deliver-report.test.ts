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

/** Blocks the next commit until the returned function is called. */
function hold(ledger: FakeLedger): () => void {
  const bell = new Trigger();
  ledger.gate = bell.wait();
  return () => {
    bell.fire();
  };
}

describe("ReportPublisher", () => {
  test("the first drift is committed at once, without blocking the pass", async () => {
    const { stack, ledger } = openFakeStack();
    stack.reports.publish(drifts("a"));
    expect(ledger.requests).not.toContain("commit");
    await stack.reports.settle();
    expect(stored(ledger)).toBe("found: a reverted");
  });

  test("repeated drift commits nothing", async () => {
    const { stack, ledger, clock } = openFakeStack();
    stack.reports.publish(drifts("a"));
    await stack.reports.settle();
    stack.reports.publish(drifts("a"));
    await clock.pass(2 * EVERY_MS);
    expect(ledger.commits).toHaveLength(1);
  });

  test("drift that is already reported starts no delivery, unless an earlier error has to be cleared", async () => {
    const { stack, ledger } = openFakeStack();
    stack.reports.publish(drifts("a"));
    await stack.reports.settle();
    stack.reports.publish(drifts("a"));
    expect(stack.reports.isDelivering).toBe(false);
    stack.errors.set("reports", { code: "unreachable", message: "queued" });
    stack.reports.publish(drifts("a"));
    expect(stack.reports.isDelivering).toBe(true);
    await stack.reports.settle();
    expect(stack.errors.has("reports")).toBe(false);
    expect(ledger.commits).toHaveLength(1);
  });

  test("deferred entries are committed on shutdown, so a restart loses none", async () => {
    const { stack, ledger } = openFakeStack();
    stack.reports.publish(drifts("a"));
    await stack.reports.settle();
    stack.reports.publish(drifts("a", "b"));
    await stack.reports.flush();
    expect(stored(ledger)).toBe("found: a reverted, b reverted");
    await stack.reports.flush();
    expect(ledger.commits).toHaveLength(2);
  });

  test("later drift waits for reports.every, and is then committed without another pass", async () => {
    const { stack, ledger, clock } = openFakeStack();
    stack.reports.publish(drifts("a"));
    await stack.reports.settle();
    stack.reports.publish(drifts("a", "b"));
    await clock.pass(EVERY_MS - 1);
    expect(stored(ledger)).toBe("found: a reverted");
    await clock.pass(1);
    expect(stored(ledger)).toBe("found: a reverted, b reverted");
  });

  test("drift that appears or disappears during a commit is not lost", async () => {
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

  test("two commits never run at once", async () => {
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

  test("closing a stack waits for the running commit", async () => {
    const { stack, ledger } = openFakeStack();
    stack.reports.publish(drifts("a"));
    await stack.close();
    expect(stored(ledger)).toBe("found: a reverted");
  });

  test("after a restart, drift that is already reported is not committed again", async () => {
    const before = openFakeStack();
    before.stack.reports.publish(drifts("a"));
    await before.stack.reports.settle();
    const { stack, ledger } = openFakeStack({ like: before });
    stack.reports.publish(drifts("a"));
    await stack.reports.settle();
    expect(ledger.commits).toHaveLength(1);
  });

  test("a corrupted report is rewritten", async () => {
    const { stack, ledger } = openFakeStack();
    ledger.files.set(JSON_FILE, "{ not json");
    stack.reports.publish(drifts("a"));
    await stack.reports.settle();
    expect(stored(ledger)).toBe("found: a reverted");
  });
});

describe("ReportPublisher, Git errors", () => {
  test("the report is queued with one warning, and retried after 30 seconds", async () => {
    const { stack, ledger, clock, warnings } = openFakeStack();
    ledger.refusal = down;
    stack.reports.publish(drifts("a"));
    await stack.reports.settle();
    expect(stack.errors.get("reports")?.code).toBe("unreachable");
    await clock.pass(RETRY_MS - 1);
    expect(ledger.requests).toHaveLength(1);
    await clock.pass(1);
    expect(ledger.requests).toHaveLength(2);
    expect(warnings).toEqual(["the drift report is queued: the remote is down"]);
  });

  test("passes do not trigger an earlier retry", async () => {
    const { stack, ledger } = openFakeStack();
    ledger.refusal = down;
    stack.reports.publish(drifts("a"));
    await stack.reports.settle();
    stack.reports.publish(drifts("b"));
    await settle();
    expect(ledger.requests).toHaveLength(1);
  });

  test("after the outage, one commit reports the current drift and all that occurred meanwhile", async () => {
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

  test("recovery clears the error and requests a pass", async () => {
    const { stack, ledger, clock } = openFakeStack();
    ledger.refusal = down;
    stack.reports.publish(drifts("a"));
    await stack.reports.settle();
    await stack.queue.wait();
    ledger.refusal = undefined;
    await clock.pass(RETRY_MS);
    await stack.queue.wait();
    expect(stack.errors.has("reports")).toBe(false);
  });

  test("a commit that fails after a delay loses no entries", async () => {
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
