import { expect, test } from "vitest";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeStack as run } from "../../../support/agent/run-fake-stack.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const A = "ConfigMap/shop/a";

test("a persistent writer is reverted five times at once, then after 1, 2 and every 5 minutes, with one Event series", async () => {
  const fake = openFakeStack();
  fake.source.commit({ "a.yaml": configMapText("a", "1") });
  const running = run(fake);
  await fake.clock.advance(10_000);
  function countWrites(objectName: string): number {
    return fake.cluster.writes().filter((each) => each.endsWith(objectName)).length;
  }
  const writesBefore = { object: countWrites(A), state: countWrites("lockstep-shop") };
  const contestedFlags = new Set<string>();
  for (let second = 0; second < 600; second += 1) {
    const data = fake.cluster.objects.get(keyFrom(A))?.["data"];
    if (JSON.stringify(data) === '{"x":"1"}') {
      const live = fake.cluster.objects.get(keyFrom(A)) ?? {};
      fake.cluster.put(editObject(live, "rival", { data: { x: `r${second}` } }));
    }
    await fake.clock.advance(1_000);
    const contested = running.statuses.at(-1)?.fights.some((each) => each.contested);
    if (second > 10) contestedFlags.add(String(contested));
  }
  // Five reverts in the first seconds, then one each at about 1, 3 and 8 minutes.
  expect(countWrites(A) - writesBefore.object).toBe(8);
  expect(contestedFlags).toEqual(new Set(["true"]));
  expect(running.statuses.at(-1)?.fights).toMatchObject([
    { id: A, path: "/data/x", managers: ["rival"], count: 8, contested: true },
  ]);
  const contestedEvents = fake.cluster.events.filter(({ reason }) => reason === "Contested");
  expect(contestedEvents.map(({ isSeries }) => isSeries)).toEqual([true, true, true, true]);
  expect(contestedEvents.at(-1)?.note).toBe(
    "rival changed data.x 8 times. Further reverts are rate-limited",
  );
  // The state ConfigMap is written at most three times for each of the eight reverts.
  expect(countWrites("lockstep-shop") - writesBefore.state).toBeLessThanOrEqual(3 * 8);

  await fake.clock.advance(4 * 60_000);
  await fake.clock.advance(11 * 60_000);
  expect(running.statuses.at(-1)).toMatchObject({
    inSync: true,
    fights: [{ count: 9, contested: false }],
    objects: [{ conditions: [] }],
  });
});

test.each(["rival", "kubectl-patch"])(
  "an hour's fight with %s over one value causes three report commits",
  async (manager) => {
    const fake = openFakeStack();
    fake.source.commit({ "a.yaml": configMapText("a", "1") });
    run(fake);
    for (let round = 0; round < 360; round += 1) {
      await fake.clock.advance(10_000);
      const live = fake.cluster.objects.get(keyFrom(A)) ?? {};
      if (JSON.stringify(live["data"]) === '{"x":"1"}') {
        fake.cluster.put(editObject(live, manager, { data: { x: "2" } }));
      }
    }
    await fake.clock.advance(60 * 60_000);
    const edit = `${A} data.x by ${manager}`;
    // The first revert, the rate limit, and the end.
    expect(fake.reportBranch.commits).toEqual([
      `Drift of shop on demo: ${edit}`,
      `Drift of shop on demo: ${edit}`,
      `Drift of shop on demo ended: ${edit}`,
    ]);
  },
);
