import { describe, expect, test } from "vitest";
import { describeCommitStatuses } from "../../../../../src/core/report/history/commit-status.ts";
import { childStateOf, summarizeChildren } from "../../../../../src/core/report/status/children.ts";
import type { StackStatus } from "../../../../../src/core/state/status/status-document.ts";
import {
  blockerStatus,
  driftStatus,
  objectStatus,
  stackStatus,
} from "../../../../support/documents/status-builder.ts";

/** The active commit. */
const REVISION = "c0ffee0000000000000000000000000000000000";
/** A newer commit on the branch. */
const TIP = "beef000000000000000000000000000000000000";
const ready = objectStatus("ConfigMap/shop/a", { phase: "Ready" });
const held = objectStatus("Deployment.apps/shop/web", {
  tier: 1,
  phase: "DelayingChanges",
  blockers: [
    blockerStatus("Deployment.apps/shop/db", {
      reason: "VersionBehind",
      want: "9.1.0",
      have: "8.19.2",
    }),
  ],
});

/** The commit statuses of a stack, each as `commit state description`. */
function commitStatusLines(status: Partial<StackStatus>, maxLength = 500): readonly string[] {
  const stack = stackStatus({ revision: REVISION, tip: REVISION, objects: [ready], ...status });
  return describeCommitStatuses(stack, maxLength).map(
    ({ commit, state, description }) => `${commit.slice(0, 4)} ${state} ${description}`,
  );
}

describe("commit statuses", () => {
  test("the commit status is success if the stack is in sync", () => {
    expect(commitStatusLines({ inSync: true })).toEqual([
      expect.stringMatching(/^c0ff success in sync at c0ffee\w* \(1 object\)$/),
    ]);
  });

  test("a held object makes the status pending, and is named with its tier, target and reason", () => {
    const [line] = commitStatusLines({ inSync: false, objects: [ready, held] });
    expect(line).toMatch(/^c0ff pending c0ffee\w* is held, 1 of 2 objects ready, 1 held; /);
    expect(line).toContain(
      "Deployment/shop/web waits for Deployment/shop/db, which runs 8.19.2 and must reach 9.1.0 first",
    );
  });

  test("credentials in a validation error are masked", () => {
    const problem = {
      where: "a.yaml:1:1",
      what: "https://u:hunter2@h is no id",
      expected: "an id",
    };
    const [, line] = commitStatusLines({ tip: TIP, problems: [problem] });
    expect(line).toBe("beef failure not applied: a.yaml:1:1: https://(credentials)@h is no id");
  });

  test("a stalled object, or one with an API error, makes the status a failure", () => {
    const stalled = { ...ready, phase: "Stalled" as const };
    expect(commitStatusLines({ inSync: false, objects: [stalled] })[0]).toMatch(
      /^c0ff failure stalled at/,
    );
    // `refusals` are the stack's API errors.
    const refusals = [{ id: ready.id, code: "forbidden", message: "no" }];
    expect(commitStatusLines({ inSync: false, refusals })[0]).toMatch(/^c0ff failure .* 1 error$/);
  });

  test.each([
    [true, "pending"],
    [false, "failure"],
  ])("if an unmet health check has isProgressing=%s, the status is %s", (isProgressing, state) => {
    const healthChecks = [{ target: "stack db", message: "it is not ready", isProgressing }];
    expect(commitStatusLines({ inSync: false, healthChecks })).toEqual([
      `c0ff ${state} c0ffee0 waits for the health check of stack db: it is not ready`,
    ]);
  });

  test.each([
    [
      { action: "hold", confirm: REVISION, reason: "prune limit exceeded" },
      "pending waiting to prune: prune limit exceeded; out of sync at c0ffee0 with 1 object still to delete",
    ],
    [
      { action: "hold" },
      "pending waiting to prune; out of sync at c0ffee0 with 1 object still to delete",
    ],
    [{ action: "prune" }, "pending waiting to prune; out of sync at c0ffee0"],
    [{ action: "keep" }, "success out of sync at c0ffee0"],
  ])("an orphan with %j gives the status: %s", (orphan, expected) => {
    const orphans = [{ id: "ConfigMap/shop/old", reason: "", ...orphan }];
    expect(commitStatusLines({ inSync: false, orphans })).toEqual([`c0ff ${expected}`]);
  });

  test("the status is pending while the stack is pruning, even with no known orphans", () => {
    // This happens when a kind that may have orphans cannot be listed.
    expect(commitStatusLines({ inSync: false, rollout: "pruning" })[0]).toMatch(/^c0ff pending /);
  });

  test("a failed child stack makes the status a failure, even while a prune is held", () => {
    const orphans = [{ id: "ConfigMap/shop/old", action: "hold", reason: "" }];
    const child = childStateOf("db", stackStatus({ inSync: false, rollout: "incomplete" }));
    const children = summarizeChildren([{ ...child, isProgressing: false }], []);
    expect(commitStatusLines({ inSync: false, orphans, children })).toEqual([
      "c0ff failure 1 of 1 children not in sync: db",
    ]);
  });

  test("a failed child leaves the status pending while its parent's objects roll out", () => {
    const children = summarizeChildren(
      [{ ...childStateOf("db", undefined), isProgressing: false }],
      [],
    );
    const objects = [{ ...ready, phase: "ApplyingChanges" as const }];
    expect(commitStatusLines({ objects, children })[0]).toMatch(/^c0ff pending /);
  });

  test("drift and an unreachable report branch do not fail the commit", () => {
    const drift = [driftStatus(ready.id, { action: "observed" })];
    expect(commitStatusLines({ inSync: false, drift })[0]).toMatch(
      /^c0ff success out of sync at c0ffee\w* with 1 difference from Git/,
    );
    const refusals = [{ id: "", code: "unreachable", message: "the drift report is queued" }];
    expect(commitStatusLines({ inSync: false, refusals })[0]).toMatch(/^c0ff success /);
  });

  test("an invalid newer commit fails with its first error, and the active commit keeps its status", () => {
    const problems = [
      { where: "web.yaml:3:1", what: "no such field", expected: "" },
      { where: "db.yaml:1:1", what: "no kind", expected: "" },
    ];
    expect(commitStatusLines({ tip: TIP, problems })).toEqual([
      expect.stringContaining("c0ff success"),
      "beef failure not applied: web.yaml:3:1: no such field, and 1 more error",
    ]);
    // Without an active commit, only the invalid one gets a status.
    expect(commitStatusLines({ revision: "", tip: TIP, problems, objects: [] })).toHaveLength(1);
  });

  test("a description is one line within the forge's length limit", () => {
    const problems = [{ where: "web.yaml", what: `a\nb ${"x".repeat(300)}`, expected: "" }];
    const [, line = ""] = commitStatusLines({ tip: TIP, problems }, 140);
    expect(line).toHaveLength("beef failure ".length + 140);
    expect(line).toMatch(/not applied: web.yaml: a b x+…$/);
  });
});
