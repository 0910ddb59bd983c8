import { describe, expect, test } from "vitest";
import { progressLines } from "../../../../src/cli/progress/lines.ts";
import type {
  DriftStatus,
  ObjectStatus,
  StackStatus,
} from "../../../../src/core/state/status/status-document.ts";
import {
  ago,
  blockerStatus,
  driftStatus,
  NOW_MS,
  objectStatus,
  stackStatus,
} from "../../../support/documents/status-builder.ts";

const DB = "StatefulSet.apps/shop/db";
const API = "Deployment.apps/shop/api";
const NEXT_COMMIT = "5d6e7f8a9b0c1d2e3f4a5d6e7f8a9b0c1d2e3f4a";

/** The progress lines between two statuses, in a run that started 60 seconds ago. */
function lines(previous: StackStatus | undefined, next: StackStatus): readonly string[] {
  return progressLines(previous, next, { nowMs: NOW_MS, startedAtMs: NOW_MS - 60_000 }).map(
    ({ text }) => text,
  );
}

const oldVersion = { declared: "2.0.0", running: ["1.0.0"] };
const newVersion = { declared: "2.0.0", running: ["2.0.0"] };

function db(overrides: Partial<ObjectStatus> = {}): ObjectStatus {
  return objectStatus(DB, { version: oldVersion, ...overrides });
}

function api(overrides: Partial<ObjectStatus> = {}): ObjectStatus {
  return objectStatus(API, { tier: 1, version: oldVersion, ...overrides });
}

/** The drift of a deleted `db`, seen this many seconds ago. */
function deletedDb(seconds: number): DriftStatus {
  return driftStatus(DB, {
    class: "missing",
    path: "",
    desired: null,
    live: null,
    manager: "",
    at: "",
    seenAt: ago(seconds),
  });
}

const versionBlocker = blockerStatus(DB, { want: "2.0.0", have: "1.0.0", since: ago(0) });
const heldApi = api({ phase: "DelayingChanges", blockers: [versionBlocker] });

test("an upgrade is printed step by step", () => {
  const steps: readonly StackStatus[] = [
    stackStatus({ objects: [objectStatus(DB), objectStatus(API, { tier: 1 })] }),
    stackStatus({
      revision: NEXT_COMMIT,
      objects: [db({ phase: "ApplyingChanges", appliedRevision: NEXT_COMMIT }), heldApi],
    }),
    stackStatus({
      revision: NEXT_COMMIT,
      objects: [
        db({ phase: "ApplyingChanges", appliedRevision: NEXT_COMMIT }),
        { ...heldApi, blockers: [{ ...versionBlocker, have: "1.5.0" }] },
      ],
    }),
    stackStatus({
      revision: NEXT_COMMIT,
      objects: [
        db({ appliedRevision: NEXT_COMMIT, version: newVersion }),
        api({ phase: "ApplyingChanges", appliedRevision: NEXT_COMMIT }),
      ],
    }),
    stackStatus({
      revision: NEXT_COMMIT,
      objects: [
        db({ appliedRevision: NEXT_COMMIT, version: newVersion }),
        api({ appliedRevision: NEXT_COMMIT, version: newVersion }),
      ],
    }),
  ];
  const printed = steps.map((step, index) => lines(steps[index - 1], step));
  expect(printed).toEqual([
    ["shop: syncing commit 1a2b3c4", "shop: in sync at 1a2b3c4 (2 objects)"],
    [
      "shop: syncing commit 5d6e7f8 (previously 1a2b3c4)",
      "shop: StatefulSet/shop/db is applied",
      "shop: Deployment/shop/api waits for StatefulSet/shop/db, which runs 1.0.0 and must reach 2.0.0 first",
    ],
    [],
    ["shop: StatefulSet/shop/db is ready (2.0.0)", "shop: Deployment/shop/api is applied"],
    ["shop: Deployment/shop/api is ready (2.0.0)", "shop: in sync at 5d6e7f8 (2 objects)"],
  ]);
});

describe("at the start", () => {
  test("the stored revision is not announced while a newer commit is rendered", () => {
    const stored = stackStatus({ inSync: false, tip: NEXT_COMMIT, reconciling: true });
    expect(lines(undefined, stored)).toEqual([]);
  });

  test("only objects that are not ready are printed", () => {
    const stalled = api({
      phase: "Stalled",
      cause: { pod: "api-1", reason: "CrashLoopBackOff", message: "back-off 5m" },
    });
    const rolling = objectStatus("Deployment.apps/shop/web", { phase: "ApplyingChanges" });
    expect(
      lines(undefined, stackStatus({ objects: [objectStatus(DB), rolling, stalled] })),
    ).toEqual([
      "shop: syncing commit 1a2b3c4",
      "shop: Deployment/shop/web is rolling out",
      "shop: Deployment/shop/api is stalled, pod api-1 crashes (CrashLoopBackOff): back-off 5m",
    ]);
  });

  test("drift that ended before this run is omitted, and other drift is printed", () => {
    const objects = [objectStatus(DB), objectStatus(API, { action: "revert" })];
    const drift = [
      driftStatus("ConfigMap/shop/a", { action: "failed", seenAt: ago(3600) }),
      driftStatus(API, { seenAt: ago(30) }),
      driftStatus(API, { path: "/spec/paused", seenAt: ago(90) }),
      driftStatus(DB, { seenAt: ago(90) }),
      driftStatus(DB, { path: "/spec/paused" }),
    ];
    expect(lines(undefined, stackStatus({ inSync: false, objects, drift }))).toEqual([
      "shop: syncing commit 1a2b3c4",
      "shop: drift: ConfigMap/shop/a: kubectl-edit changed spec.replicas from 3 to 5, 2m ago. The revert failed",
      "shop: drift: Deployment/shop/api: kubectl-edit changed spec.replicas from 3 to 5, 2m ago. Reverted",
    ]);
  });

  test("objects that this pass applied are printed as applied", () => {
    const applied = api({ action: "apply", phase: "ApplyingChanges" });
    expect(lines(undefined, stackStatus({ objects: [objectStatus(DB), applied] }))).toEqual([
      "shop: syncing commit 1a2b3c4",
      "shop: Deployment/shop/api is applied",
    ]);
  });

  test("a stack that is off is reported as off, without a commit", () => {
    const objects = [objectStatus(DB, { phase: "Skipped", action: "skip", mode: "off" })];
    expect(lines(undefined, stackStatus({ inSync: true, objects }))).toEqual([
      "shop: off (mode: off in the configuration), not checked or synced",
    ]);
  });

  test("an empty status prints nothing", () => {
    expect(lines(undefined, stackStatus({ revision: "", inSync: false }))).toEqual([]);
  });
});

describe("the lines printed when the status changes", () => {
  const inSyncStack = stackStatus({ objects: [objectStatus(DB)] });
  const withOpenDrift = stackStatus({
    objects: [objectStatus(DB)],
    inSync: false,
    drift: [driftStatus(DB, { action: "open" })],
  });
  const problem = { where: "a.yaml:1:1", what: "is broken", expected: "" };
  // `refusals` are the errors of requests that failed.
  const apiError = { id: DB, code: "quota", message: "exceeded" };
  test.each([
    {
      title: "an unchanged status prints nothing",
      from: inSyncStack,
      to: inSyncStack,
      expected: [],
    },
    {
      title: "drift found",
      from: inSyncStack,
      to: withOpenDrift,
      expected: [
        "drift: StatefulSet/shop/db: kubectl-edit changed spec.replicas from 3 to 5, 2m ago. Not reverted yet",
      ],
    },
    {
      title: "drift reverted",
      from: withOpenDrift,
      to: { ...inSyncStack, drift: [driftStatus(DB)] },
      expected: [
        "drift: StatefulSet/shop/db: kubectl-edit changed spec.replicas from 3 to 5, 2m ago. Reverted",
        "in sync at 1a2b3c4 (1 object)",
      ],
    },
    {
      title: "the same object deleted a second time",
      from: stackStatus({ objects: [objectStatus(DB)], drift: [deletedDb(60)] }),
      to: stackStatus({ objects: [objectStatus(DB)], drift: [deletedDb(5)] }),
      expected: [
        "drift: StatefulSet/shop/db: an unknown field manager deleted it, seen 5s ago. Reverted",
      ],
    },
    {
      title: "a new API error is printed, and an earlier validation error is not repeated",
      from: stackStatus({ inSync: false, problems: [problem] }),
      to: stackStatus({ inSync: false, problems: [problem], refusals: [apiError] }),
      expected: [
        "error: StatefulSet.apps/shop/db: exceeded (quota). Raise the quota or reduce usage. Lockstep will retry",
      ],
    },
    {
      title: "an object that was deleted to be recreated prints nothing",
      from: stackStatus({ objects: [db()] }),
      to: stackStatus({ objects: [db({ phase: "DelayingChanges", appliedRevision: "" })] }),
      expected: [],
    },
    {
      title: "an invalid newest commit",
      from: inSyncStack,
      to: { ...inSyncStack, inSync: false, tip: NEXT_COMMIT, problems: [problem] },
      expected: ["invalid: a.yaml:1:1: is broken"],
    },
    {
      title: "a blocker whose reason changed",
      from: stackStatus({ objects: [heldApi] }),
      to: stackStatus({
        objects: [{ ...heldApi, blockers: [{ ...versionBlocker, reason: "NotReady", have: "" }] }],
      }),
      expected: ["Deployment/shop/api waits for StatefulSet/shop/db, which is not ready"],
    },
    {
      title: "a new object, taken over, ready at once",
      from: inSyncStack,
      to: stackStatus({
        objects: [objectStatus(DB), objectStatus("ConfigMap/shop/a", { takesOver: ["helm"] })],
      }),
      expected: ["ConfigMap/shop/a is applied, taken over from helm", "ConfigMap/shop/a is ready"],
    },
    ...(["apply", "recreate"] as const).map((action) => ({
      title: `a planned ${action} that has not happened yet is not printed`,
      from: stackStatus({ objects: [objectStatus(DB)] }),
      to: stackStatus({
        revision: NEXT_COMMIT,
        objects: [objectStatus(DB, { action, phase: "ApplyingChanges" })],
      }),
      expected: ["syncing commit 5d6e7f8 (previously 1a2b3c4)"],
    })),
    {
      title: "a planned step that the next pass performs",
      from: stackStatus({
        revision: NEXT_COMMIT,
        objects: [objectStatus(DB, { action: "apply", phase: "ApplyingChanges" })],
      }),
      to: stackStatus({
        revision: NEXT_COMMIT,
        objects: [
          objectStatus(DB, {
            action: "apply",
            phase: "ApplyingChanges",
            appliedRevision: NEXT_COMMIT,
          }),
        ],
      }),
      expected: ["StatefulSet/shop/db is applied"],
    },
    {
      title: "a Job that completed",
      from: stackStatus({ objects: [objectStatus("Job.batch/a/b", { phase: "ApplyingChanges" })] }),
      to: stackStatus({
        inSync: false,
        objects: [objectStatus("Job.batch/a/b", { phase: "Done" })],
      }),
      expected: ["Job/a/b is done"],
    },
  ])("$title", ({ from, to, expected }) => {
    expect(lines(from, to)).toEqual(expected.map((line) => `shop: ${line}`));
  });
});

describe("a large stack", () => {
  const ready = Array.from({ length: 30 }, (_, index) => objectStatus(`ConfigMap/shop/c${index}`));
  function linesAfterChanging(count: number, change: Partial<ObjectStatus>): readonly string[] {
    const objects = ready.map((each, index) => (index < count ? { ...each, ...change } : each));
    return lines(stackStatus({ objects: ready }), stackStatus({ objects, inSync: false }));
  }

  test("more than three objects with the same change share a line", () => {
    expect(linesAfterChanging(3, { phase: "ApplyingChanges" })).toHaveLength(3);
    expect(linesAfterChanging(4, { phase: "ApplyingChanges" })).toEqual([
      "shop: ConfigMap/shop/c0 and 3 more are rolling out",
    ]);
    expect(
      linesAfterChanging(30, { phase: "DelayingChanges", blockers: [versionBlocker] }),
    ).toEqual(["shop: ConfigMap/shop/c0 and 29 more are held (VersionBehind)"]);
  });

  test("each stall keeps its own line and cause", () => {
    const cause = { pod: "p", reason: "CrashLoopBackOff", message: "" };
    expect(linesAfterChanging(5, { phase: "Stalled", cause })).toHaveLength(5);
  });
});

test("a new version of the chart and its writes are printed, although the commit is unchanged", () => {
  const [previous, next] = ["a", "b"].map((digit, index) =>
    stackStatus({
      chart: {
        repository: "https://git.example/c",
        name: "gb",
        version: `main@${digit.repeat(40)}`,
      },
      objects: [db(index === 0 ? {} : { phase: "ApplyingChanges", action: "apply" })],
    }),
  );
  const steps = [{ id: DB, why: "change", kind: "written" }] as const;
  expect(
    progressLines(previous, next, { nowMs: NOW_MS, startedAtMs: 0 }, steps).map(({ text }) => text),
  ).toEqual([
    "shop: syncing chart gb main@bbbbbbb (previously main@aaaaaaa)",
    "shop: StatefulSet/shop/db is applied",
  ]);
});

test("a stall shows its cause, even if Lockstep also stops managing a field", () => {
  const cause = { pod: "", reason: "FailedCreate", message: "exceeded quota" };
  const objects = [objectStatus(API, { phase: "Stalled", cause, releases: ["spec.replicas"] })];
  expect(lines(undefined, stackStatus({ objects }))).toContain(
    "shop: Deployment/shop/api is stalled, FailedCreate: exceeded quota",
  );
});
