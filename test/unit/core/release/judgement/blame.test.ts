import { expect, test } from "vitest";
import { findBlame, type Incident } from "../../../../../src/core/release/judgement/blame.ts";
import type { Bystander } from "../../../../../src/core/release/judgement/bystanders.ts";
import { describePodChange } from "../../../../../src/core/release/judgement/changes.ts";
import { describeFault } from "../../../../../src/core/release/judgement/faults.ts";
import { explainFault } from "../../../../../src/core/report/messages/incidents.ts";

const BEGAN_MS = Date.UTC(2026, 0, 1);
const SUSPECT = {
  commit: "a".repeat(40),
  rollout: 2,
  change: "its pods",
  changedAtMs: BEGAN_MS - 120_000,
  changed: new Set(["api", "changed"]),
};
const INCIDENT: Incident = {
  onsetsMs: [BEGAN_MS],
  isDown: true,
  isStartError: false,
  containers: ["main"],
  exited: ["main"],
  wasReady: true,
  looksCutOff: true,
  isOverdue: false,
  hasFailedSince: () => false,
  releases: [],
  suspect: SUSPECT,
  bystanders: [],
  sourceChanges: [],
  previous: undefined,
  nowMs: BEGAN_MS + 60_000,
};

function beside(relation: Bystander["relation"], seconds: number, fields: Partial<Bystander> = {}) {
  return {
    bystanders: [{ id: "db", relation, onsetsMs: [BEGAN_MS + seconds * 1_000], ...fields }],
  };
}

function edited(seconds: number, isReadAtStart = false) {
  return {
    sourceChanges: [
      { id: "Secret/shop/a", manager: "vault", atMs: BEGAN_MS + seconds * 1_000, isReadAtStart },
    ],
  };
}

function replacing(podsCreatedSeconds: number) {
  return { suspect: { ...SUSPECT, earlierPodsSinceMs: BEGAN_MS + podsCreatedSeconds * 1_000 } };
}

const MAIN_ONLY = { suspect: { ...SUSPECT, containers: ["main"] } };
const RECOVERED = { upAtMs: BEGAN_MS + 30_000 };
const OLD_IS_WELL = { earlierReadySinceMs: 0, hasFailedSince: (atMs: number) => atMs < BEGAN_MS };
const OVERDUE = { isOverdue: true };
const NEVER_READY = {
  ...OVERDUE,
  wasReady: false,
  firstExit: { container: "main", at: "2026-01-01T00:00:20Z" },
};

const RETRIED = { hasFailedSince: () => true };
const UNREAD = { unreadNamespaces: ["ext"] };
/** The second edit has replaced the time of the first. */
const EDITED_AGAIN = {
  ...edited(50, true),
  previous: { id: "api", blame: "unknown", evidence: "", object: "Secret/shop/a" },
} as const;

const BOTH_EXIT = { ...MAIN_ONLY, containers: ["main", "proxy"], exited: ["main", "proxy"] };
const DB_WAS_NAMED = {
  previous: { id: "api", blame: "unknown", evidence: "", object: "db" },
} as const;

test.each<[string, Partial<Incident>, string]>([
  ["nothing else has happened", {}, "commit"],
  ["no commit is a suspect", { suspect: undefined }, "unknown"],
  ["a dependency failed first", beside("dependency", -10), "other"],
  ["a dependency failed later", beside("dependency", 40), "unknown"],
  ["a dependency has long had one bad pod", beside("dependency", -3_600), "commit"],
  ["a dependency has long had no pod", beside("dependency", -3_600, { isOut: true }), "other"],
  ["a dependency has never run", beside("dependency", -10, { failedStart: "first" }), "commit"],
  [
    "that dependency was named while it was starting",
    { ...beside("dependency", -10, { failedStart: "first" }), ...DB_WAS_NAMED },
    "commit",
  ],
  [
    "the same commit has stopped a dependency",
    beside("dependency", -10, { id: "changed", failedStart: "later" }),
    "commit",
  ],
  ["that dependency is still starting", beside("dependency", -10, { id: "changed" }), "other"],
  [
    "a dependency's replaced pod cannot start",
    beside("dependency", -10, { failedStart: "later" }),
    "other",
  ],
  ["it has not tried since a dependency recovered", beside("dependency", -10, RECOVERED), "other"],
  [
    "it has failed again since",
    { ...beside("dependency", -10, RECOVERED), hasFailedSince: () => true },
    "commit",
  ],
  [
    "its image is missing while a dependency fails",
    { ...beside("dependency", -10), isStartError: true },
    "commit",
  ],
  ["a neighbour failed with it", beside("neighbour", 80), "unknown"],
  ["a neighbour failed long before", beside("neighbour", -100), "commit"],
  ["the commit changed that neighbour too", beside("neighbour", 0, { id: "changed" }), "commit"],
  ["its Secret changed just before", edited(-60), "unknown"],
  ["its Secret changed just before the commit", edited(-290), "unknown"],
  [
    "it is up again after a doubt",
    { isDown: false, previous: { id: "api", blame: "unknown", commit: "a", evidence: "" } },
    "unknown",
  ],
  [
    "the earlier pods ran for longer with that change",
    { ...edited(-290), ...replacing(-280) },
    "commit",
  ],
  ["they ran only briefly with it", { ...edited(-290), ...replacing(-200) }, "unknown"],
  ["they started before it", { ...edited(-290), ...replacing(-300) }, "unknown"],
  ["its Secret changed long before", edited(-310), "commit"],
  ["its Secret changed afterwards", edited(10), "commit"],
  ["it failed before the commit", { suspect: { ...SUSPECT, wasFailing: true } }, "unknown"],
  [
    "only an unchanged sidecar fails",
    { ...MAIN_ONLY, containers: ["proxy"], exited: [] },
    "unknown",
  ],
  [
    "an unchanged sidecar crashes too",
    { ...MAIN_ONLY, containers: ["main", "proxy"], exited: ["proxy"] },
    "unknown",
  ],
  [
    "an unchanged sidecar is only unready too",
    { ...MAIN_ONLY, containers: ["main", "proxy"] },
    "commit",
  ],
  [
    "a neighbour failed after a new pod's first exit",
    { ...NEVER_READY, ...beside("neighbour", 30) },
    "commit",
  ],
  [
    "a neighbour failed while that pod started",
    { ...NEVER_READY, ...beside("neighbour", 10) },
    "unknown",
  ],
  [
    "the sidecar exited after it",
    { ...BOTH_EXIT, firstExit: { container: "main", at: "" } },
    "commit",
  ],
  [
    "the sidecar exited before it",
    { ...BOTH_EXIT, firstExit: { container: "proxy", at: "" } },
    "unknown",
  ],
  [
    "it keeps coming back, and a neighbour followed",
    { ...beside("neighbour", 3), ...DB_WAS_NAMED, looksCutOff: false },
    "commit",
  ],
  [
    "it keeps coming back, and a neighbour was first",
    { ...beside("neighbour", -3), looksCutOff: false },
    "unknown",
  ],
  [
    "a neighbour followed, and the deadline has passed",
    { ...beside("neighbour", 3), ...OVERDUE },
    "commit",
  ],
  [
    "a neighbour failed at the same moment, and the deadline has passed",
    { ...beside("neighbour", 1), ...OVERDUE },
    "unknown",
  ],
  [
    "an old pod followed, and the deadline has passed",
    { ...beside("earlier", 30), ...OVERDUE },
    "unknown",
  ],
  [
    "the old pods are well, beside a failing neighbour",
    { ...OLD_IS_WELL, ...beside("neighbour", -10) },
    "commit",
  ],
  [
    "one old pod is well, and another fails",
    { ...OLD_IS_WELL, ...beside("earlier", 0) },
    "unknown",
  ],
  ["the old pods are well with an edited file", { ...OLD_IS_WELL, ...edited(-60) }, "commit"],
  [
    "the old pods have not read an edited variable",
    { ...OLD_IS_WELL, ...edited(-60, true) },
    "unknown",
  ],
  ["that lasts until the deadline", { ...OLD_IS_WELL, ...edited(-60, true), ...OVERDUE }, "commit"],
  ["the variable is edited again", { ...OLD_IS_WELL, ...EDITED_AGAIN, ...RETRIED }, "unknown"],
  ["it has not tried since that edit", { ...OLD_IS_WELL, ...EDITED_AGAIN, ...OVERDUE }, "unknown"],
  [
    "it fails with that edit too, until the deadline",
    { ...OLD_IS_WELL, ...EDITED_AGAIN, ...RETRIED, ...OVERDUE },
    "commit",
  ],
  ["it looks cut off from a Service that cannot be read", UNREAD, "unknown"],
  ["it looks so until the deadline", { ...UNREAD, ...OVERDUE }, "commit"],
  ["it keeps coming back beside such a Service", { ...UNREAD, looksCutOff: false }, "commit"],
  ["it was never ready beside such a Service", { ...UNREAD, wasReady: false }, "commit"],
  ["the old pods outlive a dependency", { ...OLD_IS_WELL, ...beside("dependency", -10) }, "other"],
  [
    "they outlive it until the deadline",
    { ...OLD_IS_WELL, ...beside("dependency", -10), ...OVERDUE },
    "commit",
  ],
  [
    "it has not tried since that one recovered",
    { ...OLD_IS_WELL, ...beside("dependency", -10, RECOVERED), ...OVERDUE },
    "other",
  ],
  [
    "it has not tried since the old pods recovered",
    { ...OLD_IS_WELL, ...edited(-60), earlierReadySinceMs: BEGAN_MS },
    "unknown",
  ],
])("the blame if %s", (_, facts, blame) => {
  expect(findBlame({ ...INCIDENT, ...facts }).blame).toBe(blame);
});

test.each([
  ["api", []],
  ["cache", beside("dependency", -5, { id: "cache" }).bystanders],
])("after a dependency has recovered, a person must look at %s", (name, others) => {
  const bystanders = [...beside("dependency", -10, RECOVERED).bystanders, ...others];
  const answer = findBlame({ ...INCIDENT, ...OVERDUE, bystanders });
  const fault = describeFault({ id: "api", needsPerson: true, ...answer });
  expect(explainFault(fault)).toContain(`must look at ${name}`);
});

test.each([
  ["stock", -60, true],
  ["stock", 60, false],
  ["stock", -1_000, false],
  ["changed", -60, false],
])("a rollout of the dependency %s at %i s is named: %s", (id, seconds, isNamed) => {
  const releases = [{ id, by: "1a2b3c4", atMs: BEGAN_MS + seconds * 1_000 }];
  const { evidence } = findBlame({ ...INCIDENT, releases });
  expect(evidence.includes("1a2b3c4")).toBe(isNamed);
  expect(evidence.includes("no other change")).toBe(!isNamed);
});

const MAIN = { name: "main", image: "api:1" };
const PROXY = { name: "proxy", image: "proxy:1" };

test.each([
  [
    "an image",
    { containers: [{ ...MAIN, image: "api:2" }, PROXY] },
    { containers: ["main"], keepsPlacement: true },
  ],
  [
    "a request",
    { containers: [{ ...MAIN, resources: { requests: { cpu: "9" } } }, PROXY] },
    { containers: ["main"] },
  ],
  [
    "an image and a volume",
    { containers: [{ ...MAIN, image: "api:2" }, PROXY], volumes: [{ name: "a" }] },
    {},
  ],
  [
    "an image beside a quantity that the server rewrites",
    {
      containers: [
        { ...MAIN, image: "api:2" },
        { ...PROXY, resources: { limits: { cpu: 0.5 } } },
      ],
    },
    { containers: ["main"], keepsPlacement: true },
  ],
  ["no container", { containers: [MAIN, PROXY] }, { keepsPlacement: true }],
])("a change of %s is told from the API server's defaults", (_, spec, change) => {
  const containers = [MAIN, PROXY].map((each) => ({
    ...each,
    imagePullPolicy: "Always",
    resources: { limits: { cpu: "500m" } },
  }));
  const [live, expected] = [{ containers, dnsPolicy: "ClusterFirst" }, spec].map((each) => ({
    apiVersion: "apps/v1",
    kind: "Deployment",
    spec: { template: { spec: each } },
  }));
  expect(describePodChange({ live, expected: expected ?? {} })).toEqual(change);
});
