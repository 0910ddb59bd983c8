import { expect, test } from "vitest";
import { stackDocument } from "../../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import { FILES, runPreviewedParent } from "../../../../support/agent/previewed-parent.ts";

// In `FILES`, `prod` has the children `a`, `b` and `team`, and `team` has the child `deep`.
// `reconfigure` restarts the preview publisher, and `rendered` lists the stacks that it rendered.

const NEW_PATH_SPEC = { source: { path: "spare" } };
const ADDED_CHILD = { "team/new.yaml": stackDocument("new", NEW_PATH_SPEC) };
const FILES_WITH_NEW_PATH = { ...FILES, "spare/a.yaml": configMapText("spare", "first") };

test.each([
  ["an added child", ADDED_CHILD],
  ["a child with a new path", { "team/deep.yaml": stackDocument("deep", NEW_PATH_SPEC) }],
])(
  "the preview of %s is updated when its own files change on the base branch, but not for other files",
  async (_, changes) => {
    const agent = await runPreviewedParent(FILES_WITH_NEW_PATH);
    expect(await agent.preview(changes)).toContain("first");
    await agent.push({ "spare/a.yaml": configMapText("spare", "second") });
    await agent.publish();
    expect(agent.comments).toEqual([expect.stringContaining("second")]);
    agent.rendered.length = 0;
    await agent.push({ "apps/b/b.yaml": configMapText("b", "new") });
    await agent.publish();
    await agent.reconfigure();
    expect(agent.rendered).toEqual([]);
    await agent.push({ "spare/a.yaml": configMapText("spare", "third") });
    await agent.reconfigure();
    expect(agent.comments).toEqual([expect.stringContaining("third")]);
  },
);

// Columns: title, the initial files, the changes on the base branch, the resulting commit status.
test.each([
  ["adds the missing folder", FILES, { "spare/a.yaml": configMapText("spare", "1") }, "success"],
  [
    "breaks the child's file",
    FILES_WITH_NEW_PATH,
    { "spare/a.yaml": "apiVersion: v1\nkind: ConfigMap\n" },
    "failure",
  ],
  [
    "uses the child's name",
    FILES_WITH_NEW_PATH,
    { "apps/new/a.yaml": configMapText("a", "1") },
    "failure",
  ],
])(
  "the commit status of a pull request that adds a child changes when the base branch %s",
  async (_, files, changes, state) => {
    const agent = await runPreviewedParent(files);
    await agent.preview(ADDED_CHILD);
    await agent.push(changes);
    await agent.publish();
    expect(agent.statuses.map((each) => each.startsWith(state))).toEqual([false, true]);
  },
);

test("a refused declaration is previewed again once the administrator allows it", async () => {
  const agent = await runPreviewedParent();
  agent.repository("third").commit({ "x.yaml": configMapText("x", "1") });
  const url = "https://git.example/team/third";
  await agent.preview({ "clusters/prod/new.yaml": stackDocument("new", { source: { url } }) });
  await agent.reconfigure({ children: { ...agent.prod.children, allow: { repositories: [url] } } });
  expect(agent.statuses).toEqual([
    "failure 1 stack added: 1 error",
    "success 1 stack added: 1 to create",
  ]);
});

test("an added child is shown with its parent, declaration, repository and dependencies", async () => {
  const agent = await runPreviewedParent(FILES, { "README.md": "" });
  const spec = { source: { url: "https://git.example/team/other" }, dependsOn: ["a", "b"] };
  const comment = await agent.preview({ "team/new.yaml": stackDocument("new", spec) });
  expect(comment).toContain("| `new` | added | no objects |");
  expect(comment).toContain(
    "A child of `team`, declared by `team/new.yaml`. It reads `https://git.example/team/other, branch main`. It waits for `a`, `b`.",
  );
});
