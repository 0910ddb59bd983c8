import { setTimeout as delay } from "node:timers/promises";
import { expect, test } from "vitest";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { auditMark, auditSince } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  changeAndReconcile,
  contestOf,
  MINUTE_MS,
  openFight,
  reconcile,
} from "../../../support/drift/fight-fixture.ts";
import {
  idIn,
  manifestFiles,
  settings,
  targetIn,
} from "../../../support/manifests/kube-manifests.ts";
import { writesSince } from "../../../support/stack/follow-stack.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";

const COLOURS = settings("colours", { sky: "blue" });
const ANSWERS_MS = 20;

describeReal("Fights at any speed", () => {
  test.each([
    { seconds: 15, reverts: [0, 15, 30, 45, 60, 120, 240, 540, 840] },
    { seconds: 60, reverts: [0, 60, 120, 180, 240, 300, 420, 720] },
  ])(
    "a manager that writes every $seconds s is named, and reverted on the documented schedule",
    async ({ seconds, reverts }) => {
      const fixture = await openFight([COLOURS]);
      const { stack, clock } = fixture;
      const target = targetIn(stack.namespace, COLOURS);
      const id = idIn(stack.namespace, COLOURS);
      const startMs = clock.now();
      const written: number[] = [];
      let warned = 0;
      for (let at = 0; at < 15 * 60; at += 15) {
        clock.move(startMs + at * 1_000 - clock.now());
        const patch = { data: { sky: `green-${at}` } };
        const round =
          at % seconds === 0
            ? await changeAndReconcile(fixture, target, { as: "rival", patch })
            : await reconcile(fixture, target);
        if (round.writes.length > 0) written.push(at);
        if (contestOf(round.status, id) !== undefined) warned += 1;
        // The warning starts with the first pass after the budget is spent, and stays on.
        const isSpent = at > (reverts[4] ?? 0);
        expect([at, contestOf(round.status, id) !== undefined]).toEqual([at, isSpent]);
      }
      // A revert that falls due between two steps is one step late, which also delays the later
      // ones.
      for (const [index, at] of written.entries()) {
        const lateBy = at - (reverts[index] ?? 0);
        expect(lateBy).toBeGreaterThanOrEqual(0);
        expect(lateBy).toBeLessThanOrEqual(15 * Math.max(0, index - 4));
      }
      expect(written.length).toBeGreaterThanOrEqual(reverts.length - 1);
      expect(warned).toBeGreaterThan(0);
      expect(stack.stack.status.fights).toMatchObject([
        { id, path: "/data/sky", managers: ["rival"], count: written.length, contested: true },
      ]);
    },
  );

  test("against an immediate rewriter, the agent keeps its budget, reports the fight, and stores its state at most once a second", async () => {
    const stack = await openTestStack({ config: ["fights: { budget: 3, window: 10s }"] });
    await stack.commit(manifestFiles(COLOURS));
    stack.start();
    await stack.until("it is in sync", ({ inSync }) => inSync);
    const target = targetIn(stack.namespace, COLOURS);
    const mark = await auditMark();
    const startMs = Date.now();
    let answers = 0;
    async function countReverts(): Promise<number> {
      return (await writesSince(stack, mark)).filter(({ code }) => code < 300).length;
    }
    while ((await countReverts()) < 6) {
      const sky = textAt(await admin().get(target), "data", "sky");
      if (sky === "blue") {
        answers += 1;
        const patch = { data: { sky: `green-${answers}` } };
        await admin().patch(target, { merge: patch }, { as: "rival" });
      }
      await delay(ANSWERS_MS);
    }
    // The last three reverts wait for a tenth, a fifth and half of the window. A slow machine only adds to that.
    expect(Date.now() - startMs).toBeGreaterThanOrEqual(950 + 1_950 + 4_950);
    const status = await stack.until("it is reported", ({ fights }) => fights[0]?.contested);
    expect(status.fights).toMatchObject([{ path: "/data/sky", managers: ["rival"] }]);
    const seconds = (Date.now() - startMs) / 1_000;
    const parents = await auditSince(mark, {
      user: stack.user.name,
      namespace: stack.agentNamespace,
      resource: "configmaps",
      isWrite: true,
    });
    expect(parents.length).toBeLessThanOrEqual(seconds + 2);
    // Without further writes, the value is reverted and the warning ends.
    await stack.until(
      "it is over",
      ({ inSync, fights }) => inSync && fights[0]?.contested === false,
    );
    expect(textAt(await admin().get(target), "data", "sky")).toBe("blue");
  });

  test("writes that change no value are not a fight", async () => {
    const fixture = await openFight([COLOURS]);
    const target = targetIn(fixture.stack.namespace, COLOURS);
    for (let round = 0; round < 30; round += 1) {
      const patch = { data: { sky: "blue" } };
      const { writes, status } = await changeAndReconcile(fixture, target, {
        as: `peer-${round % 3}`,
        patch,
      });
      expect(writes).toEqual([]);
      expect(status.fights).toEqual([]);
    }
    expect(fixture.clock.now()).toBeGreaterThan(MINUTE_MS);
  });
});
