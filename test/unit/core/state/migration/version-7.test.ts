import { expect, test } from "vitest";
import { describeValidationError } from "../../../../../src/core/model/base/problem.ts";
import { explainBlocker } from "../../../../../src/core/report/messages/blockers.ts";
import { explainOrphan } from "../../../../../src/core/report/messages/outcomes.ts";
import type {
  BlockerStatus,
  StackStatus,
} from "../../../../../src/core/state/status/status-document.ts";
import { assess } from "../../../../../src/core/state/verdict/assessment.ts";
import { readEarlierStatus } from "../../../../support/documents/earlier-state.ts";
import {
  blockerStatus,
  objectStatus,
  stackStatus,
} from "../../../../support/documents/status-builder.ts";

// In the titles, "old" means in the wording that the Lockstep builds e4b1e2e and 3eaf4ae stored. A
// blocker's `have` is the target's actual state, and `want` is the required one.

function storeAndRead(fields: Partial<StackStatus>): StackStatus {
  const status = readEarlierStatus(6, stackStatus(fields));
  if (status === undefined) throw new Error("the stored status is invalid");
  return status;
}

function storeAndReadHeld(fields: Partial<BlockerStatus>): StackStatus {
  const blockers = [blockerStatus("Secret/other/db", fields)];
  return storeAndRead({
    objects: [objectStatus("ConfigMap/shop/a", { phase: "DelayingChanges", blockers })],
  });
}

test.each([
  ["Secret/other/db: denied by the configuration: its namespace is not allowed", true],
  ['User "a" cannot get resource "secrets" in API group "" in the namespace "other"', true],
  ["it could not be read", false],
])(
  "a stack held by an old Unreadable blocker with %j can make no more progress by itself: %s",
  (have, expected) => {
    expect(assess(storeAndReadHeld({ reason: "Unreadable", have })).isQuiescent).toBe(expected);
  },
);

test.each([
  [
    "status reports no version",
    "9.1.0",
    "it has not reported a version yet. Version 9.1.0 is required",
  ],
  [
    "status reports no version (recreated since it was applied)",
    "a version",
    "it has not reported a version yet (recreated since it was applied)",
  ],
  [
    "web-1 reports no version",
    "a version",
    "its running version is not known: web-1 reports no version",
  ],
])("an old VersionUnknown blocker with %j is described as before", (have, want, expected) => {
  const { objects } = storeAndReadHeld({ reason: "VersionUnknown", have, want });
  expect(objects.flatMap(({ blockers }) => blockers.map(explainBlocker))).toEqual([expected]);
});

test.each([
  [
    "it is being deleted and waits for finalizers: a",
    "it is being deleted and waits for finalizers: a",
  ],
  ["removed from Git", "being deleted"],
])("an old pruned orphan with the reason %j is described as %j", (reason, expected) => {
  const { orphans } = storeAndRead({
    orphans: [{ id: "ConfigMap/shop/a", action: "prune", reason }],
  });
  expect(orphans.map((orphan) => explainOrphan(orphan))).toEqual([`no longer in Git, ${expected}`]);
});

test.each([
  ['did you mean "kind"?', 'unknown key; did you mean "kind"?'],
  ["a string", "unknown key; expected a string"],
])("an old validation error that expects %j is described as before", (expected, message) => {
  const { problems } = storeAndRead({ problems: [{ where: "", what: "unknown key", expected }] });
  expect(problems.map(describeValidationError)).toEqual([message]);
});
