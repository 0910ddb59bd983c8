import { describe, expect, test } from "vitest";
import { limitDetails } from "../../../../src/core/notifications/details.ts";
import { parseNotified, serializeNotified } from "../../../../src/core/notifications/notified.ts";
import { StateChanges } from "../../../../src/core/notifications/state-changes.ts";
import { emptyStatus } from "../../../../src/core/report/status/empty-status.ts";
import { digest } from "../../../support/plan/snapshot-builder.ts";

// In a status, `revision` is the active commit, `tip` is the newest commit, `problems` are
// validation errors, and `refusals` are API errors.

const BASE = { ...emptyStatus("shop"), revision: "a", tip: "a", rollout: "incomplete" };
const SYNCED = { inSync: true };
const INVALID = { tip: "b", problems: [{ where: "a.yaml:1:1", what: "is broken", expected: "" }] };
const FIGHT = { fights: [{ id: "web", path: "/a", managers: ["m"], count: 5, contested: true }] };
const EDIT = {
  id: "web",
  class: "changed",
  path: "/a",
  manager: "m",
  live: "private",
  action: "reverted",
};
const ROLLBACK = { tip: "b", rollback: { to: "a", from: "b", since: "1", reason: "" } };
const HOTFIX = { id: "db", since: "1", until: "2030-01-31T12:00:00Z", reason: "INC-43" };
const LATER = "2031-01-31T12:00:00Z";

function withHotfix(fields) {
  return { hotfixes: [{ ...HOTFIX, ...fields }] };
}

function objectInPhase(id: string, phase: string, ...targets: readonly string[]) {
  const blockers = targets.map((to) => ({
    to,
    origin: "",
    reason: "NotReady",
    have: "",
    want: "",
  }));
  return { id, phase, blockers, conditions: [], appliedRevision: "a" };
}
const [STALLED, ROLLING, READY] = ["Stalled", "ApplyingChanges", "Ready"].map((phase) => ({
  objects: [objectInPhase("web", phase)],
}));
const HELD = objectInPhase("web", "DelayingChanges", "db");

function unreachableStatus(service: string) {
  return { refusals: [{ id: "", code: "unreachable", message: "down", service }] };
}

function createStateChanges(): StateChanges {
  return new StateChanges({ deadlineMs: 120_000, reportsRollouts: true, digest });
}

function viewOf(status, minute = 0) {
  const nowMs = minute * 60_000;
  return { status: { ...BASE, ...status }, rollouts: [], failingAncestorServices: [], nowMs };
}

/**
 * Returns the state changes that each status causes, at one status a minute. The progress deadline
 * is two minutes.
 */
function changesOfEach(statuses, { restarts = false } = {}) {
  let changes = createStateChanges();
  return statuses.map((status, minute) => {
    const result = changes.next(viewOf(status, minute), status.drift ?? []);
    if (restarts) {
      const text = serializeNotified(changes.notified);
      changes = createStateChanges();
      changes.restore(parseNotified(text), viewOf(status, minute));
    }
    return result;
  });
}

function eventsOf(changesByPass): readonly string[] {
  return changesByPass.map((changes) =>
    changes.map(({ event, repeats }) => (repeats ? `${event}=${repeats}` : event)).join(" "),
  );
}

// Each row is a series of statuses, and the events that each causes ("" for none). `a=b` is an
// event `a` that only repeats what an event `b` has reported.
describe.each([false, true])("with an agent restart after each pass: %s", (restarts) => {
  test.each([
    [
      "each commit causes one rolled-out event",
      [{}, SYNCED, {}, SYNCED, { ...SYNCED, revision: "b" }],
      ["", "rolled-out", "", "", "rolled-out"],
    ],
    [
      "a stalled event is repeated only after the object was ready again",
      [STALLED, ROLLING, STALLED, READY, STALLED],
      ["stalled", "", "", "", "stalled"],
    ],
    [
      "a stalled event is repeated when a fix stalls too",
      [STALLED, { objects: [{ ...objectInPhase("web", "Stalled"), appliedRevision: "b" }] }],
      ["stalled", "stalled"],
    ],
    [
      "a crash loop causes one stalled, one blocked and one recovered event",
      [STALLED, STALLED, STALLED, ROLLING, STALLED, STALLED, STALLED, SYNCED],
      ["stalled", "", "blocked=stalled", "", "", "", "", "recovered rolled-out=recovered"],
    ],
    [
      "each invalid commit is rejected once",
      [INVALID, INVALID, { ...INVALID, tip: "c" }],
      ["commit-rejected", "", "commit-rejected blocked=commit-rejected"],
    ],
    [
      "a fight causes one event, and its drift causes no more",
      [{ drift: [EDIT] }, { ...FIGHT, drift: [EDIT] }, { ...FIGHT, drift: [EDIT] }],
      ["drift", "fight", ""],
    ],
    ["ignored drift causes no event", [{ drift: [{ ...EDIT, action: "ignored" }] }], [""]],
    [
      "a field that keeps changing without a revert causes one drift event",
      ["observed", "open", "failed", "reverted", "reverted"].map((action) => ({
        drift: [{ ...EDIT, action, live: action }],
      })),
      ["drift", "", "", "", "drift"],
    ],
    [
      "a rollback is reported once, and so is the later rollout of the commit that it undid",
      [{ ...SYNCED, revision: "b" }, ROLLBACK, ROLLBACK, { ...SYNCED, revision: "b", tip: "b" }],
      ["rolled-out", "rollback", "", "resumed rolled-out"],
    ],
    [
      "an inherited rollback causes no event",
      [{ rollback: { ...ROLLBACK.rollback, inheritedFrom: "prod" } }, { tip: "b" }],
      ["", ""],
    ],
    [
      "a held rollback causes a blocked event, and a recovered event once it completes",
      [...[1, 2, 3].map(() => ({ ...ROLLBACK, objects: [HELD] })), ROLLBACK],
      ["rollback", "", "blocked", "recovered"],
    ],
    [
      "a hot-fix is reported when it starts and ends, but not its edits",
      [
        { hotfixes: [HOTFIX], drift: [{ ...EDIT, action: "hotfix" }] },
        { hotfixes: [{ ...HOTFIX, edits: 2 }] },
        { drift: [{ ...EDIT, rule: "hot-fix" }] },
        {},
      ],
      ["hotfix", "", "hotfix-ended", ""],
    ],
    [
      "a hot-fix is reported again for a new expiry or reason",
      [{}, { until: LATER }, { until: LATER }, { until: LATER, reason: "INC-44" }].map(withHotfix),
      ["hotfix", "hotfix", "", "hotfix"],
    ],
    [
      "a hot-fix that continues after a merge is reported again for its second pull request",
      [
        {},
        { pullRequest: { number: 1 } },
        { pullRequest: { number: 1 }, state: "merged", until: LATER },
        {},
        { pullRequest: { number: 2 } },
        { pullRequest: { number: 2 } },
      ].map(withHotfix),
      ["hotfix", "", "", "", "hotfix", ""],
    ],
    [
      "the end of a rollback is reported before the stall that follows it",
      [ROLLBACK, { ...STALLED, tip: "b" }],
      ["rollback", "resumed stalled"],
    ],
    [
      "the start of a rollback is reported after the stall that caused it",
      [{ ...STALLED, ...ROLLBACK }],
      ["stalled rollback"],
    ],
  ])("%s", (_, statuses, expected) => {
    expect(eventsOf(changesOfEach(statuses, { restarts }))).toEqual(expected);
  });
});

// The last column is whether a blocked event is sent once the status has lasted two minutes.
test.each([
  ["a Git error", unreachableStatus("repository"), true],
  [
    "a Git error outside a deployment window",
    { ...unreachableStatus("repository"), window: { opensAt: "" } },
    true,
  ],
  ["passes that never finish", { rollout: undefined }, true],
  [
    "an error without a revision",
    { ...unreachableStatus("cluster"), revision: "", rollout: undefined },
    true,
  ],
  ["a deadlock", { objects: [HELD, objectInPhase("db", "DelayingChanges", "web")] }, true],
  ["a wait for a skipped target", { objects: [HELD, objectInPhase("db", "Skipped")] }, true],
  [
    "a held object while an unrelated object rolls out",
    { objects: [HELD, objectInPhase("x", "ApplyingChanges")] },
    true,
  ],
  ["a failing health check", { healthChecks: [{ target: "db", message: "missing" }] }, true],
  [
    "an orphan that stays terminating",
    { orphans: [{ id: "x", action: "prune", terminating: true }] },
    true,
  ],
  [
    "a wait for a target that is rolling out",
    { objects: [HELD, objectInPhase("db", "ApplyingChanges")] },
    false,
  ],
  ["a wait for a target with a hot-fix", { objects: [HELD], hotfixes: [HOTFIX] }, false],
  ["a kept orphan", { orphans: [{ id: "x", action: "keep" }] }, false],
  ["a wait for a deployment window", { tip: "b", window: { opensAt: "" } }, false],
  ["a finished rollback", ROLLBACK, false],
  ["a forge error", unreachableStatus("forge"), false],
  ["an error of the report branch", unreachableStatus("reports"), false],
])("decides whether %s causes a blocked event", (_, status, isBlocked) => {
  const events = eventsOf(changesOfEach([status, status, status, status]));
  expect(events.slice(1)).toEqual(["", isBlocked ? "blocked" : "", ""]);
});

test("time without progress counts towards the blocked event of a stall, but not that of an error", () => {
  expect(eventsOf(changesOfEach([ROLLING, ROLLING, STALLED])).at(-1)).toBe(
    "stalled blocked=stalled",
  );
  expect(
    eventsOf(
      changesOfEach([ROLLING, ROLLING, { ...ROLLING, ...unreachableStatus("repository") }]),
    ).at(-1),
  ).toBe("");
});

test.each([
  SYNCED,
  INVALID,
  FIGHT,
  STALLED,
  ROLLBACK,
  { hotfixes: [HOTFIX] },
  unreachableStatus("repository"),
])(
  "after an upgrade from a release that stored no notifications, the status %o causes no event",
  (state) => {
    const changes = createStateChanges();
    changes.restore(undefined, viewOf(state));
    expect([0, 5].flatMap((minute) => changes.next(viewOf(state, minute), []))).toEqual([]);
  },
);

test.each([
  ["expired", "has expired"],
  ["merged", "merged and applied"],
  ["closed", "pull request was closed"],
])("the end of a hot-fix says why: %s", (why, words) => {
  const endedHotfixes = [{ ...HOTFIX, why, pullRequest: { url: "https://git.example/1" } }];
  expect(changesOfEach([{ hotfixes: [HOTFIX] }, { endedHotfixes }])[1]).toMatchObject([
    {
      summary: expect.stringContaining(words),
      details: ["db: INC-43"],
      url: "https://git.example/1",
    },
  ]);
});

test("a hot-fix that was stored without its expiry is not announced again", () => {
  const changes = createStateChanges();
  changes.restore({ hotfixes: [{ id: HOTFIX.id, since: HOTFIX.since }] });
  expect(changes.next(viewOf(withHotfix({})), [])).toEqual([]);
});

test.each(["{", "[]", '{"outbox":[{"event":"nope"}]}'])(
  "the malformed stored state %s is ignored",
  (text) => {
    expect(parseNotified(text)).toBeUndefined();
  },
);

test("details are limited, and hold no values or control characters", () => {
  const drift = Array.from({ length: 12 }, (_, index) => ({
    ...EDIT,
    manager: "a\nb",
    path: `/${"x".repeat(400 + index)}`,
  }));
  const details = limitDetails(changesOfEach([{ drift: [EDIT, ...drift] }])[0][0].details);
  expect([details[0], details[1].length, details[10]]).toEqual([
    "web: m changed a (reverted)",
    300,
    "and 3 more",
  ]);
  expect(details.join("")).not.toContain("\n");
});
