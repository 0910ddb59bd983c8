import { describe, expect, test } from "vitest";
import { findIncidentEvents } from "../../../../../src/agent/publish/incident-events.ts";
import { describeCommitStatuses } from "../../../../../src/core/report/history/commit-status.ts";
import { listIncidentNotes, noteText } from "../../../../../src/core/report/messages/incidents.ts";
import { describeStack } from "../../../../../src/core/report/messages/overview.ts";
import { describeState } from "../../../../../src/core/report/messages/stack-state.ts";
import {
  childStateOf,
  summarizeChildren,
  withChildren,
} from "../../../../../src/core/report/status/children.ts";
import type { StackStatus } from "../../../../../src/core/state/status/status-document.ts";
import { assess } from "../../../../../src/core/state/verdict/assessment.ts";
import {
  BAD,
  FIX,
  GOOD,
  HOTFIX,
  ROLLBACK,
  WINDOW,
} from "../../../../support/documents/incidents.ts";
import { nextStepText } from "../../../../support/documents/next-step.ts";
import {
  blockerStatus,
  driftStatus,
  NOW_MS,
  objectStatus,
  stackStatus,
} from "../../../../support/documents/status-builder.ts";

const WEB = HOTFIX.id;
const ready = objectStatus(WEB);
const rolling = objectStatus(WEB, { phase: "ApplyingChanges" });
const stalled = objectStatus(WEB, { phase: "Stalled" });
const unrelatedDrift = driftStatus("ConfigMap/shop/a", { action: "open" });

function shop(overrides: Partial<StackStatus>): StackStatus {
  return stackStatus({ objects: [ready], inSync: false, rollout: "complete", ...overrides });
}

function parentOf(
  parentOverrides: Partial<StackStatus>,
  ...children: readonly StackStatus[]
): StackStatus {
  const states = children.map((each, index) => childStateOf(`child-${index}`, each));
  return withChildren(shop({ inSync: true, ...parentOverrides }), summarizeChildren(states, []));
}

const rolledBack = shop({ rollback: ROLLBACK, tip: BAD });
const waitingForWindow = shop({ window: WINDOW, tip: FIX });
const blockers = [blockerStatus("Stack/db", { reason: "WaitingForWindow" })];
const heldByDependencyWindow = shop({
  objects: [objectStatus(WEB, { phase: "DelayingChanges", blockers })],
  rollout: "incomplete",
});
const WINDOW_WAIT_TEXT = "f1f1f1f waits for the deployment window at 2026-03-02 08:00 UTC";

// Columns: the stack's status, its group in the overview, and the text of its state. The active
// commit is 1a2b3c4 (`GOOD`), badbadb (`BAD`) failed, and f1f1f1f (`FIX`) follows it.
test.each<readonly [StackStatus, string, string]>([
  [rolledBack, "on-hold", "rolled back to 1a2b3c4 from badbadb"],
  [
    { ...rolledBack, objects: [rolling] },
    "progressing",
    "rolling back to 1a2b3c4 from badbadb, 0 of 1 object ready",
  ],
  [
    { ...rolledBack, objects: [stalled] },
    "failing",
    "stalled at 1a2b3c4 because Deployment/shop/web is making no progress. Rolling back to 1a2b3c4 from badbadb",
  ],
  [
    { ...rolledBack, refusals: [{ id: "", code: "unreachable", message: "", service: "forge" }] },
    "failing",
    "rolled back to 1a2b3c4 from badbadb. The Git host's API cannot be reached",
  ],
  [
    { ...rolledBack, drift: [unrelatedDrift] },
    "failing",
    "rolled back to 1a2b3c4 from badbadb with 1 difference from Git",
  ],
  [
    shop({ rollback: { ...ROLLBACK, from: GOOD } }),
    "on-hold",
    "rolled back to earlier inputs of 1a2b3c4",
  ],
  [
    { ...waitingForWindow, rollback: ROLLBACK },
    "on-hold",
    `rolled back to 1a2b3c4 from badbadb. ${WINDOW_WAIT_TEXT}`,
  ],
  [
    heldByDependencyWindow,
    "on-hold",
    "1a2b3c4 waits for the window of a dependency, 0 of 1 object ready, 1 held",
  ],
  [
    shop({ window: { ...WINDOW, inheritedFrom: "apps" } }),
    "on-hold",
    `held at 1a2b3c4. ${WINDOW_WAIT_TEXT.replace("f1f1f1f", "A change from stack apps")}`,
  ],
  [waitingForWindow, "on-hold", `held at 1a2b3c4. ${WINDOW_WAIT_TEXT}`],
  [
    { ...waitingForWindow, objects: [rolling] },
    "progressing",
    `1a2b3c4 is rolling out, 0 of 1 object ready. ${WINDOW_WAIT_TEXT}`,
  ],
  [
    { ...waitingForWindow, revision: "", objects: [] },
    "on-hold",
    `nothing is deployed yet. ${WINDOW_WAIT_TEXT}`,
  ],
  [
    shop({ window: { ...WINDOW, opensAt: "" } }),
    "on-hold",
    "held at 1a2b3c4. A change of inputs waits for a deployment window, but none opens within a year",
  ],
  [
    shop({ hotfixes: [HOTFIX], drift: [driftStatus(WEB, { action: "hotfix" })] }),
    "on-hold",
    "out of sync at 1a2b3c4. 1 hot-fix live",
  ],
  [
    shop({ hotfixes: [HOTFIX], drift: [unrelatedDrift] }),
    "failing",
    "out of sync at 1a2b3c4 with 1 difference from Git. 1 hot-fix live",
  ],
  [
    parentOf({}, waitingForWindow, rolledBack, shop({ inSync: true })),
    "waiting",
    "out of sync at 1a2b3c4, 1 of 3 children in sync, 1 rolled back, 1 waiting for a window",
  ],
  [
    parentOf(rolledBack, rolledBack, { ...rolledBack, objects: [rolling] }),
    "waiting",
    "rolling back to 1a2b3c4 from badbadb, 1 of 2 children done",
  ],
  [parentOf(rolledBack, rolledBack), "on-hold", "rolled back to 1a2b3c4 from badbadb"],
])("row %# has the expected overview group and state text", (status, group, state) => {
  expect(describeStack({ status })).toMatchObject({ group, state });
  expect(describeState(status).tone).toBe(group === "failing" ? "bad" : "wait");
});

test("a rollback is not finished while the status still describes the commit that it leaves", () => {
  const requested = { ...rolledBack, revision: ROLLBACK.from };
  expect(describeState(requested).text).toMatch(/^rolling back to/);
});

test("a parent is deferred only while no child fails, and lists failing children first", () => {
  expect(assess(parentOf({}, parentOf({}, waitingForWindow))).hold).toBe("window");
  const parent = parentOf({}, waitingForWindow, shop({ objects: [stalled] }));
  expect(assess(parent).hold).toBeUndefined();
  expect(parent.children?.notInSync.map(({ name }) => name)).toEqual(["child-1", "child-0"]);
});

test("a held parent's note says that its trailer deploys the changes of all children", () => {
  const parent = parentOf({ window: WINDOW }, shop({ window: WINDOW }));
  expect(listIncidentNotes(parent).map(noteText).join()).toContain(
    "for all held changes, or with a child's name for only that child",
  );
});

test("the notes of a rollback, a window and a hot-fix say why, until when, and what to do", () => {
  const status = shop({
    rollback: { ...ROLLBACK, inheritedFrom: "apps" },
    window: WINDOW,
    hotfixes: [HOTFIX, { ...HOTFIX, state: "merged", reason: "", note: "one edit is left out" }],
    revertPullRequest: { number: 8, url: "https://git.example/pulls/8" },
  });
  expect(listIncidentNotes(status, NOW_MS).map(noteText)).toEqual([
    "follows stack apps above it (INC-42). It ends when a held change of the stack is deployed. To deploy the undone change again, run lockstep resume apps",
    "opens at 2026-03-02 08:00 UTC, in 20h. Drift is still reverted. To deploy now, push a commit with the trailer Lockstep-Override-Window: shop",
    "edits of Deployment/shop/web stay live until 2026-03-01 14:00 UTC, in 2h (INC-43). To keep them, merge pull request 7: https://git.example/pulls/7",
    "edits of Deployment/shop/web stay live until its merged commit is applied; one edit is left out. See pull request 7: https://git.example/pulls/7",
    "to restore the last good files in Git, merge pull request 8: https://git.example/pulls/8",
  ]);
});

test("a stall names the next step, unless the stack is already rolling back", () => {
  expect(nextStepText(shop({ objects: [stalled] }))).toBe(
    "push a fix, or roll back with lockstep rollback shop",
  );
  expect(nextStepText({ ...rolledBack, objects: [stalled] })).not.toContain("roll back");
});

describe("commit statuses", () => {
  test.each<readonly [string, StackStatus, readonly string[]]>([
    [
      "a commit that waits for a window is pending",
      waitingForWindow,
      ["1a2b success rolled out 1a2b3c4", `f1f1 pending ${WINDOW_WAIT_TEXT}`],
    ],
    [
      "a rolled-back commit fails, and so does a later commit that does not end the rollback",
      { ...rolledBack, tip: FIX },
      [
        "1a2b success rolled out 1a2b3c4",
        "f1f1 failure not applied: the stack is rolled back to 1a2b3c4: INC-42",
        "badb failure rolled back to 1a2b3c4: INC-42",
      ],
    ],
    [
      "a child's window keeps the commit pending",
      parentOf({}, waitingForWindow),
      ["1a2b pending 1 of 1 children not in sync, 1 waiting for a window: child-0"],
    ],
    [
      "a child's rollback fails the commit",
      parentOf({}, rolledBack),
      ["1a2b failure 1 of 1 children not in sync, 1 rolled back: child-0"],
    ],
    [
      "a commit that waits for the window of a dependency is pending",
      heldByDependencyWindow,
      [expect.stringMatching(/^1a2b pending .* whose change waits for a deployment window$/)],
    ],
    [
      "a parent's commit is pending if a child waits for the window of a dependency",
      parentOf({}, waitingForWindow, heldByDependencyWindow),
      [expect.stringMatching(/^1a2b pending .*, 2 waiting for a window/)],
    ],
  ])("%s", (_, status, expected) => {
    const lines = describeCommitStatuses(status, 500).map(
      ({ commit, state, description }) => `${commit.slice(0, 4)} ${state} ${description}`,
    );
    expect(lines).toEqual(expected);
  });
});

test("an object gets one Event when it is rolled back, and when its hot-fix starts and ends", () => {
  const before = shop({ objects: [{ ...stalled, appliedRevision: BAD }] });
  const statuses = [
    before,
    { ...before, rollback: ROLLBACK },
    { ...rolledBack, objects: [rolling] },
    rolledBack,
    shop({ hotfixes: [HOTFIX] }),
    shop({ hotfixes: [{ ...HOTFIX, state: "merged" }] }),
    shop({}),
  ];
  const reasons = statuses.map((status, index) =>
    findIncidentEvents(statuses[index - 1] ?? status, status)
      .map(({ reason }) => reason)
      .join(","),
  );
  expect(reasons).toEqual(["", "", "RolledBack", "", "HotfixStarted", "", "HotfixEnded"]);
  const [rollbackEvent] = findIncidentEvents(before, { ...rolledBack, objects: [rolling] });
  expect(rollbackEvent?.note).toMatch(/^rolling back/);
});
