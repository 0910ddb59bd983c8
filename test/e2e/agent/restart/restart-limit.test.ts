import { expect, test } from "vitest";
import { describeReal } from "../../../support/cluster/real-cluster.ts";
import { deployment, manifestFiles } from "../../../support/manifests/kube-manifests.ts";
import {
  countRollouts,
  create,
  fromSecret,
  openInSync,
  podWithEnv,
  reader,
  secret,
  setData,
} from "../../../support/plan/restart-fixture.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { passes } from "../../../support/stack/follow-stack.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";

describeReal("a Secret that many workloads use", () => {
  test("rollAtOnce limits the number of concurrent rollouts", async () => {
    const names = ["a", "b", "c", "d"];
    const all = names.map((name) => reader(name, "db"));
    const stack = await openInSync(all, [secret("db", { x: "one" })], {
      config: ["secrets: { window: 100ms, rollAtOnce: 1 }"],
    });
    await setData(stack, "db", { x: "two" });
    let most = 0;
    await eventually("all have rolled", async () => {
      const { inSync, objects } = await stack.pass();
      most = Math.max(most, objects.filter(({ phase }) => phase === "ApplyingChanges").length);
      const counts = await Promise.all(all.map(async (each) => countRollouts(stack, each)));
      return inSync && counts.every((count) => count === 2) ? true : undefined;
    });
    expect(most).toBe(1);
  });

  test("rollAtOnce does not delay new content for workloads that are already rolling", async () => {
    const names = ["a", "b", "c"];
    const all = names.map((name) =>
      deployment(name, {
        spec: {
          template: {
            metadata: {
              labels: { app: name },
              annotations: { "test.lockstep.dev/ready": "never" },
            },
            spec: podWithEnv(fromSecret("db")),
          },
        },
      }),
    );
    const stack = await openTestStack({ config: ["secrets: { window: 100ms, rollAtOnce: 1 }"] });
    await create(stack, secret("db", { a: "wrong" }));
    await stack.commit(manifestFiles(...all));
    await eventually("all are there", async () => {
      await stack.pass();
      const counts = await Promise.all(all.map(async (each) => countRollouts(stack, each)));
      return counts.every((count) => count === 1) ? true : undefined;
    });
    await setData(stack, "db", { a: "right" });
    await eventually("all have the next", async () => {
      await stack.pass();
      const counts = await Promise.all(all.map(async (each) => countRollouts(stack, each)));
      return counts.every((count) => count === 2) ? true : undefined;
    });
    await passes(stack, 3);
    const counts = await Promise.all(all.map(async (each) => countRollouts(stack, each)));
    expect(counts).toEqual([2, 2, 2]);
  });
});
