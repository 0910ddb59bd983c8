import { expect, test } from "vitest";
import { stringify } from "yaml";
import { CHART, SOURCE_WITH_CHARTS } from "../../../support/agent/chart-renderer.ts";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { FLUX_SOURCES, helmRelease } from "../../../support/agent/flux-inputs.ts";
import { runParentWithStatefulSets } from "../../../support/agent/workload-parent.ts";

const HELM = { chart: CHART, releaseName: "a", valuesFiles: ["values.yaml"] };

test.each([
  {
    what: "a folder's manifest",
    id: "web/a",
    path: "apps/web/a.yaml",
    text: (x: string) => configMapText("a", x),
  },
  {
    what: "a chart's values file",
    id: "shop/a",
    path: "web/values.yaml",
    text: (x: string) => `x: ${x}\n`,
    files: {
      "clusters/prod/web.yaml": stackDocument("web", { source: { path: "web" }, helm: HELM }),
    },
  },
  {
    what: "a HelmRelease's values",
    id: "shop/a",
    path: "clusters/prod/a.yaml",
    text: (x: string) => stringify(JSON.parse(helmRelease("a", { values: { x } }))),
    files: FLUX_SOURCES,
    settings: { children: { from: ["flux"] } },
  },
])("a child's hot-fix is proposed in $what, and ends with the merge", async (row) => {
  const { id, path, text, files, settings } = row;
  const agent = await runParentWithStatefulSets(
    { ...files, [path]: text("git") },
    { source: SOURCE_WITH_CHARTS, ...settings },
  );
  await agent.hotfix(id);
  await agent.edit(id, { data: { x: "fix" } });
  expect(agent.proposed()).toEqual({ [path]: text("fix") });
  expect(agent.statusOf("prod")).toMatchObject({ children: { onHold: { hotfix: 1 } } });

  const observedValues = new Set<string | undefined>();
  agent.cluster.onRequest = () => void observedValues.add(agent.valueOf(id));
  for (const branch of agent.forge.branches.values()) {
    branch.editPullRequest(1, { state: "merged" });
  }
  await agent.deploy({ [path]: text("fix") });
  expect([...observedValues]).toEqual(["fix"]);
  expect(agent.statusOf("prod")?.inSync).toBe(true);
  expect(agent.notifications.filter(({ event }) => event.startsWith("hotfix"))).toMatchObject([
    { event: "hotfix" },
    { event: "hotfix-ended", summary: expect.stringContaining("merged") },
  ]);
});
