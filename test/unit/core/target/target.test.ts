import { describe, expect, test } from "vitest";
import { findAllowedWrites, findNextLookTime } from "../../../../src/core/target/holds.ts";
import { findRolloutBefore } from "../../../../src/core/target/inheritance.ts";
import {
  findEntry,
  findRecordedEntry,
  PARTIAL,
  selectEntriesToKeep,
} from "../../../../src/core/target/stored-revisions.ts";
import { chooseTarget } from "../../../../src/core/target/target.ts";

const [OLD, NEW] = [{ commit: "old" }, { commit: "new" }];
const ROLLBACK = { to: "old", from: "new", since: "2026-01-03", reason: "" };
const WINDOW = { opensAt: "", mayOverride: true };
const HELD = { cause: "window", at: OLD, difference: new Set(["web"]), status: WINDOW };

/** A stack that runs its valid tip. */
function choose(changes = {}) {
  return chooseTarget({
    stack: { name: "web", parent: { name: "prod", sharesCommit: true } },
    newest: NEW,
    isNewestTip: true,
    holds: [],
    rollouts: [],
    parent: undefined,
    windows: "open",
    isActivated: true,
    tip: { commit: "new", state: "valid" },
    hasRollbackChanged: false,
    awaitsParentCommit: false,
    isChartProvisional: false,
    ...changes,
  });
}

function rolledBack(rollback) {
  const at = { commit: rollback.to };
  return { holds: [{ cause: "rollback", rollback, at }], pinned: at };
}

function lastGood(state, commit = "newer") {
  return { tip: { commit, state }, isNewestTip: false };
}

// Each result is: kind, revision, state, writes and freshness.
test.each([
  ["a valid tip", {}, "tip new reached all newest"],
  ["a suspension", { holds: [{ cause: "suspension" }] }, "tip new reached none newest"],
  ["a tip that has just moved", lastGood("new"), "superseded new pending none behind"],
  ["an invalid tip", lastGood("invalid"), "last-good new failed all behind"],
  [
    "Git failing at the same commit",
    lastGood("unreadable", "new"),
    "last-good new failed all behind",
  ],
  ["a slow render", lastGood("rendering"), "last-good new pending reverts deciding"],
  ["a slow first fetch", lastGood("not-fetched", ""), "last-good new pending reverts deciding"],
  [
    "no revision at all",
    { ...lastGood("unreadable"), newest: undefined },
    "unknown - failed none behind",
  ],
  ["a rollback", { ...rolledBack(ROLLBACK) }, "pinned old reached all behind"],
  [
    "a rollback without Git",
    { ...lastGood("unreadable"), ...rolledBack(ROLLBACK) },
    "pinned old reached all behind",
  ],
  [
    "a rollback that cannot be loaded",
    { ...rolledBack(ROLLBACK), pinned: undefined },
    "pinned - failed none behind",
  ],
  [
    "a rollback that was just requested",
    { hasRollbackChanged: true },
    "superseded new pending none behind",
  ],
  ["a closed window", { holds: [HELD], pinned: OLD }, "pinned old reached all behind"],
  [
    "a closed window before the first rollout",
    { holds: [{ ...HELD, at: undefined }] },
    "pinned - failed none behind",
  ],
  [
    "a window that waits for a child",
    { holds: [{ ...HELD, difference: "pending" }], pinned: OLD },
    "pinned old reached all deciding",
  ],
  [
    "the parent's rollback",
    { parent: { rolledBackAt: "2026", rollback: ROLLBACK } },
    "tip new reached all behind",
  ],
  [
    "the parent's window over this child",
    { parent: { window: { status: WINDOW, stacks: new Set(["web"]) } } },
    "tip new reached all behind",
  ],
  [
    "the parent's window over another child",
    { parent: { window: { status: WINDOW, stacks: new Set(["db"]) } } },
    "tip new reached all newest",
  ],
  [
    "a commit that the parent has not passed on",
    { awaitsParentCommit: true },
    "tip new reached all deciding",
  ],
  [
    "a parent that has not read Git",
    { parent: { isSourceUnread: true } },
    "tip new reached all behind",
  ],
  ["an unchecked chart range", { isChartProvisional: true }, "tip new reached all deciding"],
])("the target with %s", (_, facts, expected) => {
  const { kind, revision, state, writes, freshness } = choose(facts);
  expect([kind, revision?.commit ?? "-", state, writes, freshness].join(" ")).toBe(expected);
});

test.each([
  [[], "all"],
  [["rollback", "window", "upgrade", "project", "switch", "declarations"], "all"],
  [["refused-state"], "reverts"],
  [["suspension"], "none"],
  [["refused-state", "approval"], "none"],
  [["unread-state"], "none"],
])("the holds %j allow these writes: %s", (causes, writes) => {
  expect(findAllowedWrites(causes.map((cause) => ({ cause })))).toBe(writes);
});

test.each([
  [[{ cause: "approval" }], undefined],
  [[{ endsAtMs: 90_000 }, { endsAtMs: 60_000 }], 60_000],
  [[{ endsAtMs: 60_000, isUndecided: true }], 31_000],
  [[{ endsAtMs: 2_000 }, { isUndecided: true }], 2_000],
])("the holds %j are looked at again at %s", (holds, atMs) => {
  expect(findNextLookTime(holds, 1_000)).toBe(atMs);
});

test("nothing is pruned while the tip is unread or invalid, except by a rollback", () => {
  const unread = lastGood("unreadable", "");
  const outage = { tip: { commit: "new", state: "unreadable" } };
  const facts = [
    unread,
    lastGood("invalid"),
    lastGood("unreadable"),
    outage,
    { ...unread, ...rolledBack(ROLLBACK) },
  ];
  expect(facts.map((each) => choose(each).mayPrune)).toEqual([false, false, false, true, true]);
});

test("a child is behind while its parent holds a commit that cannot be compared", () => {
  const window = { ...HELD, difference: "unknown" };
  const { pin } = choose({ stack: { name: "prod" }, holds: [window], pinned: OLD });
  expect(choose({ parent: pin }).freshness).toBe("behind");
  const stack = { name: "web", parent: { name: "prod", sharesCommit: false } };
  expect(choose({ stack, parent: pin }).freshness).toBe("newest");
});

/** Successful rollouts, newest first. The content of each is its commit in upper case. */
function rolloutsOf(...commits) {
  return commits.map((commit, index) => ({
    commit,
    content: commit.toUpperCase(),
    number: commits.length - index,
    start: `2026-01-0${commits.length - index}`,
    end: `2026-01-0${commits.length - index}T01`,
    outcome: "succeeded",
    trigger: "commit",
  }));
}

test("a child of a rolled-back parent returns to its last rollout before the undone ones", () => {
  const rollback = { ...ROLLBACK, to: "b", since: "2026-02" };
  const { history } = choose({
    ...rolledBack(rollback),
    rollouts: rolloutsOf("d", "c", "b", "a"),
  }).pin;
  const [d, , b, a] = rolloutsOf("d", "c", "b", "a");
  // With several replicas, a child may record its rollout before its parent does.
  const earlyC = { commit: "c", start: "2026-01-02T23:59" };
  expect(findRolloutBefore(history, [d, earlyC, a])).toBe(a);
  expect(findRolloutBefore(history, [d])).toBeUndefined();
  const ownRollback = { commit: "a", trigger: "rollback", start: "2026-01-02T23:59" };
  expect(findRolloutBefore(history, [d, ownRollback, b, a])).toBe(b);
  const undoneTwice = { ...history, undone: [{ ...b, start: d.start }, ...history.undone] };
  expect(findRolloutBefore(undoneTwice, [d, b, a])).toBe(b);
  const unrecorded = { commit: "between b and c", start: "2026-01-02T23:59" };
  expect(findRolloutBefore(history, [d, unrecorded, a])).toBe(a);
});

test("a rollback does not undo its own rollout, even one that began in the second of the request", () => {
  const own = { commit: "b", trigger: "rollback", outcome: "in-progress" };
  const { history } = choose({
    ...rolledBack({ ...ROLLBACK, to: "b", since: "2026-02-01T00:00:00Z" }),
    rollouts: [{ ...own, start: "2026-02-01T00:00:00.100Z" }, ...rolloutsOf("c", "b", "a")],
  }).pin;
  expect(history.undone.map(({ commit }) => commit)).toEqual(["c"]);
});

describe("stored revisions", () => {
  const commits = ["f", "e", "d", "c", "b", "a"];
  const entries = commits.map((commit) => ({ commit, content: commit.toUpperCase() }));

  function keep(changes) {
    const facts = {
      comparesContent: true,
      recordedCommit: "f",
      targetsMax: 2,
      ancestorHistories: [],
      ...changes,
    };
    const history = { rollouts: rolloutsOf(...commits), running: entries[0], ...facts };
    return selectEntriesToKeep(entries, history)
      .map(({ commit }) => commit)
      .join("");
  }

  test("the newest good rollouts are kept, and the recorded commit until it is replaced", () => {
    expect(keep({})).toBe("fed");
    expect(keep({ recordedCommit: "a" })).toBe("feda");
    expect(keep({ rollback: { from: "b" } })).toBe("fedb");
  });

  test("a commit without a rollout takes no rollback target's place", () => {
    const unrecorded = { comparesContent: false, running: { commit: "g" } };
    expect(keep(unrecorded)).toBe("fed");
    expect(keep({ ...unrecorded, beginsRollout: true })).toBe("fe");
  });

  test("a child keeps what it ran at its parent's last good commit", () => {
    const parent = rolloutsOf(...commits).map((each) =>
      each.commit > "b" ? { ...each, outcome: "failed" } : each,
    );
    expect(keep({ ancestorHistories: [parent] })).toBe("fedb");
    expect(keep({ ancestorHistories: [rolloutsOf(...commits)] })).toBe("fed");
    // The parent has not recorded the child's newest commits yet.
    expect(keep({ ancestorHistories: [rolloutsOf("b", "a")] })).toBe("fedba");
  });

  test("the recorded commit is run neither with replaced inputs nor from a partial entry", () => {
    const rollouts = [{ commit: "a", inputs: "new", content: "NEW" }];
    const [partial, old, current] = [PARTIAL, "old", "new"].map((inputsId) => ({
      commit: "a",
      inputsId,
      content: "",
    }));
    expect(findRecordedEntry([partial, old], "a", { rollouts })).toBeUndefined();
    expect(findRecordedEntry([partial, old, current], "a", { rollouts })).toBe(current);
    expect(findRecordedEntry([partial, old], "a", { rollouts: [] })).toBe(old);
  });

  test("a later commit with the same content stands for a rollout, unless the stack is a parent", () => {
    const rollouts = [{ commit: "older", content: "A" }];
    function find(at, comparesContent) {
      return findEntry(entries, at, { rollouts, comparesContent })?.commit;
    }
    expect(find({ commit: "older" }, true)).toBe("a");
    expect(find({ commit: "older" }, false)).toBeUndefined();
    expect(find({ commit: "a", inputs: "other" }, true)).toBeUndefined();
  });
});
