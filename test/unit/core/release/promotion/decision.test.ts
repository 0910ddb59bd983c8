import { expect, test } from "vitest";
import { TreeChanges } from "../../../../../src/core/manifests/files/footprint.ts";
import {
  decidePromotion,
  estimateWriteTime,
  judgeProposal,
} from "../../../../../src/core/release/promotion/decision.ts";

// Times are in seconds. It is now 100, and a commit must be healthy for 60.
function at(seconds: number): string {
  return new Date(seconds * 1_000).toISOString();
}

const WHY = { code: "StackSuspended", stack: "apps" };
const ENTRY = { commit: "c2", fetchedAt: at(40), healthy: { from: at(40), to: at(100) } };
const FILE = {
  stack: "apps",
  writtenAt: at(100),
  nextWriteSeconds: 10,
  stacks: [{ name: "apps", commit: "c2" }],
  commits: [ENTRY],
};

function factsOf({ file = {}, candidate = {}, report = {}, facts = {} }) {
  const periods = { running: { fromMs: 40_000, toMs: 100_000 } };
  const content = { kind: "valid", file: { ...FILE, ...file } };
  return {
    commit: "c2",
    afterMs: 60_000,
    nowMs: 100_000,
    candidates: [{ commit: "c2", fetchedAtMs: 40_000, periods, ...candidate }],
    reports: [{ cluster: "north", branch: "reports", content, ...report }],
    ...facts,
  };
}

function decide(changes: Parameters<typeof factsOf>[0]) {
  return decidePromotion(factsOf(changes));
}

test.each(["hold", "failure"])("a %s holds a commit that has qualified", (key) => {
  expect(decide({ facts: { [key]: WHY } })).toMatchObject({ state: "held", why: WHY });
});

test.each([
  [false, 61, "held"],
  [false, 60, "due"],
  [true, 61, "due"],
])(
  "if promote.after is set (%s) and another cluster can fail for %i s, the commit is %s",
  (isAfterSet, withinSeconds, state) => {
    expect(decide({ facts: { isAfterSet }, file: { withinSeconds } })?.state).toBe(state);
  },
);

const FAILING = { name: "apps", unhealthy: true, verdict: "failing" };

test.each([
  ["still qualifies", {}, "success"],
  ["may be about to be reverted", { facts: { isDeciding: true } }, undefined],
  ["is held", { facts: { hold: WHY } }, "pending"],
  ["is no longer known", { facts: { candidates: [] } }, "pending"],
  ["has a stale report", { report: { writtenAtMs: 0 } }, "pending"],
  ["has failed late", { candidate: { periods: undefined, failedIn: "web" } }, "failure"],
  ["fails elsewhere", { file: { stacks: [FAILING] } }, "failure"],
  [
    "was reverted elsewhere",
    { file: { commits: [{ ...ENTRY, skipped: "reverted" }] } },
    "withdrawn",
  ],
  ...["apps/a", "README.md"].map((path) => [
    `was passed over elsewhere, for a commit that differs in ${path} and was rolled back`,
    {
      file: {
        stacks: [{ name: "apps", paths: ["apps"] }],
        commits: [{ ...ENTRY, commit: "c3", skipped: "rolled-back" }],
      },
      report: { neighbors: new Map([["c2", new Map([["c3", changing(path)]])]]) },
    },
    path === "README.md" ? "withdrawn" : "pending",
  ]),
])("a proposed commit that %s", (_, changes, expected) => {
  expect(judgeProposal("c2", factsOf(changes))?.state).toBe(expected);
});

test.each([
  ["has just qualified", {}, "due"],
  ["was fetched too recently", { fetchedAtMs: 40_001 }, "waiting"],
  ["was replaced too soon", { periods: { ended: { fromMs: 1, toMs: 60_000 } } }, undefined],
])("a commit that %s", (_, candidate, expected) => {
  expect(decide({ candidate })?.state).toBe(expected);
});

test.each([
  [{ commit: "c1" }, "ClusterBehind"],
  [{ skipped: "rolled-back" }, "ClusterSkipped"],
  [{ healthy: undefined }, "ClusterUnhealthy"],
  [{ healthy: { from: at(41), to: at(100) } }, "ClusterUnproven"],
  [{ healthy: { from: at(41), to: at(999) } }, "ClusterUnproven"],
  [{ fetchedAt: at(41) }, "ClusterUnproven"],
])("a faulty entry of another cluster (%#) holds the wave", (change, code) => {
  expect(decide({ file: { commits: [{ ...ENTRY, ...change }] } })?.why.code).toBe(code);
});

test("another cluster's hold is quoted up to a limit", () => {
  const hold = decide({ file: { hold: "x".repeat(9_000) } });
  expect(hold?.why).toMatchObject({
    code: "ClusterHeld",
    cluster: "north",
    quote: expect.stringMatching(/^.{400,500}$/),
  });
  expect(hold?.reason).toMatch(/^.{400,500}$/);
});

function changing(path: string): TreeChanges {
  return new TreeChanges([], [{ path, oid: "1", kind: "file" }]);
}

const PARENT = { name: "apps", paths: ["apps"] };
const CHILD = { name: "web", parent: "apps", paths: ["web"] };

test.each([
  ["has the same files", [PARENT], {}, "due"],
  ["was not healthy", [PARENT], { healthy: undefined }, "held"],
  ["differs, and the stack's paths are unknown", [{ name: "apps" }], {}, "held"],
  ["has a child's files, but not those of its parent", [PARENT, CHILD], {}, "held"],
])("a neighbor of an unreported commit that %s", (_, stacks, change, expected) => {
  const commits = ["c3", "c1"].map((commit) => ({ ...ENTRY, commit, ...change }));
  const changes = new Map([
    ["c3", changing("web/a")],
    ["c1", changing("apps/a")],
  ]);
  const report = { neighbors: new Map([["c2", changes]]) };
  expect(decide({ file: { stacks, commits }, report })?.state).toBe(expected);
});

test.each([
  ["is the first, and from the future", 500, undefined, 100],
  ["is newer, and from the future", 500, 400, 100],
  ["is unchanged, and from the future", 500, 500, 50],
  ["is newer, by a slow clock", 20, 10, 90],
  ["is older", 10, 20, 10],
])("the time of a report that %s", (_, claimed, earlier, expected) => {
  const previous = earlier && {
    file: { writtenAt: at(earlier) },
    writtenAtMs: 50_000,
    readAtMs: 90_000,
  };
  expect(estimateWriteTime({ writtenAt: at(claimed) }, 100_000, previous)).toBe(expected * 1_000);
});
