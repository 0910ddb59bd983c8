import { expect, test } from "vitest";
import {
  EMPTY_QUEUE,
  enqueueDrift,
  type ReportQueue,
  removeCommitted,
} from "../../../../src/core/report/queue.ts";
import { driftAt } from "../../../support/documents/report-history.ts";

/**
 * The queue after a series of passes, each of which found the given drifts. `a=1` is a drift of the
 * ConfigMap `a` with the live value 1. It has ended once a pass does not find it.
 */
function queueAfter(queue: ReportQueue, ...passes: readonly (readonly string[])[]): ReportQueue {
  return passes.reduce(
    (before, driftSpecs) =>
      enqueueDrift(
        before,
        driftSpecs.map((text) => driftAt(text, 0)),
      ),
    queue,
  );
}

/** Formats the ConfigMap names in the queue as `present: a; ended: b, c`. */
function formatQueue({ present, ended }: ReportQueue): string {
  const [presentNames, endedNames] = [present ?? [], ended].map((drifts) =>
    drifts.map(({ id }) => id.split("/")[2]).join(", "),
  );
  return `present: ${presentNames}; ended: ${endedNames}`;
}

test("ended drift is queued once, newest last", () => {
  expect(formatQueue(queueAfter(EMPTY_QUEUE, ["a=1"], ["b=1"], ["a=1"], ["c=1"], []))).toBe(
    "present: ; ended: b, a, c",
  );
});

test("drift that ends during a push stays in the queue", () => {
  const committed = queueAfter(EMPTY_QUEUE, ["a=1"], ["b=1"]);
  const queueAfterPush = queueAfter(committed, ["c=1"], ["a=1"], []);
  expect([
    formatQueue(queueAfterPush),
    formatQueue(removeCommitted(queueAfterPush, committed)),
  ]).toEqual(["present: ; ended: b, c, a", "present: ; ended: b, c, a"]);
});

test("published drift leaves the queue, even if a pass ran during the push", () => {
  const committed = queueAfter(EMPTY_QUEUE, ["a=1"], []);
  const queueAfterPush = queueAfter(committed, ["b=1"], []);
  expect([
    formatQueue(queueAfterPush),
    formatQueue(removeCommitted(queueAfterPush, committed)),
  ]).toEqual(["present: ; ended: a, b", "present: ; ended: b"]);
});
