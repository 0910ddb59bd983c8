import { expect, test } from "vitest";
import { findBlame, type Incident } from "../../../../../src/core/release/judgement/blame.ts";
import type { Bystander } from "../../../../../src/core/release/judgement/bystanders.ts";
import { describePodChange } from "../../../../../src/core/release/judgement/changes.ts";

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
  hasFailedSince: () => false,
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

function edited(seconds: number) {
  return {
    sourceChanges: [{ id: "Secret/shop/a", manager: "vault", atMs: BEGAN_MS + seconds * 1_000 }],
  };
}

function replacing(podsCreatedSeconds: number) {
  return { suspect: { ...SUSPECT, earlierPodsSinceMs: BEGAN_MS + podsCreatedSeconds * 1_000 } };
}

const MAIN_ONLY = { suspect: { ...SUSPECT, containers: ["main"] } };
const RECOVERED = { upAtMs: BEGAN_MS + 30_000 };

test.each<[string, Partial<Incident>, string]>([
  ["nothing else has happened", {}, "commit"],
  ["no commit is a suspect", { suspect: undefined }, "unknown"],
  ["a dependency failed first", beside("dependency", -10), "other"],
  ["a dependency failed later", beside("dependency", 40), "unknown"],
  ["a dependency has long had one bad pod", beside("dependency", -3_600), "commit"],
  ["a dependency has long had no pod", beside("dependency", -3_600, { isOut: true }), "other"],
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
  ["its Secret changed just before", edited(-60), "other"],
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
  ["it failed before the commit", { suspect: { ...SUSPECT, wasFailing: true } }, "other"],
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
])("the blame if %s", (_, facts, blame) => {
  expect(findBlame({ ...INCIDENT, ...facts }).blame).toBe(blame);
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
