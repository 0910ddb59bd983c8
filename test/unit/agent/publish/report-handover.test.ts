import { expect, test } from "vitest";
import type { Reconciler } from "../../../../src/agent/reconcile/reconciler.ts";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import { type FakeStack, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { expireLease, setLeader } from "../../../support/agent/leadership.ts";
import { revertedDrifts, summarizeStoredReport } from "../../../support/agent/report-fixture.ts";

const REPORT_INTERVAL_MS = 300_000;
const HALF_MINUTE_MS = 30_000;

/** Moves the Lease from one process to the other, after the first has stored its state. */
async function handOver(from: Reconciler, to: Reconciler): Promise<void> {
  await from.recorder.flush();
  setLeader(from, false);

  setLeader(to, true);

  await to.restore();
}

/** A process that crashed after it had stored a report that it could not push. */
async function openCrashedWithQueuedReport(): Promise<FakeStack> {
  const crashed = openFakeStack();
  crashed.reportBranch.error = new SourceError("unreachable", "the remote is down");
  await crashed.reconciler.restore();
  crashed.reconciler.readers.reports.publish(revertedDrifts("a"));
  await crashed.reconciler.readers.reports.settle();
  crashed.reconciler.readers.reports.publish(revertedDrifts("a"));
  await crashed.reconciler.recorder.flush();
  crashed.reportBranch.error = undefined;
  return crashed;
}

/** Two replicas of one agent, of which the first is the leader. */
async function openReplicas(): Promise<{ readonly first: FakeStack; readonly second: FakeStack }> {
  const first = openFakeStack();
  const second = openFakeStack({ reuseFrom: first });
  setLeader(second.reconciler, false);
  await first.reconciler.restore();
  return { first, second };
}

/**
 * The first replica reported `a` and had `b` queued. The second then took over, found no drift, and
 * pushed the queue.
 */
async function openAfterHandOver(): ReturnType<typeof openReplicas> {
  const { first, second } = await openReplicas();
  first.reconciler.readers.reports.publish(revertedDrifts("a"));
  await first.reconciler.readers.reports.settle();
  first.reconciler.readers.reports.publish(revertedDrifts("b"));
  await handOver(first.reconciler, second.reconciler);
  second.reconciler.readers.reports.publish([]);
  await second.reconciler.readers.reports.settle();
  return { first, second };
}

test("after a hand-over, only the new leader pushes the queued entries", async () => {
  const { first } = await openAfterHandOver();
  const { reportBranch, clock } = first;
  // The summary starts with whether the last pass found drift (`found` or `none`).
  expect(summarizeStoredReport(reportBranch)).toBe("none: a reverted, b reverted");
  await clock.advance(2 * REPORT_INTERVAL_MS);
  await first.reconciler.readers.reports.flush();
  expect(summarizeStoredReport(reportBranch)).toBe("none: a reverted, b reverted");
  expect(reportBranch.commits).toHaveLength(2);
});

test("a replica that lost the Lease during a Git outage does not push its old queue afterwards", async () => {
  const { first, second } = await openReplicas();
  const { reportBranch, clock } = first;
  reportBranch.error = new SourceError("unreachable", "the remote is down");
  first.reconciler.readers.reports.publish(revertedDrifts("a"));
  await first.reconciler.readers.reports.settle();
  // Simulates the pass that the error triggers.
  first.reconciler.readers.reports.publish(revertedDrifts("a"));
  await handOver(first.reconciler, second.reconciler);
  reportBranch.error = undefined;
  second.reconciler.readers.reports.publish([]);
  await second.reconciler.readers.reports.settle();
  expect(summarizeStoredReport(reportBranch)).toBe("none: a reverted");
  Object.assign(second.reconciler.status, { revision: "another" });
  await clock.advance(4 * HALF_MINUTE_MS);
  expect(reportBranch.commits).toHaveLength(1);
});

test("a replica that leads again continues from the current report branch", async () => {
  const { first, second } = await openReplicas();
  const { reportBranch, clock } = first;
  first.reconciler.readers.reports.publish(revertedDrifts("a"));
  await first.reconciler.readers.reports.settle();
  await handOver(first.reconciler, second.reconciler);
  second.reconciler.readers.reports.publish([]);
  await second.reconciler.readers.reports.settle();
  expect(summarizeStoredReport(reportBranch)).toBe("none: a reverted");
  await handOver(second.reconciler, first.reconciler);
  await clock.advance(2 * REPORT_INTERVAL_MS);
  first.reconciler.readers.reports.publish(revertedDrifts("a"));
  await first.reconciler.readers.reports.settle();
  expect(summarizeStoredReport(reportBranch)).toBe("found: a reverted");
});

test("a replica that leads again does not repeat what the other one reported", async () => {
  const { first, second } = await openAfterHandOver();
  const { reportBranch, clock } = first;
  await handOver(second.reconciler, first.reconciler);
  first.reconciler.readers.reports.publish([]);
  await clock.advance(2 * REPORT_INTERVAL_MS);
  first.reconciler.readers.reports.publish(revertedDrifts("c"));
  await clock.advance(2 * REPORT_INTERVAL_MS);
  expect(reportBranch.commits).toHaveLength(3);
  expect(summarizeStoredReport(reportBranch)).toBe("found: c reverted");
});

test("drift found by the pass that lost the Lease is pushed at once, because the new leader never saw it", async () => {
  const { first } = await openReplicas();
  const { reportBranch } = first;
  first.reconciler.readers.reports.publish(revertedDrifts("a"));
  await first.reconciler.readers.reports.settle();
  setLeader(first.reconciler, false);
  first.reconciler.readers.reports.publish(revertedDrifts("b"));
  await first.reconciler.readers.reports.settle();
  expect(summarizeStoredReport(reportBranch)).toBe("found: b reverted");
});

test("a late Lease renewal delays the report, but does not lose it", async () => {
  const { first } = await openReplicas();
  const { reportBranch, clock, reconciler } = first;
  reconciler.readers.reports.publish(revertedDrifts("a"));
  await reconciler.readers.reports.settle();
  reconciler.readers.reports.publish(revertedDrifts("a", "b"));
  expireLease(reconciler);
  await clock.advance(REPORT_INTERVAL_MS);
  expect(summarizeStoredReport(reportBranch)).toBe("found: a reverted");
  setLeader(reconciler, true);
  await clock.advance(HALF_MINUTE_MS);
  expect(summarizeStoredReport(reportBranch)).toBe("found: a reverted, b reverted");
});

test("a restored queue stays in the state ConfigMap until it is pushed, even across another crash", async () => {
  const crashed = await openCrashedWithQueuedReport();
  const next = openFakeStack({ reuseFrom: crashed });
  await next.reconciler.restore();
  next.reconciler.readers.reports.publish([]);
  // The process crashes before the repository responds.
  await next.reconciler.recorder.flush();
  expect(next.reconciler.state.current?.content.queue).toContain("ConfigMap/shop/a");
  await next.reconciler.readers.reports.settle();
  await next.reconciler.recorder.flush();
  expect(summarizeStoredReport(next.reportBranch)).toBe("none: a reverted");
  expect(next.reconciler.state.current?.content.queue).toBe("");
});

test("the first pass's reverts are stored even before the report branch has been read", async () => {
  const { reconciler } = openFakeStack();
  await reconciler.restore();
  reconciler.readers.reports.publish(revertedDrifts("a"));
  expect(reconciler.readers.reports.files.size).toBe(0);
  expect(reconciler.readers.reports.queueToStore).toContain("ConfigMap/shop/a");
  await reconciler.readers.reports.settle();
  await reconciler.recorder.flush();
  expect(reconciler.state.current?.content.queue).toBe("");
});
