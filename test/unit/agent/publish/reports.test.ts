import { describe, expect, test } from "vitest";
import { Trigger } from "../../../../src/agent/runtime/trigger.ts";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import type { FakeReportBranch } from "../../../support/agent/fake-report-branch.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";
import {
  JSON_FILE,
  revertedDrifts,
  summarizeStoredReport,
} from "../../../support/agent/report-fixture.ts";
import { settle } from "../../../support/time/fake-clock.ts";

const REPORT_INTERVAL_MS = 300_000;
const RETRY_MS = 30_000;
const REMOTE_DOWN = new SourceError("unreachable", "the remote is down");

/** Blocks the next commit until the returned function is called. */
function blockNextCommit(reportBranch: FakeReportBranch): () => void {
  const trigger = new Trigger();
  reportBranch.commitBarrier = trigger.wait();
  return () => {
    trigger.fire();
  };
}

describe("ReportPublisher", () => {
  test("the first drift is committed at once, without blocking the pass", async () => {
    const { stack, reportBranch } = openFakeStack();
    stack.reports.publish(revertedDrifts("a"));
    expect(reportBranch.requests).not.toContain("commit");
    await stack.reports.settle();
    // `found` means that the last pass found drift. The entries of the report follow.
    expect(summarizeStoredReport(reportBranch)).toBe("found: a reverted");
  });

  test("repeated drift commits nothing", async () => {
    const { stack, reportBranch, clock } = openFakeStack();
    stack.reports.publish(revertedDrifts("a"));
    await stack.reports.settle();
    stack.reports.publish(revertedDrifts("a"));
    await clock.advance(2 * REPORT_INTERVAL_MS);
    expect(reportBranch.commits).toHaveLength(1);
  });

  test("drift that is already reported starts no delivery, unless an earlier error has to be cleared", async () => {
    const { stack, reportBranch } = openFakeStack();
    stack.reports.publish(revertedDrifts("a"));
    await stack.reports.settle();
    stack.reports.publish(revertedDrifts("a"));
    expect(stack.reports.isDelivering).toBe(false);
    stack.errors.set("reports", { code: "unreachable", message: "queued" });
    stack.reports.publish(revertedDrifts("a"));
    expect(stack.reports.isDelivering).toBe(true);
    await stack.reports.settle();
    expect(stack.errors.has("reports")).toBe(false);
    expect(reportBranch.commits).toHaveLength(1);
  });

  test("deferred entries are committed on shutdown, so a restart loses none", async () => {
    const { stack, reportBranch } = openFakeStack();
    stack.reports.publish(revertedDrifts("a"));
    await stack.reports.settle();
    stack.reports.publish(revertedDrifts("a", "b"));
    await stack.reports.flush();
    expect(summarizeStoredReport(reportBranch)).toBe("found: a reverted, b reverted");
    await stack.reports.flush();
    expect(reportBranch.commits).toHaveLength(2);
  });

  test("later drift waits for reports.every, and is then committed without another pass", async () => {
    const { stack, reportBranch, clock } = openFakeStack();
    stack.reports.publish(revertedDrifts("a"));
    await stack.reports.settle();
    stack.reports.publish(revertedDrifts("a", "b"));
    await clock.advance(REPORT_INTERVAL_MS - 1);
    expect(summarizeStoredReport(reportBranch)).toBe("found: a reverted");
    await clock.advance(1);
    expect(summarizeStoredReport(reportBranch)).toBe("found: a reverted, b reverted");
  });

  test("drift that appears or disappears during a commit is not lost", async () => {
    const { stack, reportBranch, clock } = openFakeStack();
    const unblock = blockNextCommit(reportBranch);
    stack.reports.publish(revertedDrifts("a"));
    await settle();
    stack.reports.publish(revertedDrifts("a", "b"));
    stack.reports.publish(revertedDrifts("a", "c"));
    unblock();
    await stack.reports.settle();
    expect(summarizeStoredReport(reportBranch)).toBe("found: a reverted");
    await clock.advance(REPORT_INTERVAL_MS);
    expect(summarizeStoredReport(reportBranch)).toBe("found: a reverted, b reverted, c reverted");
    expect(reportBranch.commits).toHaveLength(2);
  });

  test("two commits never run at once", async () => {
    const { stack, reportBranch } = openFakeStack();
    const unblock = blockNextCommit(reportBranch);
    stack.reports.publish(revertedDrifts("a"));
    await settle();
    stack.reports.publish(revertedDrifts("b"));
    await settle();
    expect(reportBranch.requests).toEqual(["read", "commit"]);
    unblock();
    await stack.reports.settle();
  });

  test("closing a stack waits for the running commit", async () => {
    const { stack, reportBranch } = openFakeStack();
    stack.reports.publish(revertedDrifts("a"));
    await stack.close();
    expect(summarizeStoredReport(reportBranch)).toBe("found: a reverted");
  });

  test("after a restart, drift that is already reported is not committed again", async () => {
    const before = openFakeStack();
    before.stack.reports.publish(revertedDrifts("a"));
    await before.stack.reports.settle();
    const { stack, reportBranch } = openFakeStack({ reuseFrom: before });
    stack.reports.publish(revertedDrifts("a"));
    await stack.reports.settle();
    expect(reportBranch.commits).toHaveLength(1);
  });

  test("a corrupted report is rewritten", async () => {
    const { stack, reportBranch } = openFakeStack();
    reportBranch.files.set(JSON_FILE, "{ not json");
    stack.reports.publish(revertedDrifts("a"));
    await stack.reports.settle();
    expect(summarizeStoredReport(reportBranch)).toBe("found: a reverted");
  });
});

describe("ReportPublisher, Git errors", () => {
  test("the report is queued with one warning, and retried after 30 seconds", async () => {
    const { stack, reportBranch, clock, warnings } = openFakeStack();
    reportBranch.error = REMOTE_DOWN;
    stack.reports.publish(revertedDrifts("a"));
    await stack.reports.settle();
    expect(stack.errors.get("reports")?.code).toBe("unreachable");
    await clock.advance(RETRY_MS - 1);
    expect(reportBranch.requests).toHaveLength(1);
    await clock.advance(1);
    expect(reportBranch.requests).toHaveLength(2);
    expect(warnings).toEqual(["the drift report is queued: the remote is down"]);
  });

  test("passes do not trigger an earlier retry", async () => {
    const { stack, reportBranch } = openFakeStack();
    reportBranch.error = REMOTE_DOWN;
    stack.reports.publish(revertedDrifts("a"));
    await stack.reports.settle();
    stack.reports.publish(revertedDrifts("b"));
    await settle();
    expect(reportBranch.requests).toHaveLength(1);
  });

  test("after the outage, one commit reports the current drift and all that occurred meanwhile", async () => {
    const { stack, reportBranch, clock } = openFakeStack();
    reportBranch.error = REMOTE_DOWN;
    stack.reports.publish(revertedDrifts("a"));
    await stack.reports.settle();
    stack.reports.publish(revertedDrifts("b"));
    stack.reports.publish(revertedDrifts("c"));
    reportBranch.error = undefined;
    await clock.advance(RETRY_MS);
    expect(summarizeStoredReport(reportBranch)).toBe("found: a reverted, b reverted, c reverted");
    expect(reportBranch.commits).toHaveLength(1);
  });

  test("recovery clears the error and requests a pass", async () => {
    const { stack, reportBranch, clock } = openFakeStack();
    reportBranch.error = REMOTE_DOWN;
    stack.reports.publish(revertedDrifts("a"));
    await stack.reports.settle();
    await stack.queue.wait();
    reportBranch.error = undefined;
    await clock.advance(RETRY_MS);
    await stack.queue.wait();
    expect(stack.errors.has("reports")).toBe(false);
  });

  test("a commit that fails after a delay loses no entries", async () => {
    const { stack, reportBranch, clock } = openFakeStack();
    const unblock = blockNextCommit(reportBranch);
    stack.reports.publish(revertedDrifts("a"));
    await settle();
    reportBranch.error = REMOTE_DOWN;
    stack.reports.publish(revertedDrifts("b"));
    unblock();
    await stack.reports.settle();
    reportBranch.error = undefined;
    await clock.advance(RETRY_MS);
    expect(summarizeStoredReport(reportBranch)).toBe("found: a reverted, b reverted");
  });
});
