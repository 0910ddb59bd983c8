import { expect, test } from "vitest";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { setLeader } from "../../../support/agent/leadership.ts";
import { auditMark, auditSince } from "../../../support/cluster/audit-log.ts";
import type { Target } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  briefFights,
  changeAndReconcile,
  contestOf,
  type FightFixture,
  MINUTE_MS,
  objectWrites,
  openFight,
  reconcile,
} from "../../../support/drift/fight-fixture.ts";
import { idIn, settings, targetIn } from "../../../support/manifests/kube-manifests.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { passes, passUntil } from "../../../support/stack/follow-stack.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";

const COLOURS = settings("colours", { sky: "blue" });
const CALM = settings("calm", { sea: "green" });

async function paint(
  fixture: FightFixture,
  target: Target,
  colour: string,
): ReturnType<typeof changeAndReconcile> {
  return changeAndReconcile(fixture, target, { as: "painter", patch: { data: { sky: colour } } });
}

/** Waits until the state ConfigMap has the fight. It is written at most once a second. */
async function untilPersisted({ stack, clock }: FightFixture): Promise<void> {
  const { agentNamespace: namespace, name } = stack;
  const parent = { apiVersion: "v1", kind: "ConfigMap", namespace, name: `lockstep-${name}` };
  clock.move(1_000);
  await eventually("the state ConfigMap records the fight", async () => {
    await stack.pass();
    const reported = textAt(await admin().get(parent), "data", "status.json") ?? "";
    return reported.includes('"contested":true');
  });
}

/** Continues in a new agent with the same clock. */
async function restart(fixture: FightFixture): Promise<FightFixture> {
  await fixture.stack.stop();
  return {
    clock: fixture.clock,
    stack: await openTestStack({ like: fixture.stack, clock: fixture.clock }),
  };
}

describeReal("Fights and restarts", () => {
  test("a restart during a fight writes nothing, and keeps the count, managers and rate limit", async () => {
    const before = await openFight([COLOURS, CALM]);
    const target = targetIn(before.stack.namespace, COLOURS);
    const id = idIn(before.stack.namespace, COLOURS);
    for (let round = 1; round <= 6; round += 1) {
      await paint(before, target, `grey-${round}`);
    }
    await untilPersisted(before);

    const mark = await auditMark();
    const after = await restart(before);
    await passUntil(after.stack, "it has looked", ({ objects }) => objects.length === 2);
    await passes(after.stack, 5);
    expect(await objectWrites(after.stack, mark)).toEqual([]);
    expect(briefFights(after.stack.stack.status.fights)).toEqual([
      "/data/sky by painter: 5, contested",
    ]);
    expect(contestOf(after.stack.stack.status, id)).toMatch(/^painter changed data\.sky 5 times/);

    after.clock.move(MINUTE_MS);
    expect((await reconcile(after, target)).writes).toEqual(["patch configmaps/colours 200"]);
    expect((await paint(after, target, "grey-7")).writes).toEqual([]);
    after.clock.move(MINUTE_MS);
    expect((await reconcile(after, target)).writes).toEqual([]);
    after.clock.move(MINUTE_MS);
    expect((await reconcile(after, target)).writes).toEqual(["patch configmaps/colours 200"]);
    expect(briefFights(after.stack.stack.status.fights)).toEqual([
      "/data/sky by painter: 7, contested",
    ]);
  });

  test("a restart after a fight writes nothing, and keeps the history", async () => {
    const before = await openFight([COLOURS, CALM]);
    const target = targetIn(before.stack.namespace, COLOURS);
    for (let round = 1; round <= 5; round += 1) {
      await paint(before, target, `grey-${round}`);
    }
    await untilPersisted(before);
    before.clock.move(20 * MINUTE_MS);
    await passes(before.stack, 2);

    const after = await restart(before);
    const mark = await auditMark();
    await passUntil(after.stack, "it is in sync", ({ inSync }) => inSync);
    await passes(after.stack, 20);
    expect(await objectWrites(after.stack, mark)).toEqual([]);
    expect(briefFights(after.stack.stack.status.fights)).toEqual(["/data/sky by painter: 5"]);
    expect(after.stack.stack.status.objects.map(({ conditions }) => conditions)).toEqual([[], []]);

    // The status of the first passes is stored only after a second.
    after.clock.move(1_000);
    await passes(after.stack, 2);
    const quiet = await auditMark();
    after.clock.move(MINUTE_MS);
    await passes(after.stack, 5);
    const asked = await auditSince(quiet, { user: after.stack.user.name });
    expect(asked.filter(({ verb }) => verb !== "watch")).toEqual([]);
  });

  test("a standby agent continues with the leader's fight counts", async () => {
    const holder = await openFight([COLOURS]);
    const target = targetIn(holder.stack.namespace, COLOURS);
    const watcher: FightFixture = {
      clock: holder.clock,
      stack: await openTestStack({ like: holder.stack, clock: holder.clock }),
    };
    setLeader(watcher.stack.stack, false);
    await passUntil(watcher.stack, "it watches", ({ objects }) => objects.length === 1);
    for (let round = 1; round <= 6; round += 1) {
      await paint(holder, target, `grey-${round}`);
    }
    await untilPersisted(holder);
    setLeader(watcher.stack.stack, true);
    watcher.stack.stack.state.invalidate();
    const { status, writes } = await reconcile(watcher, target);
    expect(writes).toEqual([]);
    expect(briefFights(status.fights)).toEqual(["/data/sky by painter: 5, contested"]);
  });
});
