import { describe, expect, test } from "vitest";
import { application, runArgoParent } from "../../../support/agent/argocd-parent.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { codesOf } from "../../../support/plan/message-codes.ts";

const TYPO = "apiVersion: v1\nkind: ConfigMap\nmetadata: { name: typo }\ndata: [";
const GONE = "{ apiVersion: v1, kind: ConfigMap, metadata: { name: gone, namespace: a } }";
const FILES = {
  "clusters/prod/own.yaml": configMapText("own", "1"),
  "clusters/prod/b.yaml": stackDocument("b", { source: { path: "b" }, namespace: "a" }),
  "b/b.yaml": configMapText("b", "1"),
  "apps/a/a.yaml": configMapText("kept", "1"),
  "apps/a/gone.yaml": GONE,
};
const REMOVAL = { "apps/a/gone.yaml": null };

describe.each(["push", "restart"] as const)("after a %s, an invalid parent", (step) => {
  test("does not hold a child's prune of the same commit", async () => {
    const agent = await runParent(FILES);
    await agent[step]({ ...REMOVAL, "clusters/prod/typo.yaml": TYPO });
    await agent.clock.advance(10_000);
    expect(agent.has("ConfigMap/a/gone")).toBe(false);
  });

  test("does not hold a later prune in the namespace of its broken file", async () => {
    const agent = await runParent(FILES);
    await agent.push({ "clusters/prod/typo.yaml": TYPO.replace("typo", "typo, namespace: a") });
    await agent[step](REMOVAL);
    await agent.clock.advance(10_000);
    expect(agent.has("ConfigMap/a/gone")).toBe(false);
  });

  test.each([
    ["its broken file", { "clusters/prod/typo.yaml": GONE.slice(0, -1) }],
    ["a sound file of its own", { "clusters/prod/own.yaml": GONE }],
    [
      "a child that the broken file declares",
      {
        "clusters/prod/new.yaml": stackDocument("new", { source: { path: "new" } }).slice(0, -1),
        "new/gone.yaml": GONE,
      },
    ],
    [
      "a new folder that cannot become a child yet",
      { "clusters/prod/typo.yaml": `${TYPO}\npath: apps/new`, "apps/new/gone.yaml": GONE },
    ],
  ])("holds an object that moves to %s", async (_, files) => {
    const agent = await runParent(FILES);
    await agent[step]({ ...REMOVAL, "clusters/prod/typo.yaml": TYPO, ...files });
    await agent.push({ "apps/a/a.yaml": configMapText("kept", "2") });
    await agent.clock.advance(60_000);
    expect(agent.has("ConfigMap/a/gone")).toBe(true);
    expect(codesOf(agent.statusOf("a")?.orphans[0]?.why)).toContain("MayBeMoving(prod,");
  });
});

test("an invalid parent holds an object that its last valid commit has", async () => {
  const agent = await runParent(FILES);
  await agent.push({ "clusters/prod/copy.yaml": GONE });
  await agent.push({ "clusters/prod/typo.yaml": TYPO });
  await agent.push(REMOVAL);
  expect(agent.has("ConfigMap/a/gone")).toBe(true);
});

test.each([
  ["the top-level parent", "clusters/prod/team.yaml"],
  ["an app of apps below it", "team/web.yaml"],
])("a broken Application in %s does not hold a later prune", async (_, path) => {
  const files = {
    "clusters/prod/team.yaml": application("team"),
    "team/web.yaml": application("web"),
    "web/a.yaml": configMapText("a", "1"),
    "web/gone.yaml": configMapText("gone", "1"),
  };
  const agent = await runArgoParent(files);
  await agent.push({ [path]: files[path].slice(0, -1) });
  await agent.push({ "web/gone.yaml": null });
  expect(agent.deletes()).toEqual(["ConfigMap/shop/gone"]);
});
