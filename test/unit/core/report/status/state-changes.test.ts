import { expect, test } from "vitest";
import { emptyStatus } from "../../../../../src/core/report/status/empty-status.ts";
import { StateChanges } from "../../../../../src/core/report/status/state-changes.ts";

const BASE = { ...emptyStatus("shop"), revision: "a", tip: "a" };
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
const [STALLED, ROLLING, READY] = ["Stalled", "ApplyingChanges", "Ready"].map((phase) => ({
  objects: [{ id: "web", phase }],
}));

// Each row is a series of statuses, and the event that each causes ("" for none).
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
    "each invalid commit is rejected once",
    [INVALID, INVALID, { ...INVALID, tip: "c" }],
    ["commit-rejected", "", "commit-rejected"],
  ],
  [
    "a fight causes one event, and its drift causes no more",
    [{ drift: [EDIT] }, { ...FIGHT, drift: [EDIT] }, { ...FIGHT, drift: [EDIT] }],
    ["drift", "fight", ""],
  ],
  ["ignored drift sends no notification", [{ drift: [{ ...EDIT, action: "ignored" }] }], [""]],
])("%s", (_, statuses, expected) => {
  const changes = new StateChanges();
  const events = statuses.map((each) =>
    changes
      .next({ ...BASE, ...each }, each.drift ?? [])
      .map(({ event }) => event)
      .join(","),
  );
  expect(events).toEqual(expected);
});

test.each([SYNCED, INVALID, FIGHT, STALLED])(
  "the stored state %o is not announced again",
  (state) => {
    const changes = new StateChanges();
    changes.restore({ ...BASE, ...state });
    expect(changes.next({ ...BASE, ...state }, [])).toEqual([]);
  },
);

test("details are limited, and hold no values or control characters", () => {
  const drift = Array.from({ length: 12 }, () => ({
    ...EDIT,
    manager: "a\nb",
    path: `/${"x".repeat(400)}`,
  }));
  const [{ details }] = new StateChanges().next(BASE, [EDIT, ...drift]);
  expect([details[0], details[1].length, details[10]]).toEqual([
    "web: m changed a (reverted)",
    300,
    "and 3 more",
  ]);
  expect(details.join("")).not.toContain("\n");
});
