import { describe, expect, test } from "vitest";
import { describeBlocker } from "../../../../src/cli/status/descriptions.ts";
import { ago, blockerStatus, NOW_MS } from "../../../support/documents/status-builder.ts";

const view = { name: (id: string) => id, nowMs: NOW_MS };

describe("describeBlocker explains each reason code", () => {
  test.each([
    ["TargetNotFound", "", "", "it is neither in the cluster nor in Git"],
    ["TargetNotApplied", "", "", "its own change is not applied yet"],
    [
      "TargetNotApplied",
      "",
      "it is in Git and not in the cluster yet",
      "it is in Git and not in the cluster yet",
    ],
    ["TargetTerminating", "", "it is being deleted", "it is being deleted"],
    ["NotObserved", "", "", "its controller has not seen the change yet"],
    ["RollingOut", "9.1.0", "2 of 3 pods updated", "it is rolling out: 2 of 3 pods updated"],
    ["RollingOut", "9.1.0", "it is paused (spec.paused)", "it is paused (spec.paused)"],
    ["NotReady", "ready", "phase Pending", "it is not ready: phase Pending"],
    [
      "VersionUnknown",
      "9.1.0",
      "latest is not a valid version",
      "the version that it runs is not known: latest is not a valid version, 9.1.0 wanted",
    ],
    [
      "VersionUnknown",
      "9.1.0",
      "web-1 reports no version",
      "the version that it runs is not known: web-1 reports no version, 9.1.0 wanted",
    ],
    ["VersionBehind", "9.1.0", "8.19.2", "it runs 8.19.2, 9.1.0 wanted"],
    ["VersionBehind", "9.1.0", "", "it runs another version, 9.1.0 wanted"],
    ["VersionBehind", "9.1.0", "it runs 8.19.2", "it runs 8.19.2, 9.1.0 wanted"],
    ["VersionAhead", "8.19.2", "9.1.0", "it runs 9.1.0, which is above 8.19.2"],
    ["VersionOutOfRange", ">=3 <5", "5.1.0", "it runs 5.1.0, which is outside of >=3 <5"],
    [
      "VersionUnsatisfiable",
      "9.1.0",
      "8.19.2",
      "Git declares 8.19.2 for it, but 9.1.0 is required; change one of the versions in Git",
    ],
    [
      "StatusBehindPods",
      "9.1.0",
      "status reports 8.19.2, but its pods run a newer version",
      "its status is behind its pods: status reports 8.19.2, but its pods run a newer version, 9.1.0 wanted",
    ],
    ["ExternalUnreachable", "9.1.0", "time-out", "the external target is unavailable: time-out"],
    ["Stalled", "ready", "CrashLoopBackOff", "it is making no progress: CrashLoopBackOff"],
    ["Cycle", "", "", "the two are in a dependency cycle"],
    ["Unreadable", "", "forbidden", "it could not be read: forbidden"],
    [
      "NotServed",
      "",
      "the cluster does not serve this kind yet",
      "the cluster does not serve this kind yet",
    ],
    ["Refused", "applied", "quota", "it was rejected: quota"],
    ["SomethingNew", "", "a detail", "its gate is closed: a detail"],
  ] as const)("%s, wants %j, has %j → %s", (...[reason, want, have, expected]) => {
    const blocker = blockerStatus("Deployment/shop/db", { reason, want, have });
    expect(describeBlocker(blocker, view)).toBe(
      `waits for Deployment/shop/db: ${expected} (${reason}, for 3m)`,
    );
  });

  test("OwnedByOther names the owner instead of a dependency", () => {
    const want = "lockstep.dev/take-over: billing in Git";
    const blocker = blockerStatus("ConfigMap/shop/a", {
      reason: "OwnedByOther",
      have: "billing",
      want,
    });
    expect(describeBlocker(blocker, view)).toBe(
      "belongs to billing; managing it here requires lockstep.dev/take-over: billing in Git (OwnedByOther, for 3m)",
    );
  });

  test.each([
    [
      "NotServed",
      "the cluster does not serve this kind; install its CRD, or add it to the repository",
    ],
    ["TargetTerminating", "it waits for finalizers: example.com/hold"],
  ])("%s on the object itself is described as a hold, not as a dependency", (reason, have) => {
    // This origin means that the blocker concerns the held object itself.
    const blocker = blockerStatus("ConfigMap/shop/a", { reason, have, origin: "structure:object" });
    expect(describeBlocker(blocker, view)).toBe(`is held: ${have} (${reason}, for 3m)`);
  });
});

test.each([
  ["just now", ago(0), "(VersionBehind)"],
  ["for an unknown time", "", "(VersionBehind)"],
  ["for hours", ago(7500), "(VersionBehind, for 2h5m)"],
])("a gate that has been closed %s", (_title, since, suffix) => {
  expect(describeBlocker(blockerStatus("A/b", { since }), view)).toBe(
    `waits for A/b: it runs 8.19.2, 9.1.0 wanted ${suffix}`,
  );
});
