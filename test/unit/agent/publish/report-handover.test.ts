import { expect, test } from "vitest";
import type { Reconciler } from "../../../../src/agent/reconcile/reconciler.ts";
import { SourceError } from "../../../../src/core/base/errors.ts";
import { type FakeStack, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { expireLease, setLeader } from "../../../support/agent/leadership.ts";
import { drifts, stored } from "../../../support/agent/report-world.ts";

const EVERY_MS = 300_000;
const HALF_MINUTE_MS = 30_000;

/** The Lease goes from one process to the other; what was recorded is in the parent. */
async function handOver(from: Reconciler, to: Reconciler): Promise<void> {
  await from.recorder.flush();
  setLeader(from, false);

  setLeader(to, true);

  await to.restore();
}

/** A process that was killed after it had recorded what it could not tell. */
async function openKilled(): Promise<FakeStack> {
  const killed = openFakeStack();
  killed.ledger.refusal = new SourceError("unreachable", "the remote is down");
  await killed.stack.restore();
  killed.stack.reports.publish(drifts("a"));
  await killed.stack.reports.settle();
  killed.stack.reports.publish(drifts("a"));
  await killed.stack.recorder.flush();
  killed.ledger.refusal = undefined;
  return killed;
}

/** Two replicas of one agent, of which the first holds the stack. */
async function openReplicas(): Promise<{ readonly first: FakeStack; readonly second: FakeStack }> {
  const first = openFakeStack();
  const second = openFakeStack({ like: first });
  setLeader(second.stack, false);
  await first.stack.restore();
  return { first, second };
}

/** The first told of `a` and had `b` to tell when the second one took the stack over, found nothing, and told what there was. */
async function openTakenOver(): ReturnType<typeof openReplicas> {
  const { first, second } = await openReplicas();
  first.stack.reports.publish(drifts("a"));
  await first.stack.reports.settle();
  first.stack.reports.publish(drifts("b"));
  await handOver(first.stack, second.stack);
  second.stack.reports.publish([]);
  await second.stack.reports.settle();
  return { first, second };
}

test("what waits when the stack goes to another process is told by that one alone", async () => {
  const { first } = await openTakenOver();
  const { ledger, clock } = first;
  expect(stored(ledger)).toBe("none: a reverted, b reverted");
  await clock.pass(2 * EVERY_MS);
  await first.stack.reports.flush();
  expect(stored(ledger)).toBe("none: a reverted, b reverted");
  expect(ledger.commits).toHaveLength(2);
});

test("who lost the stack while the repository was down does not tell the past when it is back", async () => {
  const { first, second } = await openReplicas();
  const { ledger, clock } = first;
  ledger.refusal = new SourceError("unreachable", "the remote is down");
  first.stack.reports.publish(drifts("a"));
  await first.stack.reports.settle();
  // The pass for which the refusal rang.
  first.stack.reports.publish(drifts("a"));
  await handOver(first.stack, second.stack);
  ledger.refusal = undefined;
  second.stack.reports.publish([]);
  await second.stack.reports.settle();
  expect(stored(ledger)).toBe("none: a reverted");
  Object.assign(second.stack.status, { revision: "another" });
  await clock.pass(4 * HALF_MINUTE_MS);
  expect(ledger.commits).toHaveLength(1);
});

test("a stack that comes back is told of by what the ledger says by then", async () => {
  const { first, second } = await openReplicas();
  const { ledger, clock } = first;
  first.stack.reports.publish(drifts("a"));
  await first.stack.reports.settle();
  await handOver(first.stack, second.stack);
  second.stack.reports.publish([]);
  await second.stack.reports.settle();
  expect(stored(ledger)).toBe("none: a reverted");
  await handOver(second.stack, first.stack);
  await clock.pass(2 * EVERY_MS);
  first.stack.reports.publish(drifts("a"));
  await first.stack.reports.settle();
  expect(stored(ledger)).toBe("found: a reverted");
});

test("a stack that comes back tells nothing again that the other process told", async () => {
  const { first, second } = await openTakenOver();
  const { ledger, clock } = first;
  await handOver(second.stack, first.stack);
  first.stack.reports.publish([]);
  await clock.pass(2 * EVERY_MS);
  first.stack.reports.publish(drifts("c"));
  await clock.pass(2 * EVERY_MS);
  expect(ledger.commits).toHaveLength(3);
  expect(stored(ledger)).toBe("found: c reverted");
});

test("what the last pass found as the stack was lost is told at once: nobody else knows of it", async () => {
  const { first } = await openReplicas();
  const { ledger } = first;
  first.stack.reports.publish(drifts("a"));
  await first.stack.reports.settle();
  setLeader(first.stack, false);
  first.stack.reports.publish(drifts("b"));
  await first.stack.reports.settle();
  expect(stored(ledger)).toBe("found: b reverted");
});

test("a Lease that is renewed late keeps nothing from being told", async () => {
  const { first } = await openReplicas();
  const { ledger, clock, stack } = first;
  stack.reports.publish(drifts("a"));
  await stack.reports.settle();
  stack.reports.publish(drifts("a", "b"));
  expireLease(stack);
  await clock.pass(EVERY_MS);
  expect(stored(ledger)).toBe("found: a reverted");
  setLeader(stack, true);
  await clock.pass(HALF_MINUTE_MS);
  expect(stored(ledger)).toBe("found: a reverted, b reverted");
});

test("what an earlier run left stays in the parent until the ledger has it, whoever is killed meanwhile", async () => {
  const killed = await openKilled();
  const next = openFakeStack({ like: killed });
  await next.stack.restore();
  next.stack.reports.publish([]);
  // It is killed before the repository answers.
  await next.stack.recorder.flush();
  expect(next.stack.state.current?.content.queue).toContain("ConfigMap/shop/a");
  await next.stack.reports.settle();
  await next.stack.recorder.flush();
  expect(stored(next.ledger)).toBe("none: a reverted");
  expect(next.stack.state.current?.content.queue).toBe("");
});

test("what a first pass took back is for the parent before the ledger was read", async () => {
  const { stack } = openFakeStack();
  await stack.restore();
  stack.reports.publish(drifts("a"));
  expect(stack.reports.files.size).toBe(0);
  expect(stack.reports.storedText).toContain("ConfigMap/shop/a");
  await stack.reports.settle();
  await stack.recorder.flush();
  expect(stack.state.current?.content.queue).toBe("");
});
