import { expect, test } from "vitest";
import { listAt, objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  manifestFiles,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import {
  countRollouts,
  create,
  passUntilRolled,
  SHORT_WINDOW,
  secret,
  secretConsumer,
  setData,
} from "../../../support/plan/restart-fixture.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { passUntil, runPasses } from "../../../support/stack/stack-helpers.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";

const WEB = secretConsumer("web", "db");
const RELOADER_ANNOTATIONS = { "reloader.stakater.com/auto": "true" };

/**
 * The patch with which Reloader restarts a workload. It combines Reloader's two strategies: an
 * annotation and an environment variable.
 */
const RELOADER_PATCH = {
  spec: {
    template: {
      metadata: { annotations: { "reloader.stakater.com/last-reloaded-from": "{}" } },
      spec: {
        containers: [{ name: "web", env: [{ name: "STAKATER_DB_SECRET", value: "1f2e" }] }],
      },
    },
  },
};

// `passUntilRolled` and `countRollouts` count pod templates, including the first one, so 2 means
// one restart.
describeReal("Taking over restarts from another tool", () => {
  test("a workload that Reloader restarted is taken over without a restart, and Lockstep restarts it afterwards", async () => {
    const stack = await openTestStack({ config: [SHORT_WINDOW] });
    // The Secret has no labels, so the agent does not watch it until the workload opts in below.
    await create(stack, secret("db", { a: "one" }, {}));
    await create(stack, withMetadata(WEB, { annotations: RELOADER_ANNOTATIONS }));
    await eventually("the first ReplicaSet", async () => (await countRollouts(stack, WEB)) === 1);
    await admin().patch(
      addressIn(stack.namespace, WEB),
      { strategic: RELOADER_PATCH },
      { fieldManager: "Reloader" },
    );
    await stack.commit(manifestFiles(WEB));
    await passUntil(stack, "the stack is in sync", ({ inSync }) => inSync);
    await runPasses(stack, 3);
    expect(await countRollouts(stack, WEB)).toBe(2);
    const live = await admin().get(addressIn(stack.namespace, WEB));
    expect(objectAt(live, "metadata", "annotations")).not.toHaveProperty([
      "reloader.stakater.com/auto",
    ]);

    await stack.commit(
      manifestFiles(withMetadata(WEB, { annotations: { "lockstep.dev/restart": "on" } })),
    );
    await passUntil(stack, "the stack is in sync", ({ inSync }) => inSync);
    await runPasses(stack, 3);
    expect(await countRollouts(stack, WEB)).toBe(2);
    await setData(stack, "db", { a: "two" });
    await passUntilRolled(stack, [WEB], 3);
    await runPasses(stack, 3);
    expect(await countRollouts(stack, WEB)).toBe(3);
    const [container] = listAt(
      await admin().get(addressIn(stack.namespace, WEB)),
      "spec",
      "template",
      "spec",
      "containers",
    );
    expect(textAt(listAt(container, "env")[0], "name")).toBe("STAKATER_DB_SECRET");
  });
});
