import { expect, test } from "vitest";
import { readEditLog } from "../../../../src/agent/edits/log-text.ts";
import { listUnreported } from "../../../../src/core/edits/log/views.ts";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import { type FakeStack, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { reportDrift } from "../../../support/agent/found-drift.ts";
import { expireLease, loseLease, renewLease } from "../../../support/agent/leadership.ts";
import {
  JSON_FILE,
  revertedDrifts,
  summarizeStoredReport,
} from "../../../support/agent/report-fixture.ts";

const REPORT_INTERVAL_MS = 300_000;
const HALF_MINUTE_MS = 30_000;

async function openLeader(reuseFrom?: FakeStack): Promise<FakeStack> {
  const fake = openFakeStack({ ...(reuseFrom && { reuseFrom }) });
  await fake.reconciler.restore();
  return fake;
}

/** Moves the Lease to a new stack, after the former one has stored its state. */
async function handOver(former: FakeStack): Promise<FakeStack> {
  await former.reconciler.recorder.flush();
  loseLease(former.reconciler);
  await former.reconciler.close();
  return openLeader(former);
}

/** A process that crashed after it had stored a report that it could not push. */
async function openCrashedWithQueuedReport(): Promise<FakeStack> {
  const crashed = openFakeStack();
  crashed.reportBranch.error = new SourceError("unreachable", "the remote is down");
  await crashed.reconciler.restore();
  reportDrift(crashed.reconciler, revertedDrifts("a"));
  await crashed.reconciler.readers.reports.settle();
  reportDrift(crashed.reconciler, revertedDrifts("a"));
  await crashed.reconciler.recorder.flush();
  crashed.reportBranch.error = undefined;
  return crashed;
}

/**
 * The first replica reported `a` and had `b` queued. The second then took over, found no drift, and
 * pushed the queue.
 */
async function openAfterHandOver(): Promise<Record<"first" | "second", FakeStack>> {
  const first = await openLeader();
  reportDrift(first.reconciler, revertedDrifts("a"));
  await first.reconciler.readers.reports.settle();
  reportDrift(first.reconciler, revertedDrifts("b"));
  const second = await handOver(first);
  reportDrift(second.reconciler, []);
  await second.reconciler.readers.reports.settle();
  return { first, second };
}

test("after a hand-over, only the new leader pushes the queued entries", async () => {
  const { first } = await openAfterHandOver();
  const { reportBranch, clock } = first;
  // The summary starts with whether the last pass found drift (`found` or `none`).
  expect(summarizeStoredReport(reportBranch)).toBe("none: b reverted");
  await clock.advance(2 * REPORT_INTERVAL_MS);
  await first.reconciler.readers.reports.flush();
  expect(summarizeStoredReport(reportBranch)).toBe("none: b reverted");
  expect(reportBranch.commits).toHaveLength(2);
});

test("a replica that lost the Lease during a Git outage does not push its old queue afterwards", async () => {
  const first = await openLeader();
  const { reportBranch, clock } = first;
  reportBranch.error = new SourceError("unreachable", "the remote is down");
  reportDrift(first.reconciler, revertedDrifts("a"));
  await first.reconciler.readers.reports.settle();
  // Simulates the pass that the error triggers.
  reportDrift(first.reconciler, revertedDrifts("a"));
  const second = await handOver(first);
  reportBranch.error = undefined;
  reportDrift(second.reconciler, []);
  await second.reconciler.readers.reports.settle();
  expect(summarizeStoredReport(reportBranch)).toBe("none: a reverted");
  Object.assign(second.reconciler.status, { revision: "another" });
  await clock.advance(4 * HALF_MINUTE_MS);
  expect(reportBranch.commits).toHaveLength(1);
});

test("a third leader continues from the current report branch", async () => {
  const first = await openLeader();
  const { reportBranch, clock } = first;
  reportDrift(first.reconciler, revertedDrifts("a"));
  await first.reconciler.readers.reports.settle();
  const second = await handOver(first);
  reportDrift(second.reconciler, revertedDrifts("b"));
  await second.reconciler.readers.reports.settle();
  const third = await handOver(second);
  await clock.advance(2 * REPORT_INTERVAL_MS);
  reportDrift(third.reconciler, revertedDrifts("c"));
  await third.reconciler.readers.reports.settle();
  expect(JSON.parse(reportBranch.files.get(JSON_FILE) ?? "")).toMatchObject({
    entries: [{ live: "c" }],
    earlier: [{ live: "b" }, { live: "a" }],
  });
});

test("a third leader does not repeat what the second one reported", async () => {
  const { first, second } = await openAfterHandOver();
  const { reportBranch, clock } = first;
  const third = await handOver(second);
  reportDrift(third.reconciler, []);
  await clock.advance(2 * REPORT_INTERVAL_MS);
  reportDrift(third.reconciler, revertedDrifts("c"));
  await clock.advance(2 * REPORT_INTERVAL_MS);
  expect(reportBranch.commits).toHaveLength(3);
  expect(summarizeStoredReport(reportBranch)).toBe("found: c reverted");
});

test("a stack that has lost the Lease pushes no report", async () => {
  const { clock, reconciler, reportBranch } = await openLeader();
  loseLease(reconciler);
  reportDrift(reconciler, revertedDrifts("a"));
  await clock.advance(2 * REPORT_INTERVAL_MS);
  await reconciler.close();
  expect(reportBranch.commits).toEqual([]);
});

test("a late Lease renewal delays the report, but does not lose it", async () => {
  const first = await openLeader();
  const { reportBranch, clock, reconciler } = first;
  reportDrift(reconciler, revertedDrifts("a"));
  await reconciler.readers.reports.settle();
  reportDrift(reconciler, revertedDrifts("a", "b"));
  expireLease(reconciler);
  await clock.advance(REPORT_INTERVAL_MS);
  expect(summarizeStoredReport(reportBranch)).toBe("found: a reverted");
  renewLease(reconciler);
  await clock.advance(HALF_MINUTE_MS);
  expect(summarizeStoredReport(reportBranch)).toBe("found: b reverted");
});

test("a restored queue stays in the state ConfigMap until it is pushed, even across another crash", async () => {
  const crashed = await openCrashedWithQueuedReport();
  const next = openFakeStack({ reuseFrom: crashed });
  await next.reconciler.restore();
  reportDrift(next.reconciler, []);
  // The process crashes before the repository responds.
  await next.reconciler.recorder.flush();
  expect(listUnreportedIds(next)).toEqual(["ConfigMap/shop/a"]);
  await next.reconciler.readers.reports.settle();
  await next.reconciler.recorder.flush();
  expect(summarizeStoredReport(next.reportBranch)).toBe("none: a reverted");
  expect(listUnreportedIds(next)).toEqual([]);
});

function listUnreportedIds({ reconciler }: FakeStack): readonly string[] {
  const log = readEditLog(reconciler.state.current?.content.edits ?? "");
  return listUnreported(log, 100).entries.map(({ id }) => id);
}
