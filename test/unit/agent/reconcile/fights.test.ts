import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { describeStoredDifferences } from "../../../../src/core/report/messages/differences.ts";
import { explainAction } from "../../../../src/core/report/messages/drift.ts";
import type { StackStatus } from "../../../../src/core/state/status/status-document.ts";
import { assess } from "../../../../src/core/state/verdict/assessment.ts";
import { explainFight } from "../../../../src/core/state/wording/fights.ts";
import { configMapText, type FakeStack, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { loseLease } from "../../../support/agent/leadership.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { nextStepText } from "../../../support/documents/next-step.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const A = "ConfigMap/shop/a";
const OTHER_FILE = { "b.yaml": configMapText("b", "1") };
const SKIP_LABEL = "lockstep.dev/skip-reconciliation";
const MINUTE_MS = 60_000;
const FIGHT_SUMMARY = "rival changed data.x 5 times";

/** Runs two passes a second apart, because the state ConfigMap is written at most once a second. */
async function reconcile({ reconciler, clock }: FakeStack): Promise<StackStatus> {
  for (let pass = 0; pass < 2; pass += 1) {
    await clock.advance(1_000);
    await reconciler.source.fetch();
    await reconciler.pass();
  }
  return reconciler.status;
}

function edit({ cluster }: FakeStack, manager: string, patch: JsonObject): void {
  cluster.put(editObject(cluster.objects.get(keyFrom(A)) ?? {}, manager, patch));
}

async function openSynced(config: readonly string[] = []): Promise<FakeStack> {
  const fake = openFakeStack({ config });
  fake.source.commit({ "a.yaml": configMapText("a", "1"), ...OTHER_FILE });
  await reconcile(fake);
  return fake;
}

/** Changes `data.x` repeatedly. The default budget allows five reverts. */
async function editRepeatedly(fake: FakeStack, changeCount: number): Promise<void> {
  for (let change = 0; change < changeCount; change += 1) {
    edit(fake, "rival", { data: { x: `rival-${change}` } });
    await reconcile(fake);
  }
}

/** A stack whose revert budget for `data.x` is used up, so further reverts are rate-limited. */
async function openContested(): Promise<FakeStack> {
  const fake = await openSynced();
  await editRepeatedly(fake, 6);
  expect(conditionsOf(fake.reconciler.status)).toContain("Contested");
  return fake;
}

function conditionsOf({ objects }: StackStatus): readonly string[] {
  return objects.flatMap(({ conditions }) => conditions.map(({ type }) => type));
}

function writeCount({ cluster }: FakeStack): number {
  return cluster.writes().filter((line) => line.endsWith(A)).length;
}

test("a restart after a fight writes nothing, and keeps the history", async () => {
  const fake = await openSynced();
  await editRepeatedly(fake, 5);
  await fake.clock.advance(20 * MINUTE_MS);
  await reconcile(fake);
  const writesBefore = writeCount(fake);

  const restarted = openFakeStack({ reuseFrom: fake });
  const status = await reconcile(restarted);

  expect([status.inSync, writeCount(fake), conditionsOf(status)]).toEqual([true, writesBefore, []]);
  expect(status.fights).toMatchObject([
    { path: "/data/x", managers: ["rival"], count: 5, contested: false },
  ]);
  fake.cluster.requests.length = 0;
  await fake.clock.advance(MINUTE_MS);
  await reconcile(restarted);
  expect(fake.cluster.requests).toEqual([]);
});

test("a new leader continues with the last one's fight counts", async () => {
  const former = await openContested();
  loseLease(former.reconciler);
  await former.reconciler.close();
  const writesBefore = writeCount(former);

  const next = openFakeStack({ reuseFrom: former });
  const { fights } = await reconcile(next);

  expect(writeCount(next)).toBe(writesBefore);
  expect(fights).toMatchObject([
    { path: "/data/x", managers: ["rival"], count: 5, contested: true },
  ]);
});

test.each([
  ['ignore: [{ path: "/data/x" }]', "ignored by a rule (ignore /data/x)"],
  [
    'ownership: { allow: [{ manager: rival, paths: ["/data/x"] }] }',
    "ownership.allow rival on /data/x",
  ],
  ["mode: observe", "mode observe"],
  ["mode: off", "mode off"],
])(
  "after a restart with %s, a fight is no longer contested, and its history stays",
  async (line, reason) => {
    const status = await reconcile(
      openFakeStack({ reuseFrom: await openContested(), config: [line] }),
    );

    expect(status.fights.map(explainFight)).toEqual([
      `${FIGHT_SUMMARY}. No longer reverted: ${reason}`,
    ]);
    // The state "left" means that the field is no longer reverted.
    expect(status.fights).toMatchObject([{ count: 5, contested: false, state: "left" }]);
    expect(status.fights[0]).not.toHaveProperty("nextRevertAt");
    expect(conditionsOf(status)).not.toContain("Contested");
    expect(status.drift.filter(({ action }) => action === "contested")).toEqual([]);
  },
);

test("the skip label pauses a fight, which resumes when the label is removed", async () => {
  const fake = await openContested();
  const writesBefore = writeCount(fake);
  edit(fake, "anna", { metadata: { labels: { [SKIP_LABEL]: "true" } } });
  const skipped = await reconcile(fake);
  expect(skipped.fights.map(explainFight)).toEqual([
    `${FIGHT_SUMMARY}. No longer reverted: no changes are applied (label ${SKIP_LABEL}, set by anna)`,
  ]);
  expect(conditionsOf(skipped)).not.toContain("Contested");

  edit(fake, "anna", { metadata: { labels: { [SKIP_LABEL]: null } } });
  await fake.clock.advance(MINUTE_MS);
  const { fights } = await reconcile(fake);

  expect(writeCount(fake)).toBe(writesBefore + 1);
  expect(fights.map(explainFight)).toEqual([
    "rival changed data.x 6 times. Further reverts are rate-limited",
  ]);
});

test("an orphan that is kept retains its fight history across a restart", async () => {
  const fake = await openContested();
  edit(fake, "anna", { metadata: { annotations: { "lockstep.dev/prune": "disabled" } } });
  fake.source.commit(OTHER_FILE);
  const expected = [`${FIGHT_SUMMARY}. No longer reverted: removed from Git`];
  expect((await reconcile(fake)).fights.map(explainFight)).toEqual(expected);

  const restarted = openFakeStack({ reuseFrom: fake });
  expect((await reconcile(restarted)).fights.map(explainFight)).toEqual(expected);

  fake.cluster.remove(keyFrom(A));
  expect(await reconcile(restarted)).toMatchObject({ orphans: [], fights: [] });
});

test("an object that is deleted repeatedly is recreated at a slower rate", async () => {
  const fake = await openSynced(["fights: { budget: 2 }"]);
  const { cluster, clock } = fake;
  for (const isRecreated of [true, true, false]) {
    cluster.remove(keyFrom(A));
    await reconcile(fake);
    expect(cluster.objects.has(keyFrom(A))).toBe(isRecreated);
  }
  expect(fake.reconciler.status).toMatchObject({
    drift: [{ id: A, class: "missing", action: "contested" }],
    fights: [{ path: "", managers: [], count: 2, contested: true }],
  });

  await clock.advance(MINUTE_MS);
  await reconcile(fake);
  expect(cluster.objects.has(keyFrom(A))).toBe(true);
});

test("a contested value is called reverted only while it is not live", async () => {
  const fake = await openContested();
  const { drift, fights } = fake.reconciler.status;
  expect(drift.map((each) => explainAction(each))[0]).toBe(
    `not reverted yet, because another client keeps changing it; next revert at ${fights[0]?.nextRevertAt}`,
  );

  await fake.clock.advance(MINUTE_MS);
  for (const _ of ["the pass that reverts", "a later pass"]) {
    const { status } = await fake.reconciler.pass();
    expect(status.drift.map((each) => explainAction(each))[0]).toMatch(/^reverted, but/);
    expect(describeStoredDifferences(status).open).toBe(0);
  }

  edit(fake, "rival", { data: { x: "rival-5" } });
  expect((await reconcile(fake)).drift.map((each) => explainAction(each))[0]).toMatch(
    /^not reverted yet/,
  );
});

test("a fight gives a next step and a reason only while its value is live", async () => {
  const fake = await openContested();
  expect(nextStepText(fake.reconciler.status)).toMatch(/^stop the other client/);

  await fake.clock.advance(MINUTE_MS);
  const reverted = await reconcile(fake);
  expect(reverted).toMatchObject({ inSync: true, fights: [{ contested: true }] });
  expect(nextStepText(reverted)).toBe("");

  const problems = [{ where: "b.yaml", what: "invalid" }];
  expect(assess({ ...reverted, inSync: false, problems }).reasons).not.toContain("Drifted");
});

test("one Event for each wait says when the value will be reverted", async () => {
  const fake = await openContested();
  await editRepeatedly(fake, 2);
  const delays = fake.cluster.events.filter(({ reason }) => reason === "RevertDelayed");
  expect(delays.map(({ note }) => note)).toEqual([
    `rival changed data.x. Not reverted yet, because another client keeps changing it; next revert at ${fake.reconciler.status.fights[0]?.nextRevertAt}`,
  ]);
});
