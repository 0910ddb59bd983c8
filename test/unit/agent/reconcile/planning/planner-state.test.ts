import { expect, test } from "vitest";
import { Reconciler } from "../../../../../src/agent/reconcile/reconciler.ts";
import { StackRegistry } from "../../../../../src/agent/stacks/registry.ts";
import { Planner } from "../../../../../src/core/plan/planner.ts";
import { configMapText, openFakeStack } from "../../../../support/agent/fake-stack.ts";

test("other work runs during the plan of a large stack", async () => {
  const fake = openFakeStack();
  const texts = Array.from({ length: 250 }, (_, index) => configMapText(`c${index}`, "1"));
  fake.source.commit({ "all.yaml": texts.join("\n---\n") });
  const order: string[] = [];
  class RecordingPlanner extends Planner {
    override *planInSteps(snapshot, changed) {
      setImmediate(() => order.push("other work"));
      const plan = yield* super.planInSteps(snapshot, changed);
      order.push("planned");
      return plan;
    }
  }
  const stack = new Reconciler(fake.reconciler.setup, new StackRegistry(), {
    planner: new RecordingPlanner(),
  });
  await stack.source.fetch();
  const { status } = await stack.pass({ isPreview: true });
  expect(status.objects).toHaveLength(250);
  expect(order.slice(0, 2)).toEqual(["other work", "planned"]);
});

test("a new stack reads its objects before its first plan, which then asks only for dry runs", async () => {
  const fake = openFakeStack();
  fake.source.commit({ "a.yaml": configMapText("a", "1") });
  const rounds: string[][] = [];
  class RecordingPlanner extends Planner {
    override *planInSteps(snapshot, changed) {
      const plan = yield* super.planInSteps(snapshot, changed);
      rounds.push(plan.queries.map(({ type }) => type));
      return plan;
    }
  }
  const stack = new Reconciler(fake.reconciler.setup, new StackRegistry(), {
    planner: new RecordingPlanner(),
  });
  await stack.source.fetch();
  await stack.pass({ isPreview: true });
  expect(rounds).toEqual([["dry-run"], []]);
});
