import { expect, test } from "vitest";
import { PreviewPublisher } from "../../../../../src/agent/previews/publisher.ts";
import { PreviewRepositories } from "../../../../../src/agent/previews/repository/repository.ts";
import { runParent, stackDocument } from "../../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import { PLAIN_RENDERERS } from "../../../../support/agent/plain-renderers.ts";

const FILES = {
  "apps/a/a.yaml": configMapText("a", "old"),
  "apps/b/b.yaml": configMapText("b", "old"),
  "clusters/prod/team.yaml": stackDocument("team", {
    source: { path: "team" },
    children: { from: ["lockstep"] },
  }),
  "team/deep.yaml": stackDocument("deep", { source: { path: "deep" } }),
  "deep/deep.yaml": configMapText("deep", "old"),
  "deep/moving.yaml": configMapText("moving", "old"),
};

const CHILDREN = {
  folders: ["/apps/*"],
  from: ["lockstep"],
  allow: { repositories: ["https://git.example/team/other"] },
};

async function runPreviewedParent(files: Record<string, string> = FILES) {
  const agent = await runParent(files, { children: CHILDREN });
  const source = agent.repository("prod");
  const pulls: object[] = [];
  const comments: string[] = [];
  const statuses: string[] = [];
  const forge = {
    limits: { description: 140 },
    comment: async (_: number, body: string) => void comments.push(body),
    previews: {
      listOpen: async () => pulls,
      compare: async () => ({ mergeBase: agent.firstCommit }),
      ensureStatus: async (_pull, _context, { state, description }) =>
        void statuses.push(`${state} ${description}`),
      listComments: async () => comments.map((body, id) => ({ id, body })),
      editComment: async (_: number, { id, body }) => void comments.splice(id, 1, body),
    },
  };
  const root = agent.stackOf("prod");
  const rendered: string[] = [];
  const publisher = new PreviewPublisher(root, {
    repositories: new PreviewRepositories(),
    localStacks: agent.registry,
    openForge: () => forge,
    reportBranch: agent.world.ports.reportBranch,
    openSource: (stack) => agent.repository(stack.source.url.replace(/.*\//, "")),
    openRenderers: ({ name }) =>
      PLAIN_RENDERERS.map((renderer) => ({
        ...renderer,
        async prepare(file, context) {
          const job = await renderer.prepare(file, context);
          return { ...job, run: async () => rendered.push(name) && job.run(undefined) };
        },
      })),
  });
  root.setup.ports.log.warn = root.setup.ports.log.error = (message) =>
    expect.soft(message).toBe("");
  async function publish(): Promise<void> {
    await agent.clock.advance(11_000);
    publisher.poll();
    await publisher.publish(new AbortController().signal);
  }
  return {
    ...agent,
    comments,
    statuses,
    rendered,
    publish,
    /** Opens a pull request, in which `null` deletes a file. @returns its comment. */
    async preview(changes: Record<string, string | null>): Promise<string> {
      const { tip } = source;
      const merged = Object.entries({ "clusters/prod/README.md": "", ...files, ...changes });
      const headCommit = source.commit(
        Object.fromEntries(merged.filter(([, text]) => text !== null)),
      );
      source.tip = tip;
      pulls.push({ number: 1, headCommit });
      await publish();
      expect(agent.cluster.writes()).toEqual([]);
      return comments[0] ?? "";
    },
  };
}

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

test("only the touched child is rendered, and not again after a commit to another", async () => {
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
])("a move %s is no delete", async (_, changes) => {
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
])("the declaration %j fails, and removes nothing", async (spec, message) => {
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
  expect(comment).toMatch(/stack deep was removed, and \S+data holds data.*: prod" to the merge/);
  expect(agent.statuses).toEqual([expect.stringMatching(/^failure 2 stacks removed/)]);
});

test("a name in use fails", async () => {
  const agent = await runPreviewedParent();
  const comment = await agent.preview({ "team/a.yaml": stackDocument("a", {}) });
  expect(comment).toContain("the name a is used by another stack");
  expect(agent.statuses).toEqual([expect.stringMatching(/^failure/)]);
});

test("a parent whose file cannot be read removes no child", async () => {
  const agent = await runPreviewedParent();
  expect(await agent.preview({ "team/deep.yaml": "apiVersion: [" })).not.toContain("removed");
});

test("a child from another repository shows its objects, and no values", async () => {
  const agent = await runPreviewedParent();
  agent.repository("other").commit({ "x.yaml": configMapText("far", "private") });
  const source = { url: "https://git.example/team/other" };
  const comment = await agent.preview({ "team/far.yaml": stackDocument("far", { source }) });
  expect(comment).toMatch(/`ConfigMap\S+far` \| create/);
  expect(comment).not.toContain("private");
});

test("a source of variables that only the pull request names is not printed", async () => {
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
