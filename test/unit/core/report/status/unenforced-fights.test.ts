import { expect, test } from "vitest";
import type { IgnoreRule } from "../../../../../src/core/drift/unmanaged/unmanaged-path.ts";
import { findUnenforcedFights } from "../../../../../src/core/report/status/waits.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import {
  changesEvery,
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
  type SnapshotOptions,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

const ID = "ConfigMap/shop/a";
const configMap = manifest(ID, { extraFields: "data: {x: '1'}" });
const live = appliedAt(configMap, NEW_COMMIT);
const editedByRival = editObject(live, "rival", yaml("data: {x: '9'}"));
const skippedObject = editObject(
  editedByRival,
  "anna",
  yaml("metadata: {labels: {lockstep.dev/skip-reconciliation: 'true'}}"),
);

/** Five reverts of `/data/x`, the last one at minute 1. */
const { fights } = simulateFight(changesEvery(15_000, 75_000), 2 * MINUTE_MS);

const IGNORE_RULE: IgnoreRule = {
  kinds: [],
  names: [],
  path: "/data/*",
  manager: undefined,
  untilMs: undefined,
};

function contestedSnapshot(overrides: Partial<SnapshotOptions>): ReturnType<typeof snapshotOf> {
  return snapshotOf({
    git: [configMap],
    live: [editedByRival],
    history: historyOf({ [ID]: { fights, appliedRevision: NEW_COMMIT } }),
    nowMs: 2 * MINUTE_MS - 1_000,
    ...overrides,
  });
}

test.each<{
  readonly what: string;
  readonly overrides: Partial<SnapshotOptions>;
  /** Each path that is not reverted, with the reason. The empty path is the whole object. */
  readonly unenforced: readonly (readonly [string, string])[];
  readonly isContested?: boolean;
}>([
  { what: "an enforced field stays contested", overrides: {}, unenforced: [], isContested: true },
  {
    what: "an ignored path is no longer reverted",
    overrides: { rules: { ignore: [IGNORE_RULE] } },
    unenforced: [["/data/x", "ignored by a rule (ignore /data/*)"]],
  },
  {
    what: "an ignore rule of another path changes nothing",
    overrides: { rules: { ignore: [{ ...IGNORE_RULE, path: "/data/y" }] } },
    unenforced: [],
    isContested: true,
  },
  {
    what: "an object in observe mode is not reverted",
    overrides: { rules: { mode: "observe" } },
    unenforced: [["", "mode observe"]],
  },
  {
    what: "an object with mode off is not reverted",
    overrides: { rules: { mode: "off" } },
    unenforced: [["", "mode off"]],
  },
  {
    what: "an existing create-only object is not reverted",
    overrides: { rules: { mode: "create-only" } },
    unenforced: [["", "mode create-only"]],
  },
  {
    what: "a skipped object is not reverted",
    overrides: { live: [skippedObject] },
    unenforced: [
      ["", "no changes are applied (label lockstep.dev/skip-reconciliation, set by anna)"],
    ],
  },
  {
    what: "an object of a suspended stack is not reverted",
    overrides: { isSuspended: true },
    unenforced: [["", "the stack is suspended"]],
  },
  {
    what: "an orphan is not reverted",
    overrides: { git: [] },
    unenforced: [["", "removed from Git"]],
  },
])("$what: $unenforced", ({ overrides, unenforced, isContested = false }) => {
  const { plan } = planWithQueryResults(contestedSnapshot(overrides));
  expect([...(findUnenforcedFights(plan).get(ID) ?? [])]).toEqual(unenforced);
  const conditions = plan.objects.flatMap((each) => each.conditions.map(({ type }) => type));
  expect(conditions.includes("Contested")).toBe(isContested);
});

test("an orphan's fights are kept while it is held, its delete fails or it is terminating", () => {
  const { plan, snapshot } = planWithQueryResults(contestedSnapshot({ git: [], live: [live] }));
  const key = keyFrom(ID);
  const apiError = { code: "forbidden", message: "no", retry: "after-change" } as const;
  const keptFights = [
    new Map(),
    new Map([[key, { kind: "refused", error: apiError } as const]]),
    new Map([[key, { kind: "deleted" } as const]]),
  ].map((outcomes) => historyAfterPass(plan, outcomes, snapshot).get(key)?.fights);
  expect(keptFights).toEqual([fights, fights, fights]);
});
