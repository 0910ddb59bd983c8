// In the test workspace, the stack `prod` has the children `shop` and `web` (folders of /apps) and
// `team`. `team` has the child `db`, whose manifests are in values/db.

import { writeFileSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import {
  FAMILY_FILES,
  openFamilyWorkspace,
  settings,
} from "../../../support/cli/children-workspace.ts";
import { runInProcess } from "../../../support/cli/run-in-process.ts";
import { serve } from "../../../support/network/chart-servers.ts";

/** Writes the workspace's files, with `changes`, to checkout/. Returns a command runner. */
async function openCheckout(changes: Readonly<Record<string, string>> = {}) {
  const { folder } = await openFamilyWorkspace();
  await mkdir(join(folder, "checkout/.git"), { recursive: true });
  for (const [path, text] of Object.entries({ ...FAMILY_FILES, ...changes })) {
    await mkdir(dirname(join(folder, "checkout", path)), { recursive: true });
    await writeFile(join(folder, "checkout", path), text);
  }
  return async (commandLine: string) => runInProcess(commandLine.split(" "), { folder });
}

test.for([
  ["validate checkout", "6 objects in 5 stacks"],
  ["validate checkout/clusters/prod", "6 objects in 5 stacks"],
  ["validate checkout/apps/web", "2 objects in 1 stack"],
  ["validate checkout/apps", "4 objects in 2 stacks"],
  ["validate checkout/team", "2 objects in 2 stacks"],
  ["validate checkout/values/db", "2 objects in 1 stack"],
  ["validate checkout --stack team", "2 objects in 2 stacks"],
  ["validate checkout --stack db", "2 objects in 1 stack"],
  ["validate checkout -n web", "2 objects in 1 stack"],
] as const)("%s covers %s, with their created namespaces", async ([commandLine, counts]) => {
  const run = await openCheckout();
  expect(await run(commandLine)).toMatchObject({ code: 0, stdout: `${counts}, no errors\n` });
});

test("graph --path reads a working tree, with its children", async () => {
  const run = await openCheckout({ "apps/web/uncommitted.yaml": settings("a", "uncommitted") });
  expect((await run("graph --path checkout")).stdout).toMatch(/stack web\n[^]*uncommitted/);
  expect((await run("graph web --path checkout")).stdout).toMatch(/^stack web\n[^]*uncommitted/);
  expect((await run("graph")).stdout).not.toContain("uncommitted");
  expect(await run("graph --path missing")).toMatchObject({ code: 2 });
});

test("a name that is no folder selects a stack", async () => {
  const run = await openCheckout();
  const expected = await run("validate --stack web");
  expect(expected.code).toBe(0);
  expect(await run("validate web")).toEqual(expected);
});

test("a child's folder is validated without the errors of its siblings", async () => {
  const run = await openCheckout({ "apps/web/more/broken.yaml": `${settings("web")}  - x\n` });
  const stderr = expect.stringContaining("apps/web/more/broken.yaml:");
  expect(await run("validate checkout/apps/web")).toMatchObject({ code: 2, stderr });
  expect(await run("validate checkout/apps/web/more")).toMatchObject({ code: 2, stderr });
  expect(await run("validate checkout/apps/shop")).toMatchObject({ code: 0 });
});

test("a Stack document in a child's folder gets the advice to move it", async () => {
  const document = stackDocument("web", { source: { path: "apps/web" }, dependsOn: ["shop"] });
  const run = await openCheckout({ "apps/web/stack.yaml": document });
  const advice = /stack.yaml:1.*move the document under the source.path of its parent, stack prod/;
  expect(await run("validate checkout")).toMatchObject({ stderr: expect.stringMatching(advice) });
});

function parent(children: object) {
  const spec = {
    source: { path: "values/db" },
    children: { folders: ["/o/*/prod"], ...children },
  };
  return { "clusters/prod/envs.yaml": stackDocument("envs", spec) };
}

test("folders of one name are rejected until their children are named after the wildcard", async () => {
  const files = { "o/a/prod/x.yaml": settings("a"), "o/b/prod/x.yaml": settings("b") };
  const before = await openCheckout({ ...files, ...parent({}) });
  expect((await before("validate checkout")).stderr).toContain("children.nameFrom: wildcard");
  const after = await openCheckout({ ...files, ...parent({ nameFrom: "wildcard" }) });
  expect(await after("validate checkout -n b")).toMatchObject({ code: 0 });
});

test("a name that another parent's child has is rejected until a pattern sets them apart", async () => {
  const files = { "o/web/prod/x.yaml": settings("a") };
  const before = await openCheckout({ ...files, ...parent({ nameFrom: "wildcard" }) });
  const remedy = 'children.name in stack envs, such as "{name}-envs"';
  expect((await before("validate checkout")).stderr).toContain(remedy);
  const children = { nameFrom: "wildcard", name: "{name}-envs" };
  const after = await openCheckout({ ...files, ...parent(children) });
  expect(await after("validate checkout -n web-envs")).toMatchObject({ code: 0 });
});

test("a pattern for names needs {name} once, and must give valid names", async () => {
  const patterns = [
    "a",
    "{name}{name}",
    "{name}-",
    "{name}.a",
    "{stack}-{name}",
    `{name}${"a".repeat(40)}`,
  ];
  const documents = patterns.map((name, index) => [
    `clusters/prod/p${index}.yaml`,
    stackDocument(`p${index}`, { source: { path: "values/db" }, children: { name } }),
  ]);
  const { stderr } = await (await openCheckout(Object.fromEntries(documents)))("validate checkout");
  expect(stderr.match(/is not a valid name pattern/g)).toHaveLength(patterns.length);
});

test("a folder that no stack reads is an error", async () => {
  const run = await openCheckout({ "docs/README.md": "" });
  await expect(run("validate checkout/docs")).rejects.toThrow("no stack has the path docs");
});

test("each invalid declaration is reported with its location, and the other children are still validated", async () => {
  const run = await openCheckout({
    "clusters/prod/key.yaml": stackDocument("key", { verify: {} }),
    "clusters/prod/lost.yaml": stackDocument("lost", { source: { path: "nowhere" } }),
    "team/taken.yaml": stackDocument("prod", { source: { path: "values/db" } }),
    "apps/web/settings.yaml": `${settings("web")}  - x\n`,
  });
  const { code, stderr } = await run("validate checkout");
  expect(code).toBe(2);
  expect(stderr).toMatch(/clusters\/prod\/key.yaml:1.*cannot set "spec.verify"/);
  expect(stderr).toMatch(/clusters\/prod\/lost.yaml.*has no folder or file nowhere/);
  expect(stderr).toMatch(/team\/taken.yaml:1.*the name prod is used/);
  expect(stderr).toContain("apps/web/settings.yaml:");
  expect(await run("validate checkout --stack shop")).toMatchObject({ code: 0 });
});

test("an error about a chart names each Stack document that declares it", async () => {
  const helm = { chart: { repository: "https://charts.example", name: "db", version: "1.0.0" } };
  const run = await openCheckout({
    "clusters/prod/charts.yaml": ["one", "two"]
      .map((name) => stackDocument(name, { namespace: name, helm }))
      .join("\n---\n"),
  });
  const { code, stderr } = await run("validate checkout");
  const error = /charts.yaml:\d+:\d+: helm.chart: downloads from charts.example are not allowed/g;
  expect([code, new Set(stderr.match(error)).size]).toEqual([2, 2]);
});

test("an error about the chart of a configured stack names the stack", async () => {
  const { configure, folder } = await openFamilyWorkspace();
  const { host } = await serve((_, response) => response.writeHead(404).end());
  const chart = { repository: `http://${host}`, name: "db", version: "1.0.0" };
  await configure({ children: undefined, namespace: "db", helm: { chart } });
  const { code, stderr } = await runInProcess(["validate"], { folder });
  expect(stderr).toContain("stack prod: helm.chart: ");
  expect(code).toBe(2);
});

test.for([
  ["an unknown name", "nothing", "names nothing, but no stack has this name"],
  ["a cycle", "extra", "forms a cycle"],
] as const)("%s in dependsOn is an error", async ([, target, error]) => {
  const spec = { namespace: "extra", source: { path: "values/db" }, dependsOn: ["web", target] };
  const run = await openCheckout({ "clusters/prod/extra.yaml": stackDocument("extra", spec) });
  const { code, stderr } = await run("validate checkout");
  expect(code).toBe(2);
  expect(stderr).toContain(`spec.dependsOn of stack extra ${error}`);
});

test("children and grandchildren stay at their parent's commit while the branch moves", async () => {
  const { commit, firstCommit, folder, repository } = await openFamilyWorkspace();
  const branch = join(repository, "refs/heads/main");
  const later = await commit({ "values/db/settings.yaml": settings("2") });
  await writeFile(branch, firstCommit);
  const { stdout } = await runInProcess(["graph", "-o", "json"], {
    folder,
    // Moves the branch whenever a child opens its source, which is after `prod` has read the tip.
    onOpenSource: (stack) => {
      if (stack !== "prod") writeFileSync(branch, later);
    },
  });
  const { stacks }: { stacks: { revision: string }[] } = JSON.parse(stdout);
  expect(stacks.map(({ revision }) => revision)).toEqual(Array(5).fill(firstCommit));
});

test("the error for an unknown stack name suggests the name of a child", async () => {
  const run = await openCheckout();
  const { code, stderr } = await run("validate checkout --stack shpo");
  expect(code).toBe(2);
  expect(stderr).toContain("unknown stack shpo; did you mean shop?");
});

test("a child of an invalid parent is reported with the parent's errors", async () => {
  const run = await openCheckout({ "team/broken.yaml": "kind: [" });
  const { code, stderr } = await run("validate checkout --stack db");
  expect(code).toBe(2);
  expect(stderr).toContain("team/broken.yaml:");
});

test.for([
  ["run --stack web", "a child runs only with its parent"],
  ["init . --children /apps/** --dry-run", "is not a valid folder pattern"],
  ["init --from flux --children /apps/*", "cannot be combined with --from"],
] as const)("%s is rejected", async ([commandLine, message]) => {
  const run = await openCheckout();
  expect(await run(commandLine)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining(message),
  });
});
