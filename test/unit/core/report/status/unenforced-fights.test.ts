import { expect, test } from "vitest";
import type { IgnoreRule } from "../../../../../src/core/drift/unmanaged/unmanaged-path.ts";
import { findUnenforcedFights } from "../../../../../src/core/report/status/waits.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { every, MINUTE_MS, simulateFight } from "../../../../support/drift/fight-simulation.ts";
import { decide } from "../../../../support/plan/decide.ts";
import { learnOutcomes } from "../../../../support/plan/full-pass.ts";
import { manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import {
  appliedAt,
  historyOf,
  keyFrom,
  NEW,
  snapshotOf,
  type WrittenSnapshot,
} from "../../../../support/plan/snapshot-builder.ts";

const ID = "ConfigMap/shop/a";
const a = manifest(ID, { rest: "data: {x: '1'}" });
const live = appliedAt(a, NEW);
const taken = editObject(live, "rival", yaml("data: {x: '9'}"));
const skipped = editObject(
  taken,
  "anna",
  yaml("metadata: {labels: {lockstep.dev/skip-reconciliation: 'true'}}"),
);

/** Five reverts of `/data/x`, the last one at minute 1. */
const { fights } = simulateFight(every(15_000, 75_000), 2 * MINUTE_MS);

const IGNORED: IgnoreRule = {
  kinds: [],
  names: [],
  path: "/data/*",
  manager: undefined,
  untilMs: undefined,
};

function fought(written: Partial<WrittenSnapshot>): ReturnType<typeof snapshotOf> {
  return snapshotOf({
    git: [a],
    live: [taken],
    history: historyOf({ [ID]: { fights, appliedRevision: NEW } }),
    nowMs: 2 * MINUTE_MS - 1_000,
    ...written,
  });
}

test.each<{
  readonly what: string;
  readonly written: Partial<WrittenSnapshot>;
  readonly left: readonly (readonly [string, string])[];
  readonly isContested?: boolean;
}>([
  { what: "an enforced field stays contested", written: {}, left: [], isContested: true },
  {
    what: "an ignored path is no longer reverted",
    written: { rules: { ignore: [IGNORED] } },
    left: [["/data/x", "ignored by a rule (ignore /data/*)"]],
  },
  {
    what: "an ignore rule of another path changes nothing",
    written: { rules: { ignore: [{ ...IGNORED, path: "/data/y" }] } },
    left: [],
    isContested: true,
  },
  {
    what: "an object in observe mode is not reverted",
    written: { rules: { mode: "observe" } },
    left: [["", "mode observe"]],
  },
  {
    what: "an object with mode off is not reverted",
    written: { rules: { mode: "off" } },
    left: [["", "mode off"]],
  },
  {
    what: "an existing create-only object is not reverted",
    written: { rules: { mode: "create-only" } },
    left: [["", "mode create-only"]],
  },
  {
    what: "a skipped object is not reverted",
    written: { live: [skipped] },
    left: [["", "no changes are applied (label lockstep.dev/skip-reconciliation, set by anna)"]],
  },
  {
    what: "a suspended stack is not reverted",
    written: { isSuspended: true },
    left: [["", "the stack is suspended"]],
  },
  {
    what: "an orphan is not reverted",
    written: { git: [] },
    left: [["", "removed from Git"]],
  },
])("$what: $unenforced", ({ written, left, isContested = false }) => {
  const { plan } = decide(fought(written));
  expect([...(findUnenforcedFights(plan).get(ID) ?? [])]).toEqual(left);
  const conditions = plan.objects.flatMap((each) => each.conditions.map(({ type }) => type));
  expect(conditions.includes("Contested")).toBe(isContested);
});

test("an orphan's fights are kept while it is held, its delete fails or it is terminating", () => {
  const { plan, snapshot } = decide(fought({ git: [], live: [live] }));
  const key = keyFrom(ID);
  const refusal = { code: "forbidden", message: "no", retry: "after-change" } as const;
  const kept = [
    new Map(),
    new Map([[key, { kind: "refused", error: refusal } as const]]),
    new Map([[key, { kind: "deleted" } as const]]),
  ].map((outcomes) => learnOutcomes(plan, outcomes, snapshot).get(key)?.fights);
  expect(kept).toEqual([fights, fights, fights]);
});
