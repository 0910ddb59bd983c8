import { expect, test } from "vitest";
import { cloneSettingsOf } from "../../../../../src/adapters/git/source-pool.ts";
import { sourceKeysOf } from "../../../../../src/core/compat/repositories.ts";
import { findRequiredSettings, withRequiredSettings } from "../../../../../src/core/init/needs.ts";
import { invariant } from "../../../../../src/core/model/base/invariant.ts";
import { applicationSet, list, templateFor } from "../../../../support/agent/application-sets.ts";
import { application, REPOSITORY, runArgoParent } from "../../../../support/agent/argocd-parent.ts";
import { SOURCE_WITH_CHARTS } from "../../../../support/agent/chart-renderer.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";

const directory = { exclude: "draft.yaml" };
const FILES = {
  "clusters/prod/root.yaml": application("root", {
    source: { ...REPOSITORY, path: "clusters/prod", directory },
  }),
  "clusters/prod/draft.yaml": application("draft"),
  "clusters/prod/web.yaml": application("web"),
  "draft/a.yaml": configMapText("draft", "1"),
  "web/a.yaml": configMapText("web", "1"),
};

// The root Application is the one whose source is the top-level stack's own folder.
// `values()` maps the name of each ConfigMap in the namespace `shop` to its value.
test("a top-level stack runs no child until it selects the same files as its root Application", async () => {
  const agent = await runArgoParent(FILES);
  expect(agent.values()).toEqual({});
  expect(agent.problemsOf("draft")).toEqual([expect.stringContaining("source.directory")]);

  // Derive the source settings as `lockstep init` does.
  const needs = findRequiredSettings(agent.registry.children.tree, [], undefined);
  const { source } = withRequiredSettings(
    { source: SOURCE_WITH_CHARTS },
    { ...needs, aliases: [] },
  );
  expect((await runArgoParent(FILES, { source })).values()).toEqual({ web: "1" });
});

function withSubfolder(recurse: boolean): Record<string, string> {
  const source = { ...REPOSITORY, path: "clusters/prod", directory: { recurse } };
  return {
    "clusters/prod/root.yaml": application("root", { source }),
    "clusters/prod/own.yaml": configMapText("own", "1"),
    "clusters/prod/old/draft.yaml": application("draft"),
    "clusters/prod/old/old.yaml": configMapText("old", "1"),
    "draft/a.yaml": configMapText("draft", "1"),
  };
}

test.each([
  [false, { own: "1" }],
  [true, { own: "1", old: "1", draft: "1" }],
])(
  "with recurse: %s in its root Application, a top-level stack applies %j",
  async (recurse, values) => {
    expect((await runArgoParent(withSubfolder(recurse))).values()).toEqual(values);
  },
);

test("a top-level stack whose recurse contradicts its root Application runs no child", async () => {
  const source = { ...SOURCE_WITH_CHARTS, directory: { recurse: true } };
  const agent = await runArgoParent(withSubfolder(false), { source });
  expect(agent.problemsOf("draft")).toEqual([expect.stringContaining("source.directory")]);
});

test("init copies the settings of a generated Application for the stack's own folder", async () => {
  const template = templateFor("{{name}}", "clusters/prod", {
    destination: { name: "in-cluster", namespace: "argocd" },
  });
  const set = applicationSet({ generators: [list({ name: "root" })], template });
  const agent = await runArgoParent({ "clusters/prod/set.yaml": set });
  expect(
    findRequiredSettings(agent.registry.children.tree, [], undefined).selfSettings,
  ).toMatchObject({
    namespace: "argocd",
    helm: { releaseName: "root" },
  });
});

test.each([
  ["master", true],
  ["refs/heads/master", true],
  ["v1", false],
])(
  "the revision %s of a local checkout counts as the parent's own source: %s",
  async (revision, isParentSource) => {
    const stack = (await runArgoParent({})).configOf("prod");
    invariant(stack !== undefined, "the stack is configured");
    const localStack = { ...stack, source: { ...stack.source, url: "/checkout" } };
    const childSource = { url: "/checkout", revision };
    expect(sourceKeysOf(childSource, localStack)).toEqual(isParentSource ? {} : childSource);
  },
);

test("the error for a name clash explains that the root Application follows another revision", async () => {
  const source = { ...REPOSITORY, path: "clusters/prod", targetRevision: "stable" };
  const files = {
    "clusters/prod/root.yaml": application("root", { source }),
    "clusters/prod/web.yaml": application("web"),
    "web/a.yaml": configMapText("web", "1"),
  };
  const allow = { repositories: [SOURCE_WITH_CHARTS.url] };
  const agent = await runArgoParent(files, { children: { allow } });
  expect(agent.registry.children.tree?.children.get("root")?.rejected).toMatchObject([
    {
      what: expect.stringMatching(
        /web is used by another stack, because .*root follows revision stable/,
      ),
      expected: expect.stringContaining("--ref stable"),
    },
  ]);
});

test("the Applications of the root's repository and branch share its clone", async () => {
  const agent = await runArgoParent({
    "clusters/prod/web.yaml": application("web"),
    "web/map.yaml": configMapText("web", "1"),
  });
  const [root, web] = ["prod", "web"].map((name) =>
    JSON.stringify(cloneSettingsOf(agent.configOf(name).source)),
  );
  expect(web).toBe(root);
});

test("a kustomization that the root's own does not list holds no removal", async () => {
  const agent = await runArgoParent({
    "clusters/prod/kustomization.yaml": "resources: []",
    "clusters/prod/old/kustomization.yaml": "resources: [old.yaml]",
    "clusters/prod/old/old.yaml": application("old"),
  });
  expect(agent.statusOf("prod")?.inSync).toBe(true);
  expect(agent.statusText("prod")).not.toContain("does not refer to this one");
});

function setOf(...names: readonly string[]): Record<string, string> {
  const generators = [list(...names.map((name) => ({ name })))];
  const template = templateFor("{{name}}", "{{name}}");
  return { "clusters/prod/set.yaml": applicationSet({ generators, template }) };
}

test("a generated Application with an invalid name holds only removals", async () => {
  const agent = await runArgoParent({
    ...setOf("draft"),
    "draft/a.yaml": configMapText("draft", "1"),
    "web/a.yaml": configMapText("web", "1"),
  });
  await agent.push(setOf("Draft", "web"));
  await agent.clock.advance(120_000);
  expect(agent.values()).toEqual({ draft: "1", web: "1" });
  expect(JSON.stringify([...agent.registry.children.tree.children])).toContain("invalid name");
});

test("a root that leaves the configuration deletes nothing", async () => {
  const { spec } = JSON.parse(applicationSet());
  const roots = [
    {
      kind: "Application",
      name: "web",
      namespace: "argocd",
      spec: JSON.parse(application("web")).spec,
    },
    { kind: "ApplicationSet", name: "apps", namespace: "argocd", spec },
  ];
  const { path: _, ...source } = SOURCE_WITH_CHARTS;
  const files = { ...FILES, "apps/db/a.yaml": configMapText("db", "1") };
  const agent = await runArgoParent(files, { source, children: { roots } });
  expect(agent.values()).toEqual({ db: "1", web: "1" });
  expect(agent.statusOf("prod")?.inSync).toBe(true);

  const other = { ...roots[0], name: "draft", spec: JSON.parse(application("draft")).spec };
  await agent.install({ prod: { source, children: { from: ["argocd"], roots: [other] } } });
  await agent.clock.advance(120_000);
  expect(agent.values()).toEqual({ db: "1", draft: "1", web: "1" });
  expect(agent.configOf("web")).toBeUndefined();
});
