import { expect, test } from "vitest";
import {
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  deployment,
  manifestFiles,
  marked,
  targetIn,
} from "../../../support/manifests/kube-manifests.ts";
import {
  countRollouts,
  create,
  fromSecret,
  openInSync,
  passUntilRolled,
  reader,
  SHORT_WINDOW,
  secret,
  setData,
} from "../../../support/plan/restart-fixture.ts";
import { passes, passUntil } from "../../../support/stack/follow-stack.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";

const WEB = reader("web", "db");
const AUTO = { "reloader.stakater.com/auto": "true" };

/** What Reloader does to a workload, by either of its strategies, as its field manager. */
const RELOADED = {
  spec: {
    template: {
      metadata: { annotations: { "reloader.stakater.com/last-reloaded-from": "{}" } },
      spec: {
        containers: [{ name: "web", env: [{ name: "STAKATER_DB_SECRET", value: "1f2e" }] }],
      },
    },
  },
};

/** A Deployment whose pod template carries the hash of its settings, as charts write it. */
function withChecksum(checksum: string | undefined, image = "web:1.0.0"): JsonObject {
  const annotations: JsonObject = checksum === undefined ? {} : { "checksum/config": checksum };
  return deployment("web", {
    spec: {
      template: {
        metadata: { labels: { app: "web" }, annotations },
        spec: { containers: [{ name: "web", image, envFrom: [fromSecret("db")] }] },
      },
    },
  });
}

describeReal("Taking over restarts from another tool", () => {
  test("a workload that Reloader restarted is taken over without a restart, and Lockstep restarts it afterwards", async () => {
    const stack = await openTestStack({ config: [SHORT_WINDOW] });
    await create(stack, secret("db", { a: "one" }, {}));
    await create(stack, marked(WEB, { annotations: AUTO }));
    await admin().patch(
      targetIn(stack.namespace, WEB),
      { strategic: RELOADED },
      { as: "Reloader" },
    );
    await stack.commit(manifestFiles(WEB));
    await passUntil(stack, "it is in sync", ({ inSync }) => inSync);
    await passes(stack, 3);
    expect(await countRollouts(stack, WEB)).toBe(2);
    const live = await admin().get(targetIn(stack.namespace, WEB));
    expect(objectAt(live, "metadata", "annotations")).not.toHaveProperty([
      "reloader.stakater.com/auto",
    ]);

    await stack.commit(
      manifestFiles(marked(WEB, { annotations: { "lockstep.dev/restart": "on" } })),
    );
    await passUntil(stack, "it is in sync", ({ inSync }) => inSync);
    await passes(stack, 3);
    expect(await countRollouts(stack, WEB)).toBe(2);
    await setData(stack, "db", { a: "two" });
    await passUntilRolled(stack, [WEB], 3);
    await passes(stack, 3);
    expect(await countRollouts(stack, WEB)).toBe(3);
    const [container] = listAt(
      await admin().get(targetIn(stack.namespace, WEB)),
      "spec",
      "template",
      "spec",
      "containers",
    );
    expect(textAt(listAt(container, "env")[0], "name")).toBe("STAKATER_DB_SECRET");
  });

  test("a checksum annotation and a watched Secret cause one rollout together", async () => {
    const stack = await openInSync([secret("db", { a: "one" }), withChecksum("one")], []);
    await stack.commit(manifestFiles(secret("db", { a: "two" }), withChecksum("two")));
    await passUntilRolled(stack, [WEB], 2);
    await passes(stack, 3);
    expect(await countRollouts(stack, WEB)).toBe(2);
    await stack.commit(
      manifestFiles(secret("db", { a: "two" }), withChecksum(undefined, "web:1.1.0")),
    );
    await passUntilRolled(stack, [WEB], 3);
    await passes(stack, 3);
    expect(await countRollouts(stack, WEB)).toBe(3);
  });
});
