import { expect, test } from "vitest";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { codesOf } from "../../../support/plan/message-codes.ts";

// `runParent` runs the stack `prod`, which reads `clusters/prod`. It has a child stack for each
// Stack document there and for each folder in `apps`.

const OWN_MANIFEST_PATH = "clusters/prod/own.yaml";
const DOCUMENT_PATH = "clusters/prod/db.yaml";
const DB_CHILD_FILES = {
  [DOCUMENT_PATH]: stackDocument("db", { source: { path: "db" } }),
  "db/db.yaml": configMapText("db", "1"),
};
const FOLDER_CHILD_FILES = { "apps/a/a.yaml": configMapText("a", "1") };

test.each([
  ["the Stack document", DB_CHILD_FILES, "/apps/*"],
  ["the folder", { "clusters/prod/apps/a/a.yaml": configMapText("a", "1") }, "apps/*"],
])("a parent whose path still has %s of a child prunes its last object", async (_, files, glob) => {
  const agent = await runParent(
    { ...files, [OWN_MANIFEST_PATH]: configMapText("own", "1") },
    { children: { folders: [glob], from: ["lockstep"] } },
  );
  await agent.push({ [OWN_MANIFEST_PATH]: null });
  expect(agent.deletes()).toEqual(["ConfigMap/shop/own"]);
  expect(agent.statusOf("prod")?.inSync).toBe(true);
});

test.each([
  ["its Stack documents are gone too", DB_CHILD_FILES],
  ["its children are folders elsewhere", FOLDER_CHILD_FILES],
])("a parent whose path is empty needs a prune confirmation if %s", async (_, files) => {
  const agent = await runParent({ ...files, [OWN_MANIFEST_PATH]: configMapText("own", "1") });
  await agent.push({ [OWN_MANIFEST_PATH]: null, [DOCUMENT_PATH]: null });
  expect(codesOf(agent.statusOf("prod")?.orphans[0]?.why)).toContain("NoObjectsInGit");
  expect(agent.has("ConfigMap/shop/own")).toBe(true);
});
