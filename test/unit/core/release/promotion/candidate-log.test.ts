import { createHash } from "node:crypto";
import { expect, test } from "vitest";
import { CandidateLog } from "../../../../../src/core/release/promotion/candidate-log.ts";
import { decidePromotion } from "../../../../../src/core/release/promotion/decision.ts";

interface Step {
  readonly tip: string;
  readonly content: string;
  /** The active commit and the tip's content, if a rollback or window holds the tip. */
  readonly commit?: string;
  readonly wanted?: string;
  readonly version?: string;
  readonly isRolledBack?: boolean;
}

const SCOPE = { names: ["web"], roots: ["web"] };

function at(timeMs: number): string {
  return new Date(timeMs).toISOString();
}

function extend({ changes, through }, { tip, version, wanted }, seenAt: string) {
  if (changes[0]?.content === wanted) return { through: tip, changes };
  const { after: before, version: earlier } = changes[0]?.objects[0] ?? {};
  const moved = { before: earlier?.after ?? null, after: version };
  const objects = [{ id: "Deployment", before, after: wanted, version: moved }];
  const change = { commit: tip, arrival: tip, seenAt, content: wanted, objects };
  return { through: tip, changes: [change, ...changes.map((each) => ({ through, ...each }))] };
}

/** Each step lasts 20 seconds, in which one stack is healthy. */
function play(steps: readonly Step[], { restarts = false } = {}) {
  let log = new CandidateLog();
  let records = [];
  let changeLog = { through: "", changes: [] };
  for (const [index, step] of steps.entries()) {
    const { tip, content, commit = tip, wanted = content, version = "1", isRolledBack } = step;
    const start = at(index * 20_000);
    if (records[0]?.content !== content) {
      const trigger = isRolledBack ? "rollback" : "commit";
      const versions = [{ id: "Deployment", before: null, after: version }];
      const ended = records.map((each) => ({ ...each, healthy: { to: start, ...each.healthy } }));
      records = [{ commit, content, trigger, start, versions, healthy: { from: start } }, ...ended];
    }
    changeLog = extend(changeLog, { tip, wanted, version }, start);
    const stack = {
      name: "web",
      content,
      records,
      state: isRolledBack ? "unhealthy" : "healthy",
      rolledBackFrom: isRolledBack ? "c2" : undefined,
      footprint: [],
      isDeciding: false,
      changeLog,
    } as const;
    if (restarts) log = new CandidateLog(structuredClone(log.stored));
    for (const offsetMs of [0, 19_000]) {
      log.record({ tip, commit, stacks: [stack] }, index * 20_000 + offsetMs);
    }
    if (!isRolledBack) log.recordRolledOut(commit, SCOPE);
  }
  return { log, candidates: log.listCandidates(SCOPE) };
}

const [FIRST, SECOND] = [
  { tip: "c1", content: "a" },
  { tip: "c2", content: "b", version: "2" },
];
const ROLLBACK = {
  ...FIRST,
  tip: "c2",
  commit: "c1",
  wanted: "b",
  version: "2",
  isRolledBack: true,
};

test.each<[string, readonly Step[], readonly string[]]>([
  ["a further change", [{ tip: "c3", content: "c", version: "3" }], []],
  [
    "a revert",
    [
      { ...SECOND, tip: "c3" },
      { ...FIRST, tip: "c4" },
    ],
    ["c3 reverted", "c2 reverted"],
  ],
  ["a return to the version alone", [{ tip: "c3", content: "c" }], ["c2 reverted"]],
  [
    "a revert that a window holds",
    [{ ...SECOND, tip: "c3", commit: "c2", wanted: "a" }],
    ["c2 reverted"],
  ],
  [
    "a rollback and a fix",
    [ROLLBACK, { tip: "c3", content: "c", version: "3" }],
    ["c2 rolled-back"],
  ],
  ["a rollback that is resumed", [ROLLBACK, SECOND], ["c2 rolled-back"]],
  [
    "a fix that is fetched before the rollback has ended",
    [
      { ...SECOND, tip: "c3" },
      { ...ROLLBACK, tip: "c4", wanted: "c" },
      { tip: "c4", content: "c", version: "3" },
    ],
    ["c3 rolled-back", "c2 rolled-back"],
  ],
])("after %s, the skipped commits are as expected", (_, steps, expected) => {
  for (const restarts of [false, true]) {
    const { candidates } = play([FIRST, SECOND, ...steps], { restarts });
    expect(
      candidates.flatMap(({ commit, skipped }) => (skipped ? `${commit} ${skipped}` : [])),
    ).toEqual(expected);
  }
});

test("of the reverted commits, only the one that made the change is undone, and it outlasts many tips", () => {
  const later = Array.from({ length: 500 }, (_, index) => ({
    ...FIRST,
    tip: createHash("sha1").update(String(index)).digest("hex"),
  }));
  const { candidates } = play([FIRST, SECOND, { ...SECOND, tip: "c3" }, ...later]);
  expect(candidates.flatMap(({ commit, undone }) => (undone ? commit : []))).toEqual(["c2"]);
});

test("restarts change no candidate, and each stores only the contents that it changes", () => {
  const steps = [FIRST, { ...FIRST, tip: "readme" }, SECOND];
  const { candidates, log } = play(steps, { restarts: true });
  expect(candidates).toEqual(play(steps).candidates);
  expect(log.stored.promotionLog?.tips.map(({ contents }) => contents)).toEqual([
    [["web", "b"]],
    [],
    [["web", "a"]],
  ]);
});

test("a stack that is removed leaves its tips the time that it had reached", () => {
  const { log } = play([FIRST]);
  log.record({ tip: "c2", commit: "c2", stacks: [] }, 90_000);
  const [, first] = log.listCandidates({ names: [], roots: [] });
  expect(first?.periods?.ended).toMatchObject({ fromMs: 0, toMs: 19_000 });
});

test("with far more commits within `after` than the log holds, a recent enough one is due", () => {
  const tips = Array.from({ length: 3_000 }, (_, index) =>
    createHash("sha1").update(String(index)).digest("hex"),
  );
  const { candidates } = play(tips.map((tip) => ({ tip, content: "a" })));
  const facts = { commit: "", hold: undefined, obstacle: undefined, reports: [] };
  const decision = decidePromotion({
    ...facts,
    candidates,
    afterMs: 20_000_000,
    nowMs: 60_000_000,
  });
  expect([candidates.length, decision?.state]).toEqual([64, "due"]);
  expect(tips.indexOf(decision?.commit ?? "")).toSatisfy(
    (index) => index > 1_500 && index <= 2_000,
  );
});

test("content that returns begins its time again", () => {
  const [newest] = play([FIRST, SECOND, { ...FIRST, tip: "c3" }]).candidates;
  expect(newest.periods?.running?.fromMs).toBe(40_000);
});

test("a restored status that still shows a rollback does not skip the fix", () => {
  const { log } = play([FIRST, SECOND, ROLLBACK, { tip: "c3", content: "c", version: "3" }]);
  const restored = {
    name: "web",
    content: "c1",
    records: [],
    state: "unknown",
    rolledBackFrom: "c2",
    footprint: [],
    isDeciding: true,
    changeLog: undefined,
  } as const;
  log.recordStack(restored, 80_000);
  expect(log.stored.rolledBackCommits).toEqual(["c2"]);
});
