import { expect, test } from "vitest";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { removeRevisions } from "../../../support/agent/pins.ts";
import { runFakeStack } from "../../../support/agent/run-fake-stack.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

test("after a force-push and a restart, a held object without a stored revision reports that its edits are not reverted", async () => {
  const before = openFakeStack();
  const { cluster, clock, source } = before;
  const appliedCommit = source.commit({ "x.yaml": configMapText("x", "1") });
  const running = runFakeStack(before);
  await clock.advance(5_000);
  source.commit({
    "x.yaml": configMapText("x", "2", "{ lockstep.dev/after: ConfigMap/shop/missing }"),
  });
  source.relation = "diverged";
  await clock.advance(5_000);
  await running.stop();
  source.removeCommit(appliedCommit);
  removeRevisions(cluster);

  const fake = openFakeStack({ reuseFrom: before });
  runFakeStack(fake);
  await clock.advance(5_000);
  cluster.put(
    editObject(cluster.objects.get(keyFrom("ConfigMap/shop/x")) ?? {}, "kubectl-edit", {
      data: { x: "9" },
    }),
  );
  await clock.advance(5_000);
  expect(fake.reconciler.status.inSync).toBe(false);
  // `Unprotected` means that the last applied state is unknown, so edits are not reverted.
  expect(fake.reconciler.status.objects[0]?.conditions.map(({ type }) => type)).toContain(
    "Unprotected",
  );
  expect(fake.warnings.join()).toContain("held ones keep their edits");
});
