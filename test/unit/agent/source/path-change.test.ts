import { describe, expect, test } from "vitest";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import { runParentWithStatefulSets, workload } from "../../../support/agent/workload-parent.ts";

const AFTER_DB = { "lockstep.dev/after": "StatefulSet.apps/shop/db@lockstep" };

/** All versions are in the first commit. The database of 2.0.9 never becomes ready. */
const FILES = Object.fromEntries(
  ["1.0.0", "1.5.0", "2.0.9"].flatMap((tag) => [
    [`shop/${tag}/db.yaml`, workload("db", tag)],
    [`shop/${tag}/api.yaml`, workload("api", tag.replace("9", "0"), AFTER_DB)],
  ]),
);

describe.each([
  ["source.path", (tag: string) => ({ path: `shop/${tag}` })],
  [
    "source.directory",
    (tag: string) => ({ path: "shop", directory: { recurse: true, include: `${tag}/*` } }),
  ],
])("when %s switches to files that the applied commit already had", (_, sourceOf) => {
  function declare(tag: string) {
    const spec = { namespace: "shop", source: sourceOf(tag) };
    return { "clusters/prod/shop.yaml": stackDocument("shop", spec) };
  }

  async function runShop() {
    const agent = await runParentWithStatefulSets(
      { ...FILES, ...declare("1.0.0") },
      { onFailure: {} },
    );
    return { ...agent, tags: () => [agent.tagOf("shop/db"), agent.tagOf("shop/api")] };
  }

  test("the change waits for its gates, also after a restart, and is not drift", async () => {
    const agent = await runShop();
    await agent.deploy(declare("2.0.9"));
    expect(agent.tags()).toEqual(["2.0.9", "1.0.0"]);
    await agent.restart();
    await agent.wait();
    expect(agent.tags()).toEqual(["2.0.9", "1.0.0"]);
    expect(agent.statusOf("shop")).toMatchObject({ inSync: false, drift: [] });
  });

  test("each switch is a rollout, after which only a manual edit is drift", async () => {
    const agent = await runShop();
    for (const tag of ["1.5.0", "1.0.0", "1.5.0"]) {
      await agent.deploy(declare(tag));
      expect(agent.tags()).toEqual([tag, tag]);
      expect(agent.statusOf("shop")).toMatchObject({ inSync: true, drift: [] });
      const path = textAt(
        agent.find("shop/db"),
        "metadata",
        "annotations",
        "lockstep.dev/source-path",
      );
      // Objects from the first path need no annotation.
      expect(path?.includes(tag)).toBe(tag === "1.0.0" ? undefined : true);
    }
    expect(agent.stackOf("shop")?.rollouts.records).toHaveLength(4);

    await agent.restart();
    await agent.wait();
    await agent.setTag("shop/api", "1.4.0");
    expect(agent.tags()).toEqual(["1.5.0", "1.5.0"]);
    expect(agent.statusOf("shop")?.drift).toMatchObject([{ action: "reverted" }]);
  });
});

function declareAt(path: string) {
  return {
    "clusters/prod/shop.yaml": stackDocument("shop", { namespace: "shop", source: { path } }),
  };
}

test("the first commit that fails after a folder has moved is rolled back to the move", async () => {
  const db = workload("db", "1.0.0");
  const agent = await runParentWithStatefulSets({ "old/db.yaml": db, ...declareAt("old") });
  const move = await agent.deploy({ "old/db.yaml": null, "new/db.yaml": db, ...declareAt("new") });
  await agent.deploy({ "new/db.yaml": workload("db", "2.0.9") });
  await agent.wait(60_000);
  expect([agent.statusOf("shop")?.rollback?.to, agent.tagOf("shop/db")]).toEqual([move, "1.0.0"]);
});
