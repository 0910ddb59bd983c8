import { describe, expect, test } from "vitest";
import { Trigger } from "../../../../src/agent/runtime/trigger.ts";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import { redactStored } from "../../../../src/core/model/masking/redaction.ts";
import type { FakeReportBranch } from "../../../support/agent/fake-report-branch.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";
import { recordFound, reportDrift } from "../../../support/agent/found-drift.ts";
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
    const { reconciler, reportBranch } = openFakeStack();
    reportDrift(reconciler, revertedDrifts("a"));
    expect(reportBranch.requests).not.toContain("commit");
    await reconciler.readers.reports.settle();
    // `found` means that the last pass found drift. The entries of the report follow.
    expect(summarizeStoredReport(reportBranch)).toBe("found: a reverted");
  });

  test("an edit stays open while its object cannot be checked", async () => {
    const { reconciler, reportBranch } = openFakeStack();
    const { reports } = reconciler.readers;
    reportDrift(reconciler, [{ ...revertedDrifts("a")[0], action: "observed" }]);
    await reports.settle();
    recordFound(reconciler, { checkedKeys: new Set() });
    await reports.commitQueued();
    expect(summarizeStoredReport(reportBranch)).toBe("found: a open");
  });

  test("repeated drift commits nothing", async () => {
    const { reconciler, reportBranch, clock } = openFakeStack();
    reportDrift(reconciler, revertedDrifts("a"));
    await reconciler.readers.reports.settle();
    reportDrift(reconciler, revertedDrifts("a"));
    await clock.advance(2 * REPORT_INTERVAL_MS);
    expect(reportBranch.commits).toHaveLength(1);
  });

  test("drift that is already reported starts no delivery, unless an earlier error has to be cleared", async () => {
    const { reconciler, reportBranch } = openFakeStack();
    reportDrift(reconciler, revertedDrifts("a"));
    await reconciler.readers.reports.settle();
    reportDrift(reconciler, revertedDrifts("a"));
    expect(reconciler.readers.reports.isDelivering).toBe(false);
    reconciler.errors.set("reports", { code: "unreachable", message: "queued" });
    reportDrift(reconciler, revertedDrifts("a"));
    expect(reconciler.readers.reports.isDelivering).toBe(true);
    await reconciler.readers.reports.settle();
    expect(reconciler.errors.has("reports")).toBe(false);
    expect(reportBranch.commits).toHaveLength(1);
  });

  test("deferred entries are committed on shutdown, so a restart loses none", async () => {
    const { reconciler, reportBranch } = openFakeStack();
    reportDrift(reconciler, revertedDrifts("a"));
    await reconciler.readers.reports.settle();
    reportDrift(reconciler, revertedDrifts("a", "b"));
    await reconciler.readers.reports.flush();
    expect(summarizeStoredReport(reportBranch)).toBe("found: b reverted");
    await reconciler.readers.reports.flush();
    expect(reportBranch.commits).toHaveLength(2);
  });

  test("later drift waits for reports.every, and is then committed without another pass", async () => {
    const { reconciler, reportBranch, clock } = openFakeStack();
    reportDrift(reconciler, revertedDrifts("a"));
    await reconciler.readers.reports.settle();
    reportDrift(reconciler, revertedDrifts("a", "b"));
    await clock.advance(REPORT_INTERVAL_MS - 1);
    expect(summarizeStoredReport(reportBranch)).toBe("found: a reverted");
    await clock.advance(1);
    expect(summarizeStoredReport(reportBranch)).toBe("found: b reverted");
  });

  test("commitQueued commits at once, and later drift waits for its timer again", async () => {
    const { reconciler, reportBranch, clock } = openFakeStack();
    const { reports } = reconciler.readers;
    reportDrift(reconciler, revertedDrifts("a"));
    await reports.settle();
    reportDrift(reconciler, revertedDrifts("b"));
    await reports.commitQueued();
    expect(summarizeStoredReport(reportBranch)).toBe("found: b reverted");
    reportDrift(reconciler, revertedDrifts("c"));
    await clock.advance(REPORT_INTERVAL_MS - 1);
    expect(reportBranch.commits).toHaveLength(2);
    await clock.advance(1);
    expect(summarizeStoredReport(reportBranch)).toBe("found: c reverted");
    await reports.commitQueued();
    expect(reportBranch.commits).toHaveLength(3);
  });

  test("earlier edits lose their values once reports.values is off", async () => {
    const before = openFakeStack();
    for (const name of ["a", "b"]) {
      const drifts = revertedDrifts(name).map((each) => ({
        ...each,
        live: redactStored("private"),
        diff: ["+   private"],
      }));
      reportDrift(before.reconciler, drifts);
      await before.reconciler.readers.reports.commitQueued();
    }
    const { reconciler, reportBranch } = openFakeStack({
      reuseFrom: before,
      config: ["reports: { values: false }"],
    });
    reportDrift(reconciler, revertedDrifts("c"));
    await reconciler.readers.reports.settle();
    const text = [...reportBranch.files.values()].join();
    expect(text).toContain("ConfigMap/shop/a");
    expect(text).not.toContain("private");
  });

  test("drift that appears or disappears during a commit is not lost", async () => {
    const { reconciler, reportBranch, clock } = openFakeStack();
    const unblock = blockNextCommit(reportBranch);
    reportDrift(reconciler, revertedDrifts("a"));
    await settle();
    reportDrift(reconciler, revertedDrifts("a", "b"));
    reportDrift(reconciler, revertedDrifts("a", "c"));
    unblock();
    await reconciler.readers.reports.settle();
    expect(summarizeStoredReport(reportBranch)).toBe("found: a reverted");
    await clock.advance(REPORT_INTERVAL_MS);
    expect(summarizeStoredReport(reportBranch)).toBe("found: b reverted, c reverted");
    expect(reportBranch.commits).toHaveLength(2);
  });

  test("two commits never run at once", async () => {
    const { reconciler, reportBranch } = openFakeStack();
    const unblock = blockNextCommit(reportBranch);
    reportDrift(reconciler, revertedDrifts("a"));
    await settle();
    reportDrift(reconciler, revertedDrifts("b"));
    await settle();
    expect(reportBranch.requests).toEqual(["read", "commit"]);
    unblock();
    await reconciler.readers.reports.settle();
  });

  test("closing a stack waits for the running commit", async () => {
    const { reconciler, reportBranch } = openFakeStack();
    reportDrift(reconciler, revertedDrifts("a"));
    await reconciler.close();
    expect(summarizeStoredReport(reportBranch)).toBe("found: a reverted");
  });

  test("after a restart, drift that is already reported is not committed again", async () => {
    const before = openFakeStack();
    reportDrift(before.reconciler, revertedDrifts("a"));
    await before.reconciler.readers.reports.settle();
    const { reconciler, reportBranch } = openFakeStack({ reuseFrom: before });
    reportDrift(reconciler, revertedDrifts("a"));
    await reconciler.readers.reports.settle();
    expect(reportBranch.commits).toHaveLength(1);
  });

  test("a corrupted report is rewritten", async () => {
    const { reconciler, reportBranch } = openFakeStack();
    reportBranch.files.set(JSON_FILE, "{ not json");
    reportDrift(reconciler, revertedDrifts("a"));
    await reconciler.readers.reports.settle();
    expect(summarizeStoredReport(reportBranch)).toBe("found: a reverted");
  });
});

describe("ReportPublisher, Git errors", () => {
  test("the report is queued with one warning, and retried after 30 seconds", async () => {
    const { reconciler, reportBranch, clock, warnings } = openFakeStack();
    reportBranch.error = REMOTE_DOWN;
    reportDrift(reconciler, revertedDrifts("a"));
    await reconciler.readers.reports.settle();
    expect(reconciler.errors.get("reports")?.code).toBe("unreachable");
    await clock.advance(RETRY_MS - 1);
    expect(reportBranch.requests).toHaveLength(1);
    await clock.advance(1);
    expect(reportBranch.requests).toHaveLength(2);
    expect(warnings).toEqual(["the drift report is queued: the remote is down"]);
  });

  test("commitQueued does not throw, and keeps the retry", async () => {
    const { reconciler, reportBranch, clock } = openFakeStack();
    reportBranch.error = REMOTE_DOWN;
    reportDrift(reconciler, revertedDrifts("a"));
    await reconciler.readers.reports.commitQueued();
    reportBranch.error = undefined;
    await clock.advance(RETRY_MS);
    expect(summarizeStoredReport(reportBranch)).toBe("found: a reverted");
  });

  test("passes do not trigger an earlier retry", async () => {
    const { reconciler, reportBranch } = openFakeStack();
    reportBranch.error = REMOTE_DOWN;
    reportDrift(reconciler, revertedDrifts("a"));
    await reconciler.readers.reports.settle();
    reportDrift(reconciler, revertedDrifts("b"));
    await settle();
    expect(reportBranch.requests).toHaveLength(1);
  });

  test("after the outage, one commit reports the current drift and all that occurred meanwhile", async () => {
    const { reconciler, reportBranch, clock } = openFakeStack();
    reportBranch.error = REMOTE_DOWN;
    reportDrift(reconciler, revertedDrifts("a"));
    await reconciler.readers.reports.settle();
    reportDrift(reconciler, revertedDrifts("b"));
    reportDrift(reconciler, revertedDrifts("c"));
    reportBranch.error = undefined;
    await clock.advance(RETRY_MS);
    expect(summarizeStoredReport(reportBranch)).toBe("found: a reverted, b reverted, c reverted");
    expect(reportBranch.commits).toHaveLength(1);
  });

  test("recovery clears the error and requests a pass", async () => {
    const { reconciler, reportBranch, clock } = openFakeStack();
    reportBranch.error = REMOTE_DOWN;
    reportDrift(reconciler, revertedDrifts("a"));
    await reconciler.readers.reports.settle();
    // `wait` resolves once a pass is requested. The error requests one, and the recovery another.
    await reconciler.queue.wait();
    reportBranch.error = undefined;
    await clock.advance(RETRY_MS);
    await reconciler.queue.wait();
    expect(reconciler.errors.has("reports")).toBe(false);
  });

  test("drift that is found during a commit that then fails is not lost", async () => {
    const { reconciler, reportBranch, clock } = openFakeStack();
    const unblock = blockNextCommit(reportBranch);
    reportDrift(reconciler, revertedDrifts("a"));
    await settle();
    reportBranch.error = REMOTE_DOWN;
    reportDrift(reconciler, revertedDrifts("b"));
    unblock();
    await reconciler.readers.reports.settle();
    reportBranch.error = undefined;
    await clock.advance(RETRY_MS);
    expect(summarizeStoredReport(reportBranch)).toBe("found: a reverted, b reverted");
  });
});
