import { describe, expect, test } from "vitest";
import type { FightRules, ObjectFights } from "../../../../../src/core/drift/fights/fight.ts";
import type { StepResult } from "../../../../../src/core/plan/model/step-result.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import {
  changesEvery,
  FIGHT_RULES,
  MINUTE_MS,
  simulateFight,
} from "../../../../support/drift/fight-simulation.ts";
import { historyAfterPass } from "../../../../support/plan/full-pass.ts";
import { manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  historyOf,
  keyFrom,
  NEW_COMMIT,
  OLD_COMMIT,
  type SnapshotOptions,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

// Drift is shown with its outcome, as in `changed <path> by <manager> reverted`. `with transfer`
// means that managedFields is patched first.

const ID = "ConfigMap/shop/a";
const a = manifest(ID, { extraFields: "data: {x: '1'}" });
const changedA = manifest(ID, { extraFields: "data: {x: '2'}" });
const live = appliedAt(a, NEW_COMMIT);
const editedByRival = editObject(live, "rival", yaml("data: {x: '9'}"));
const editedByRivalAndPerson = editObject(
  editedByRival,
  "person",
  yaml("metadata: {labels: {team: red}}"),
);

/**
 * A fight with five reverts of `/data/x`, the last one at minute 1. The edits were made by `k9s`.
 * The reverts have used up the budget, so the field is contested. Further reverts are rate-limited.
 */
const { fights } = simulateFight(changesEvery(15_000, 75_000), 2 * MINUTE_MS);
const LAST_REVERT_MS = 60_000;

function snapshotAt(
  nowMs: number,
  overrides: Partial<SnapshotOptions> = {},
): ReturnType<typeof snapshotOf> {
  return snapshotOf({
    git: [a],
    live: [editedByRival],
    history: historyOf({ [ID]: { fights, appliedRevision: NEW_COMMIT } }),
    nowMs,
    ...overrides,
  });
}

function rulesWith(overrides: Partial<FightRules>): { readonly fights: FightRules } {
  return { fights: { ...FIGHT_RULES, ...overrides } };
}

const CONTESTED_DRIFT = "changed /data/x by rival contested";

describe("a fight over a field", () => {
  test.each<{
    readonly title: string;
    readonly nowMs: number;
    readonly overrides?: Partial<SnapshotOptions>;
    readonly lines: readonly string[];
    readonly requeueAtMs: number | undefined;
  }>([
    {
      title: "before the revert is due, nothing is written and the stack is requeued",
      nowMs: LAST_REVERT_MS + 59_000,
      lines: [`keep ${ID}: Contested + ${CONTESTED_DRIFT} [Ready]`],
      requeueAtMs: LAST_REVERT_MS + MINUTE_MS,
    },
    {
      title: "a due revert is applied, and the field stays contested",
      nowMs: LAST_REVERT_MS + MINUTE_MS,
      lines: [`revert ${ID}: Contested + ${CONTESTED_DRIFT} [Ready]`],
      requeueAtMs: undefined,
    },
    {
      title:
        "the warning stays until ten minutes have passed without edits, even if the field matches Git",
      nowMs: LAST_REVERT_MS + 9 * MINUTE_MS,
      overrides: { live: [live] },
      lines: [`keep ${ID}: Contested [Ready]`],
      requeueAtMs: LAST_REVERT_MS + 10 * MINUTE_MS,
    },
    {
      title: "the fight ends after ten minutes without edits",
      nowMs: LAST_REVERT_MS + 10 * MINUTE_MS,
      overrides: { live: [live] },
      lines: [`keep ${ID} [Ready]`],
      requeueAtMs: undefined,
    },
    {
      title: "drift of another field is reverted at once, together with the contested one",
      nowMs: LAST_REVERT_MS + 1_000,
      overrides: { live: [editedByRivalAndPerson] },
      lines: [
        `revert ${ID} with transfer: Contested + ${CONTESTED_DRIFT} + added /metadata/labels/team by person reverted [Ready]`,
      ],
      requeueAtMs: undefined,
    },
    {
      title: "a change from Git does not wait for a fight",
      nowMs: LAST_REVERT_MS + 1_000,
      overrides: {
        git: [changedA],
        before: [a],
        live: [editObject(appliedAt(a, OLD_COMMIT), "rival", yaml("data: {x: '9'}"))],
        history: historyOf({ [ID]: { fights, appliedRevision: OLD_COMMIT } }),
      },
      lines: [`apply ${ID} change: Contested + ${CONTESTED_DRIFT} [ApplyingChanges]`],
      requeueAtMs: undefined,
    },
    {
      title: "with onBudget: stop, the field is not reverted and the stack is not requeued",
      nowMs: LAST_REVERT_MS + 60 * MINUTE_MS,
      overrides: {
        rules: rulesWith({ onBudget: "stop" }),
        history: historyOf({
          [ID]: { fights: withAllPathsDrifted(fights), appliedRevision: NEW_COMMIT },
        }),
      },
      lines: [`keep ${ID}: Contested + ${CONTESTED_DRIFT} [Ready]`],
      requeueAtMs: undefined,
    },
    {
      title: "there is no fight in mode observe, because nothing is reverted",
      nowMs: LAST_REVERT_MS + 11 * MINUTE_MS,
      overrides: { rules: { mode: "observe" } },
      lines: [`would revert ${ID}: changed /data/x by rival observed [Ready]`],
      requeueAtMs: undefined,
    },
  ])("$title", ({ nowMs, overrides, lines, requeueAtMs }) => {
    const result = planWithQueryResults(snapshotAt(nowMs, overrides));
    expect(result.lines).toEqual(lines);
    expect(result.plan.requeueAtMs).toBe(requeueAtMs);
  });

  test("one Contested condition reports both a fight and repeated conflicts", () => {
    const history = historyOf({ [ID]: { fights, appliedRevision: NEW_COMMIT, conflictCount: 3 } });
    const { plan } = planWithQueryResults(snapshotAt(LAST_REVERT_MS + 1_000, { history }));
    const contested = plan.objects[0]?.conditions.filter(({ type }) => type === "Contested");
    expect(contested?.map(({ message }) => message)).toEqual([
      "k9s and rival changed data.x 5 times. Further reverts are rate-limited; another client updates it faster than Lockstep can revert; retrying",
    ]);
  });
});

describe("which outcomes count as a revert", () => {
  const object = live;

  // `count` is the number of reverts after the step. It was five before.
  test.each<{ readonly what: string; readonly result: StepResult; readonly count: number }>([
    { what: "a successful write counts", result: { kind: "written" }, count: 6 },
    {
      what: "an ownership transfer counts even if the apply after it conflicts",
      result: { kind: "conflict", isOwnershipTransferred: true },
      count: 6,
    },
    { what: "a conflict does not count", result: { kind: "conflict" }, count: 5 },
    { what: "a skipped step does not count", result: { kind: "skipped" }, count: 5 },
    {
      what: "a rejected write does not count",
      result: {
        kind: "refused",
        error: { code: "forbidden", message: "no", retry: "after-change" },
      },
      count: 5,
    },
  ])("$what", ({ result, count }) => {
    const { plan, snapshot } = planWithQueryResults(snapshotAt(LAST_REVERT_MS + MINUTE_MS));
    const history = historyAfterPass(
      plan,
      new Map([[keyFrom(ID), { ...result, object }]]),
      snapshot,
    );
    expect(history.get(keyFrom(ID))?.fights.paths.get("/data/x")?.count).toBe(count);
  });
});

/** The same fights, with each path marked as still drifted. */
function withAllPathsDrifted(objectFights: ObjectFights): ObjectFights {
  const paths = [...objectFights.paths].map(
    ([path, fight]) => [path, { ...fight, isDrifted: true }] as const,
  );
  // `whole` counts the reverts of the object as a whole, whatever the path.
  return { whole: objectFights.whole, paths: new Map(paths) };
}
