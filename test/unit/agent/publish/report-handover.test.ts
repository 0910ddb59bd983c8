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
async function openKilled(): Promise<FakeStack> {
  const killed = openFakeStack();
  killed.reportBranch.error = new SourceError("unreachable", "the remote is down");
  await killed.stack.restore();
  killed.stack.reports.publish(revertedDrifts("a"));
  await killed.stack.reports.settle();
  killed.stack.reports.publish(revertedDrifts("a"));
  await killed.stack.recorder.flush();
  killed.reportBranch.error = undefined;
  return killed;
}

/** Two replicas of one agent, of which the first is the leader. */
async function openReplicas(): Promise<{ readonly first: FakeStack; readonly second: FakeStack }> {
  const first = openFakeStack();
  const second = openFakeStack({ reuseFrom: first });
  setLeader(second.stack, false);
  await first.stack.restore();
  return { first, second };
}

/**
 * The first replica reported `a` and had `b` queued. The second then took over, found no drift, and
 * pushed the queue.
 */
async function openTakenOver(): ReturnType<typeof openReplicas> {
  const { first, second } = await openReplicas();
  first.stack.reports.publish(revertedDrifts("a"));
  await first.stack.reports.settle();
  first.stack.reports.publish(revertedDrifts("b"));
  await handOver(first.stack, second.stack);
  second.stack.reports.publish([]);
  await second.stack.reports.settle();
  return { first, second };
}

test("after a hand-over, only the new leader pushes the queued entries", async () => {
  const { first } = await openTakenOver();
  const { reportBranch, clock } = first;
  // The summary starts with whether the last pass found drift (`found` or `none`).
  expect(summarizeStoredReport(reportBranch)).toBe("none: a reverted, b reverted");
  await clock.advance(2 * REPORT_INTERVAL_MS);
  await first.stack.reports.flush();
  expect(summarizeStoredReport(reportBranch)).toBe("none: a reverted, b reverted");
  expect(reportBranch.commits).toHaveLength(2);
});

test("a replica that lost the Lease during a Git outage does not push its old queue afterwards", async () => {
  const { first, second } = await openReplicas();
  const { reportBranch, clock } = first;
  reportBranch.error = new SourceError("unreachable", "the remote is down");
  first.stack.reports.publish(revertedDrifts("a"));
  await first.stack.reports.settle();
  // Simulates the pass that the error triggers.
  first.stack.reports.publish(revertedDrifts("a"));
  await handOver(first.stack, second.stack);
  reportBranch.error = undefined;
  second.stack.reports.publish([]);
  await second.stack.reports.settle();
  expect(summarizeStoredReport(reportBranch)).toBe("none: a reverted");
  Object.assign(second.stack.status, { revision: "another" });
  await clock.advance(4 * HALF_MINUTE_MS);
  expect(reportBranch.commits).toHaveLength(1);
});

test("a replica that leads again continues from the current report branch", async () => {
  const { first, second } = await openReplicas();
  const { reportBranch, clock } = first;
  first.stack.reports.publish(revertedDrifts("a"));
  await first.stack.reports.settle();
  await handOver(first.stack, second.stack);
  second.stack.reports.publish([]);
  await second.stack.reports.settle();
  expect(summarizeStoredReport(reportBranch)).toBe("none: a reverted");
  await handOver(second.stack, first.stack);
  await clock.advance(2 * REPORT_INTERVAL_MS);
  first.stack.reports.publish(revertedDrifts("a"));
  await first.stack.reports.settle();
  expect(summarizeStoredReport(reportBranch)).toBe("found: a reverted");
});

test("a replica that leads again does not repeat what the other one reported", async () => {
  const { first, second } = await openTakenOver();
  const { reportBranch, clock } = first;
  await handOver(second.stack, first.stack);
  first.stack.reports.publish([]);
  await clock.advance(2 * REPORT_INTERVAL_MS);
  first.stack.reports.publish(revertedDrifts("c"));
  await clock.advance(2 * REPORT_INTERVAL_MS);
  expect(reportBranch.commits).toHaveLength(3);
  expect(summarizeStoredReport(reportBranch)).toBe("found: c reverted");
});

test("drift found by the pass that lost the Lease is pushed at once, because the new leader never saw it", async () => {
  const { first } = await openReplicas();
  const { reportBranch } = first;
  first.stack.reports.publish(revertedDrifts("a"));
  await first.stack.reports.settle();
  setLeader(first.stack, false);
  first.stack.reports.publish(revertedDrifts("b"));
  await first.stack.reports.settle();
  expect(summarizeStoredReport(reportBranch)).toBe("found: b reverted");
});

test("a late Lease renewal delays the report, but does not lose it", async () => {
  const { first } = await openReplicas();
  const { reportBranch, clock, stack } = first;
  stack.reports.publish(revertedDrifts("a"));
  await stack.reports.settle();
  stack.reports.publish(revertedDrifts("a", "b"));
  expireLease(stack);
  await clock.advance(REPORT_INTERVAL_MS);
  expect(summarizeStoredReport(reportBranch)).toBe("found: a reverted");
  setLeader(stack, true);
  await clock.advance(HALF_MINUTE_MS);
  expect(summarizeStoredReport(reportBranch)).toBe("found: a reverted, b reverted");
});

test("a restored queue stays in the state ConfigMap until it is pushed, even across another crash", async () => {
  const killed = await openKilled();
  const next = openFakeStack({ reuseFrom: killed });
  await next.stack.restore();
  next.stack.reports.publish([]);
  // The process crashes before the repository responds.
  await next.stack.recorder.flush();
  expect(next.stack.state.current?.content.queue).toContain("ConfigMap/shop/a");
  await next.stack.reports.settle();
  await next.stack.recorder.flush();
  expect(summarizeStoredReport(next.reportBranch)).toBe("none: a reverted");
  expect(next.stack.state.current?.content.queue).toBe("");
});

test("the first pass's reverts are stored even before the report branch has been read", async () => {
  const { stack } = openFakeStack();
  await stack.restore();
  stack.reports.publish(revertedDrifts("a"));
  expect(stack.reports.files.size).toBe(0);
  expect(stack.reports.storedText).toContain("ConfigMap/shop/a");
  await stack.reports.settle();
  await stack.recorder.flush();
  expect(stack.state.current?.content.queue).toBe("");
});
