import { expect, onTestFinished, test, vi } from "vitest";
import { Planner } from "../../../../../src/core/plan/planner.ts";
import { consumer, openRestartStack } from "../../../../support/restarts/fake-restart-stack.ts";

const MINUTE_MS = 60_000;

/** Counts how often the planner builds an object's state or decides an object. It yields after each. */
function countPlannerSteps(): () => number {
  // oxlint-disable-next-line typescript/unbound-method -- it is called with the planner
  const { planInSteps } = Planner.prototype;
  let count = 0;
  const spy = vi.spyOn(Planner.prototype, "planInSteps");
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(function* countSteps(this: Planner, snapshot, changed) {
    const steps = planInSteps.call(this, snapshot, changed);
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done === true) return step.value;
      count += 1;
      yield;
    }
  });
  return () => count;
}

test.each([9, 90])(
  "a rotation costs the same for each of %i workloads, however many wait",
  async (count) => {
    const names = Array.from({ length: count }, (_, index) => `web-${index}`);
    const workloads = names.map((name) => consumer(name, "db"));
    const stack = await openRestartStack(undefined, workloads);
    const earlierEventCount = stack.cluster.events.length;
    const readPlannerSteps = countPlannerSteps();
    const entries = new Set<object>();
    stack.putSecret("db", "two");
    for (let pass = 0; pass < count / 3 + 2; pass += 1) {
      await stack.pass(100);
      for (const each of stack.status.objects) entries.add(each);
    }

    expect(names.map((name) => stack.rollouts(name))).toEqual(names.map(() => 1));
    expect(stack.status.inSync).toBe(true);
    const events = Object.groupBy(
      stack.cluster.events.slice(earlierEventCount),
      ({ reason }) => reason,
    );
    expect(events["Held"]).toHaveLength(count - 3);
    expect(events["Restarted"]).toHaveLength(count);
    expect(entries.size).toBeLessThanOrEqual(4 * count);
    expect(readPlannerSteps()).toBeLessThanOrEqual(15 * count);
  },
);

test("a workload waits for its turn, and names the others only once they have stalled", async () => {
  const config = ["secrets: { window: 0s, rollAtOnce: 1 }", "gates: { progressDeadline: 1m }"];
  const stack = await openRestartStack(config, [consumer("a", "db"), consumer("b", "db")]);
  stack.arePodsStuck = true;
  await stack.changeSecret("db", "two");
  expect(stack.statusOf("b")?.blockers).toMatchObject([{ reason: "RestartLimit" }]);
  await stack.settle(MINUTE_MS);
  expect(stack.statusOf("b")?.blockers).toMatchObject([{ to: "StatefulSet.apps/shop/a" }]);
});

test("a workload does not queue behind one that also waits for a stall of another Secret", async () => {
  const config = ["secrets: { window: 0s, rollAtOnce: 2 }", "gates: { progressDeadline: 1m }"];
  const stack = await openRestartStack(config, []);
  for (const name of ["first", "second"]) stack.putSecret(name, "one");
  await stack.commit(
    consumer("a", "first", "second"),
    consumer("b", "db"),
    consumer("c", "second"),
    consumer("d", "db"),
  );
  stack.arePodsStuck = true;
  await stack.changeSecret("first", "two");
  await stack.settle(MINUTE_MS);
  stack.edit("StatefulSet.apps/shop/a", {
    metadata: { labels: { "lockstep.dev/skip-reconciliation": "true" } },
  });
  stack.putSecret("second", "two");
  await stack.changeSecret("db", "two");
  expect(["b", "c", "d"].map((name) => stack.rollouts(name))).toEqual([1, 0, 1]);
});
