import * as fc from "fast-check";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { application, REPOSITORY } from "../support/agent/argocd-parent.ts";
import { CHART_RENDERER, SOURCE_WITH_CHARTS } from "../support/agent/chart-renderer.ts";
import { runParent } from "../support/agent/child-stacks.ts";
import { runFakeManager } from "../support/agent/fake-manager.ts";
import { configMapText, openFakeStack } from "../support/agent/fake-stack.ts";
import { PLAIN_RENDERERS } from "../support/agent/plain-renderers.ts";
import { runFakeCommand } from "../support/cli/fake-command.ts";
import { propertyRuns } from "../support/runner/property-runs.ts";

const RENDERERS = [CHART_RENDERER, ...PLAIN_RENDERERS];
const FILES = {
  "top.yaml": configMapText("top", "1"),
  "runbooks/reset.yaml": configMapText("reset", "1"),
  "env/values.yaml": "x: from-git",
  "web/a.yaml": configMapText("a", "1"),
  "web/b.yaml": configMapText("b", "1"),
  "web/deep/c.yaml": configMapText("c", "1"),
  "more/d.yaml": configMapText("d", "1"),
};

const VALUES = { ...REPOSITORY, ref: "values" };
const CHART = { repoURL: "registry.example/charts", chart: "db", targetRevision: "1.0.0" };
const WITH_VALUES = { ...CHART, helm: { valueFiles: ["$values/env/values.yaml"] } };

const folder = fc
  .record({
    path: fc.constantFrom("web", "./web/", "more", "."),
    directory: fc.record(
      {
        recurse: fc.boolean(),
        include: fc.constantFrom("*.yaml", "{a,top,d}.yaml"),
      },
      { requiredKeys: [] },
    ),
  })
  .map(({ path, directory }) => ({
    ...REPOSITORY,
    path,
    directory: { ...directory, exclude: "{clusters,env}/*" },
  }));
const chart = fc.constantFrom(CHART, WITH_VALUES, {
  ...CHART,
  helm: { releaseName: "other", valuesObject: { x: "inline" } },
});
const sources = fc
  .tuple(fc.option(chart, { freq: 3 }), fc.option(folder, { freq: 2 }))
  .filter((each) => each.some(Boolean))
  .map((each) => [...each.filter(Boolean), VALUES]);

/** The ConfigMaps that an agent with this stack applies. */
async function apply(files: Record<string, string>, stack: object, hooks = {}) {
  const manager = runFakeManager();
  Object.assign(manager.hooks, { renderers: RENDERERS, ...hooks });
  const agent = await runParent(files, stack, manager);
  await agent.uninstall();
  return [...agent.cluster.objects.values()]
    .filter(({ kind, metadata }) => kind === "ConfigMap" && metadata.namespace !== "agents")
    .map(({ metadata, data }) => `${metadata.namespace}/${metadata.name}=${data.x}`)
    .toSorted();
}

async function importApplication(text: string) {
  const fake = openFakeStack();
  fake.source.commit(FILES);
  const written = new Map<string, string>();
  async function createFile(path: string, content: string): Promise<[]> {
    written.set(path, content);
    return [];
  }
  await runFakeCommand(fake, "init --from argocd -f live.yaml", {
    files: { "live.yaml": text },
    overrides: { createFile, createPrivateFile: createFile, openRenderers: () => RENDERERS },
  });
  const { cluster, stacks, withheldValuesFile } = parse(written.get("agent.config.yaml"));
  const withheld = JSON.parse(written.get(withheldValuesFile) ?? "{}");
  // The fake cluster lacks the namespace `default`, which would hide objects of the stack's own.
  const { name: _, namespace: __, ...stack } = stacks[0];
  // The fake renderer contacts no host, and the fake server knows the repository by this address.
  const source = { ...stack.source, url: SOURCE_WITH_CHARTS.url };
  return apply(
    FILES,
    { ...stack, source, mode: "enforce" },
    { cluster: { argocd: cluster.argocd }, withheld },
  );
}

test("an imported Application gives the same objects as the same one in Git", async () => {
  const property = fc.property(sources, async (list) => {
    const text = application("web", { source: undefined, sources: list });
    const parent = { source: SOURCE_WITH_CHARTS, children: { from: ["argocd"] } };
    const asChild = await apply({ ...FILES, "clusters/prod/web.yaml": text }, parent);
    expect(asChild).not.toEqual([]);
    expect(await importApplication(text)).toEqual(asChild);
  });
  await fc.assert(property, {
    ...propertyRuns(100, { sample: 6 }),
    examples: [[[WITH_VALUES, VALUES]]],
  });
});
