import { expect, test } from "vitest";
import { child } from "../../../../support/agent/child-removal.ts";
import { stackDocument } from "../../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import { FILES, runPreviewedParent } from "../../../../support/agent/previewed-parent.ts";

const INVALID_MANIFEST = "apiVersion: v1\nkind: ConfigMap\n";
// In `FILES`, `prod` has the children `a`, `b` and `team`, and `team` has the child `deep`.
const CHANGES = {
  "deep/deep.yaml": configMapText("deep", "new"),
  "apps/a/a.yaml": configMapText("a", "new"),
  "apps/b/b.yaml": null,
};

test.each([
  ["an invalid file", { "team/bad.yaml": INVALID_MANIFEST }],
  ["an invalid declaration", { "clusters/prod/team.yaml": stackDocument("team", { bogus: 1 }) }],
])(
  "a parent with %s holds its children and every removal, but no other change",
  async (_, files) => {
    const agent = await runPreviewedParent();
    const comment = await agent.preview({ ...CHANGES, ...files });
    expect(comment).toContain("| `a` | changed | 1 to change |");
    expect(comment).toContain("| `deep` | changed, but held | 1 to change |");
    expect(comment).toContain("nothing is applied until stack `team` above it is valid");
    expect(comment).toContain("| `b` | removed, but held |");
    expect(comment).toContain(
      "nothing is pruned until stack `team`, which may declare it, is valid",
    );
  },
);

test.each([
  ["is valid", {}],
  ["has a rejected declaration of another stack", { "team/x.yaml": stackDocument("prod", {}) }],
])("a pull request that %s holds nothing", async (_, files) => {
  const agent = await runPreviewedParent();
  expect(await agent.preview({ ...CHANGES, ...files })).not.toMatch(/held/i);
});

test("the removal of a child fails the preview while another child depends on it", async () => {
  const files = { ...child("db"), ...child("api", { dependsOn: ["db"] }) };
  const [removingDb, removingBoth] = [
    await runPreviewedParent(files),
    await runPreviewedParent(files),
  ];
  const comment = await removingDb.preview({ "clusters/prod/db.yaml": null });
  expect(comment).toMatch(
    /clusters\/prod\/api.yaml.*stack api depends on stack db, which is removed/,
  );
  await removingBoth.preview({ "clusters/prod/db.yaml": null, "clusters/prod/api.yaml": null });
  expect([...removingDb.statuses, ...removingBoth.statuses]).toEqual([
    "failure 1 stack removed: 1 error, 1 to prune",
    "success 2 stacks removed: 2 to prune",
  ]);
});

test("the repair of a file is listed, although no object changes", async () => {
  const agent = await runPreviewedParent();
  await agent.advanceBase({ "apps/a/bad.yaml": INVALID_MANIFEST });
  expect(await agent.preview({ "apps/a/bad.yaml": null })).toContain("It becomes valid again.");
});

test("the repair of a declaration after a restart shows only what changes in the cluster", async () => {
  const agent = await runPreviewedParent();
  await agent.advanceBase({ "team/deep.yaml": stackDocument("deep", { bogus: 1 }) });
  await agent.uninstall();
  await agent.reconfigure();
  const comment = await agent.preview({
    "team/deep.yaml": FILES["team/deep.yaml"],
    "deep/deep.yaml": configMapText("deep", "new"),
    "deep/moving.yaml": null,
  });
  expect(comment).toContain("Its declaration becomes valid.");
  expect(comment).not.toContain("settings change");
  expect(agent.statuses).toEqual(["success 1 stack changed: 1 to change, 1 to prune"]);
});

test("the repair of a declaration that never was valid is not compared with other stacks' files", async () => {
  const agent = await runPreviewedParent({ ...FILES, "new/a.yaml": configMapText("new", "1") });
  await agent.advanceBase({ "team/new.yaml": stackDocument("new", { bogus: 1 }) });
  await agent.preview({ "team/new.yaml": stackDocument("new", { source: { path: "new" } }) });
  expect(agent.statuses).toEqual(["success 1 stack changed: 1 to create"]);
});

test("the repair of a child that has lost a permission renders no files of other stacks", async () => {
  const spec = { source: { path: "deep" }, allow: { namespaces: ["shop", "wider"] } };
  const agent = await runPreviewedParent({
    ...FILES,
    "team/deep.yaml": stackDocument("deep", spec),
  });
  await agent.uninstall();
  await agent.reconfigure({ allow: { namespaces: ["shop", "a", "b"] } });
  await agent.preview({
    "team/deep.yaml": FILES["team/deep.yaml"],
    "deep/deep.yaml": configMapText("deep", "new"),
  });
  expect(agent.renderedFiles).toContain("deep/deep.yaml");
  expect(agent.renderedFiles).not.toContain("apps/a/a.yaml");
});

test("the preview says that a removed StatefulSet leaves its claims", async () => {
  const statefulSet = {
    apiVersion: "apps/v1",
    kind: "StatefulSet",
    metadata: { name: "db" },
    spec: {},
  };
  const agent = await runPreviewedParent({ ...FILES, "deep/db.yaml": JSON.stringify(statefulSet) });
  expect(await agent.preview({ "deep/db.yaml": null })).toContain("Its claims, if any, stay");
});
