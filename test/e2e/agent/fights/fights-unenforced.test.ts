import { expect, test } from "vitest";
import { numberAt, textAt } from "../../../../src/core/model/object/json.ts";
import type { StackStatus } from "../../../../src/core/report/documents/status-document.ts";
import { explainFight } from "../../../../src/core/report/messages/drift.ts";
import type { Target } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  changeAndReconcile,
  contestOf,
  type FightFixture,
  MINUTE_MS,
  openFight,
  reconcile,
} from "../../../support/drift/fight-fixture.ts";
import { label } from "../../../support/kubectl/metadata-commands.ts";
import { idIn, settings, targetIn } from "../../../support/manifests/kube-manifests.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { passUntil } from "../../../support/stack/follow-stack.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";

const COLOURS = settings("colours", { sky: "blue" });
const FILE = "0/configmap-colours.yaml";
const FIVE = "painter changed data.sky 5 times";

interface Contested extends FightFixture {
  readonly target: Target;
  readonly id: string;
}

async function paint(fixture: FightFixture, target: Target, rounds: number): Promise<StackStatus> {
  for (let round = 1; round < rounds; round += 1) {
    await changeAndReconcile(fixture, target, {
      as: "painter",
      patch: { data: { sky: `grey-${round}` } },
    });
  }
  const last = { as: "painter", patch: { data: { sky: "grey" } } };
  return (await changeAndReconcile(fixture, target, last)).status;
}

/** Uses up the budget of five reverts, then changes the field once more. */
async function openContested(): Promise<Contested> {
  const fixture = await openFight([COLOURS]);
  const target = targetIn(fixture.stack.namespace, COLOURS);
  const id = idIn(fixture.stack.namespace, COLOURS);
  expect(contestOf(await paint(fixture, target, 6), id)).toBe(
    `${FIVE}: further reverts are rate-limited`,
  );
  return { ...fixture, target, id };
}

/** Continues in a new agent with another configuration. */
async function reopen(
  { stack, clock, ...rest }: Contested,
  config: readonly string[],
): Promise<Contested> {
  const { agentNamespace: namespace, name } = stack;
  const parent = { apiVersion: "v1", kind: "ConfigMap", namespace, name: `lockstep-${name}` };
  clock.move(1_000);
  await eventually("the state ConfigMap records the fight", async () => {
    await stack.pass();
    return textAt(await admin().get(parent), "data", "status.json")?.includes('"contested":true');
  });
  await stack.stop();
  return { ...rest, clock, stack: await openTestStack({ like: stack, clock, config }) };
}

/** The reported fights, and the object's `Contested` condition. */
function reported(status: StackStatus, id: string): readonly string[] {
  return [...status.fights.map(explainFight), contestOf(status, id) ?? "calm"];
}

describeReal("Fights over paths that are no longer enforced", () => {
  test.each([
    [
      "a rule that ignores the path since",
      'ignore: [{ path: "/data/sky" }]',
      "ignored by a rule (ignore /data/sky)",
    ],
    [
      "a rule that allows the manager since",
      'ownership: { allow: [{ manager: painter, paths: ["/data/sky"] }] }',
      "ownership.allow painter on /data/sky",
    ],
    ["mode observe", "mode: observe", "mode observe"],
    ["mode off", "mode: off", "mode off"],
  ])("%s is reported instead of a contest, and the history stays", async (_, config, why) => {
    const after = await reopen(await openContested(), [config]);
    const status = await passUntil(
      after.stack,
      "it has looked",
      ({ objects }) => objects.length === 1,
    );
    expect(reported(status, after.id)).toEqual([`${FIVE}: no longer reverted: ${why}`, "calm"]);
    expect(status.fights).toMatchObject([{ count: 5, contested: false, state: "left" }]);
    expect(status.fights[0]).not.toHaveProperty("nextRevertAt");
    expect(status.drift.filter(({ action }) => action === "contested")).toEqual([]);
  });

  test("a skip pauses the contest, which resumes afterwards", async () => {
    const fixture = await openContested();
    const { target, id, clock } = fixture;
    await label(target, "lockstep.dev/skip-reconciliation=true");
    const { status } = await reconcile(fixture, target);
    expect(reported(status, id)).toEqual([
      expect.stringMatching(`^${FIVE}: no longer reverted: no changes are applied \\(label `),
      "calm",
    ]);
    await label(target, "lockstep.dev/skip-reconciliation-");
    clock.move(MINUTE_MS);
    const after = await reconcile(fixture, target);
    expect(after.writes).toEqual(["patch configmaps/colours 200"]);
    expect(after.status.fights.map(explainFight)).toEqual([
      "painter changed data.sky 6 times: further reverts are rate-limited",
    ]);
  });

  test("an orphan that is kept retains its fight history across a restart", async () => {
    const fixture = await openContested();
    await admin().patch(fixture.target, {
      merge: { metadata: { annotations: { "lockstep.dev/prune": "disabled" } } },
    });
    await fixture.stack.commit({ [FILE]: null, "other.yaml": OTHER });
    const dropped = `${FIVE}: no longer reverted: removed from Git`;
    const status = await passUntil(
      fixture.stack,
      "it is an orphan",
      ({ orphans }) => orphans.length === 1,
    );
    expect(status.fights.map(explainFight)).toEqual([dropped]);
    const { clock } = fixture;
    clock.move(1_000);
    await fixture.stack.pass();
    await fixture.stack.stop();
    const stack = await openTestStack({ like: fixture.stack, clock });
    const later = await passUntil(stack, "it is an orphan", ({ orphans }) => orphans.length === 1);
    expect(later.fights.map(explainFight)).toEqual([dropped]);

    await admin().delete(fixture.target);
    const gone = await passUntil(stack, "it is gone", ({ orphans }) => orphans.length === 0);
    expect(gone.fights).toEqual([]);
  });

  test("two edits within the budget are listed but not contested", async () => {
    const fixture = await openFight([COLOURS]);
    const status = await paint(fixture, targetIn(fixture.stack.namespace, COLOURS), 2);
    expect(reported(status, idIn(fixture.stack.namespace, COLOURS))).toEqual([
      "painter changed data.sky 2 times: reverted each time, within the budget",
      "calm",
    ]);
  });

  test("a fight's Event series continues across a restart", async () => {
    const before = await openContested();
    const { clock, target } = before;
    clock.move(MINUTE_MS);
    await reconcile(before, target);
    expect(await contestsOf(before)).toEqual([
      "2 painter changed data.sky 6 times: further reverts are rate-limited",
    ]);
    const after = await reopen(before, []);
    await passUntil(after.stack, "it has looked", ({ objects }) => objects.length === 1);
    await changeAndReconcile(after, target, { as: "painter", patch: { data: { sky: "black" } } });
    clock.move(2 * MINUTE_MS);
    await reconcile(after, target);
    expect(await contestsOf(after)).toEqual([
      "3 painter changed data.sky 7 times: further reverts are rate-limited",
    ]);
  });
});

const OTHER = "{apiVersion: v1, kind: ConfigMap, metadata: {name: other}, data: {x: y}}";

/** `count message` of each series. */
async function contestsOf({ stack: { namespace } }: FightFixture): Promise<readonly string[]> {
  const events = await admin().list({ apiVersion: "v1", kind: "Event", namespace });
  return events
    .filter((each) => textAt(each, "reason") === "Contested")
    .map((each) => `${numberAt(each, "count")} ${textAt(each, "message")}`);
}
