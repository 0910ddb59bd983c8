import { expect, test } from "vitest";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";

const OWN = "clusters/prod/own.yaml";
const DOCUMENT = "clusters/prod/db.yaml";
const DB = {
  [DOCUMENT]: stackDocument("db", { source: { path: "db" } }),
  "db/db.yaml": configMapText("db", "1"),
};
const FOLDER = { "apps/a/a.yaml": configMapText("a", "1") };

test.each([
  ["a document", DB, "/apps/*"],
  ["a folder", { "clusters/prod/apps/a/a.yaml": configMapText("a", "1") }, "apps/*"],
])("a parent whose path still has %s of a child prunes its last object", async (_, files, glob) => {
  const agent = await runParent(
    { ...files, [OWN]: configMapText("own", "1") },
    { children: { folders: [glob], from: ["lockstep"] } },
  );
  await agent.push({ [OWN]: null });
  expect(agent.deletes()).toEqual(["ConfigMap/shop/own"]);
  expect(agent.statusOf("prod")?.inSync).toBe(true);
});

test.each([
  ["its documents are gone too", DB],
  ["its children are folders elsewhere", FOLDER],
])("a parent whose path is empty needs a confirmation if %s", async (_, files) => {
  const agent = await runParent({ ...files, [OWN]: configMapText("own", "1") });
  await agent.push({ [OWN]: null, [DOCUMENT]: null });
  expect(agent.statusOf("prod")?.orphans[0]?.reason).toContain("Git contains no objects");
  expect(agent.has("ConfigMap/shop/own")).toBe(true);
});
