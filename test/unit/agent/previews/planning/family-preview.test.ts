import { expect, test } from "vitest";
import { ClusterError } from "../../../../../src/core/model/base/errors.ts";
import { stackDocument } from "../../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import { FILES, runPreviewedParent } from "../../../../support/agent/previewed-parent.ts";

// In `FILES`, `prod` has the children `a`, `b` and `team`, and `team` has the child `deep`.
test("one comment and one status cover changed, added and removed children at any depth", async () => {
  const agent = await runPreviewedParent();
  const comment = await agent.preview({
    "clusters/prod/own.yaml": configMapText("own", "new"),
    "deep/deep.yaml": configMapText("deep", "new"),
    "apps/c/c.yaml": configMapText("c", "new"),
    "apps/b/b.yaml": null,
  });
  for (const row of [
    "| `prod` | changed | 1 to create |",
    "| `deep` | changed | 1 to change |",
    "| `c` | added | 2 to create |",
    "| `b` | removed | ",
  ]) {
    expect.soft(comment).toContain(row);
  }
  expect(comment).toContain("-   old\n+   new");
  expect(comment).toMatch(/`ConfigMap\S+b` is \*\*pruned\*\*/);
  expect([agent.comments.length, agent.statuses.length]).toEqual([1, 1]);
});

test("only the changed child is rendered, and not again after a commit to another child", async () => {
  const agent = await runPreviewedParent();
  await agent.preview({ "deep/moving.yaml": null });
  expect(new Set(agent.rendered)).toEqual(new Set(["deep"]));
  agent.rendered.length = 0;
  await agent.push({ "apps/b/b.yaml": configMapText("b", "new") });
  await agent.publish();
  expect([agent.rendered, agent.statuses]).toEqual([[], ["success 1 stack changed: 1 to prune"]]);
});

test("a pull request that touches no stack renders nothing and gets no comment", async () => {
  const agent = await runPreviewedParent();
  expect([await agent.preview({ "README.md": "" }), agent.rendered]).toEqual(["", []]);
});

test.each([
  [
    "to the parent",
    { "deep/moving.yaml": null, "clusters/prod/moving.yaml": configMapText("moving", "old") },
  ],
  ["to a renamed child", { "team/deep.yaml": stackDocument("next", { source: { path: "deep" } }) }],
])("moving an object %s is not shown as a delete", async (_, changes) => {
  const agent = await runPreviewedParent();
  const comment = await agent.preview(changes);
  expect(comment).toMatch(/takes over \d object/);
  expect(comment).not.toMatch(/prune|Would fail/);
});

test.each([
  [{ source: { path: "deep" }, verify: {} }, 'cannot set "spec.verify"'],
  [{ source: { path: "deep" }, serviceAccount: "kube-system/admin" }, "is not allowed"],
  [{ source: { url: "https://git.example/team/secret" } }, "another repository"],
  [{ source: { path: "missing" } }, "would not exist"],
])("the declaration %j fails the preview, and removes nothing", async (spec, message) => {
  const agent = await runPreviewedParent();
  const comment = await agent.preview({ "team/deep.yaml": stackDocument("deep", spec) });
  expect(comment).toContain(message);
  expect(comment).not.toContain("pruned");
  expect(agent.statuses).toEqual(["failure 1 stack changed: 1 error"]);
  expect(agent.repository("secret").requests).toEqual([]);
});

test("the prune limit counts the removed children together", async () => {
  const paths = Array.from({ length: 12 }, (_, index) => `apps/app-${index}/a.yaml`);
  const agent = await runPreviewedParent(
    Object.fromEntries(paths.map((path) => [path, configMapText("a", "1")])),
  );
  const comment = await agent.preview(Object.fromEntries(paths.map((path) => [path, null])));
  expect(comment).toMatch(
    /prune limit exceeded \(12 objects of \d+\).*: prod" to the merge commit/,
  );
  expect(agent.statuses).toEqual(["failure 12 stacks removed: 1 error, 12 to prune"]);
});

test("the removal of a child that holds data needs a confirmation", async () => {
  const claim = "apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: { name: data }\nspec: {}\n";
  const agent = await runPreviewedParent({ ...FILES, "deep/claim.yaml": claim });
  const comment = await agent.preview({ "clusters/prod/team.yaml": null });
  expect(comment).toMatch(/stack deep was removed, and \S+data holds data.*: deep" to the merge/);
  expect(agent.statuses).toEqual([expect.stringMatching(/^failure 2 stacks removed/)]);
});

test("a change of children.name shows the children under their new names", async () => {
  const spec = { source: { path: "envs" }, children: { folders: ["*"] } };
  const agent = await runPreviewedParent({
    ...FILES,
    "clusters/prod/envs.yaml": stackDocument("envs", spec),
    "envs/web/a.yaml": configMapText("web", "1"),
  });
  const children = { ...spec.children, name: "{name}-prod" };
  const comment = await agent.preview({
    "clusters/prod/envs.yaml": stackDocument("envs", { ...spec, children }),
  });
  expect(comment).toContain("| `web-prod` | added |");
  expect(comment).toContain("| `web` | removed |");
});

test("a child's name that is already in use fails the preview", async () => {
  const agent = await runPreviewedParent();
  const comment = await agent.preview({ "team/a.yaml": stackDocument("a", {}) });
  expect(comment).toContain("the name a is used by another stack");
  expect(agent.statuses).toEqual([expect.stringMatching(/^failure/)]);
});

test("a parent whose file cannot be read removes no child", async () => {
  const agent = await runPreviewedParent();
  expect(await agent.preview({ "team/deep.yaml": "apiVersion: [" })).not.toContain("removed");
});

test("variables from a ConfigMap are not shown if only the pull request refers to that ConfigMap", async () => {
  const agent = await runPreviewedParent();
  const metadata = { name: "foreign", namespace: "shop" };
  agent.cluster.put({ apiVersion: "v1", kind: "ConfigMap", metadata, data: { A: "private" } });
  const substitute = { vars: { B: "public" }, from: [{ kind: "ConfigMap", name: "foreign" }] };
  const comment = await agent.preview({
    "team/new.yaml": stackDocument("new", { source: { path: "new" }, substitute }),
    "new/a.yaml": configMapText("a", "${A}"),
    "new/b.yaml": configMapText("b", "${B}"),
  });
  expect(comment).toContain("public");
  expect(comment).not.toContain("private");
});

test("the comment on 120 large children fits every forge, and lists an error first", async () => {
  const agent = await runPreviewedParent({});
  const apps = Array.from({ length: 120 }, (_, index) => [
    `apps/app-${index}/a.yaml`,
    configMapText("a", "x".repeat(900)),
  ]);
  const broken = { "apps/z/a.yaml": "apiVersion: v1\nkind: ConfigMap\n" };
  const comment = await agent.preview({ ...Object.fromEntries(apps), ...broken });
  expect(comment.length).toBeLessThan(65_536);
  expect(comment).toMatch(/--- \|\n\| `z` \| added \| 1 error[^]*apps\/z\/a.yaml[^]*do not fit/);
});

test("a permission that several children lack is reported in one line, which names the command that grants it", async () => {
  const agent = await runPreviewedParent();
  const user = "system:serviceaccount:agents:lockstep";
  agent.cluster.onRequest = (line) => {
    if (!line.startsWith("dry-run ConfigMap/shop/new")) return;
    const denial = `User "${user}" cannot patch resource "configmaps" in API group "" in the namespace "shop"`;
    throw new ClusterError("forbidden", `configmaps is forbidden: ${denial}`);
  };
  const comment = await agent.preview({
    "deep/new.yaml": configMapText("new-1", "1"),
    "team/next.yaml": stackDocument("next", { source: { path: "next" } }),
    "next/new.yaml": configMapText("new-2", "1"),
  });
  expect(comment.split("\n").filter((line) => line.includes(user))).toEqual([
    expect.stringMatching(/Missing permission.*lockstep install --ref [0-9a-f]{40}/),
  ]);
  expect(agent.statuses).toEqual([expect.stringMatching(/^failure .*: 1 error/)]);
});
