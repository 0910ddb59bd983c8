import { expect, test } from "vitest";
import { CHART, SOURCE_WITH_CHARTS } from "../../../support/agent/chart-renderer.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { liveValue } from "../../../support/agent/pins.ts";
import { PLAIN_RENDERERS } from "../../../support/agent/plain-renderers.ts";

/** A child whose chart prints whether the cluster serves `api`. */
async function runChartAsking(api: string) {
  const state = { apis: ["v1"], renderCount: 0, freshReadCount: 0 };
  const manager = runFakeManager();
  let cachedApis = state.apis;
  manager.cluster.readCapabilities = async (isFresh) => {
    if (isFresh) [cachedApis, state.freshReadCount] = [state.apis, state.freshReadCount + 1];
    return { kubeVersion: "v1.34.0", apiVersions: cachedApis, unavailableGroups: [] };
  };
  const renderer = {
    markers: ["Chart.yaml"],
    resolveVersion: async ({ version }) => version,
    async prepare({ path }, context) {
      const { apiVersions } = await context.capabilities();
      async function run() {
        state.renderCount += 1;
        const text = configMapText("db", apiVersions.includes(api) ? "served" : "missing");
        return [{ path, text, isBuilt: true, hasExternalInputs: true, apiUse: { asked: [api] } }];
      }
      return { key: "", apiVersions, accessedPaths: new Set(), run };
    },
  };
  manager.hooks.renderers = [renderer, ...PLAIN_RENDERERS];
  const files = { "clusters/prod/db.yaml": stackDocument("db", { helm: { chart: CHART } }) };
  const agent = await runParent(files, { source: SOURCE_WITH_CHARTS }, manager);
  await agent.clock.advance(30_000);
  async function poll(...apis: readonly string[]) {
    state.apis = [...apis, "v1"];
    for (const callback of manager.schedules) callback();
    await agent.clock.advance(30_000);
    return [liveValue(agent.cluster, "shop/db"), state.renderCount];
  }
  return { state, poll };
}

test("a CRD that someone else installs or removes renders the chart that asks for it, without a commit", async () => {
  const { poll } = await runChartAsking("a.example/v1");
  expect(await poll("b.example/v1")).toEqual(["missing", 1]);
  expect(await poll("a.example/v1")).toEqual(["served", 2]);
  expect(await poll()).toEqual(["missing", 3]);
});

test("a chart that asks only for built-in APIs sends no request on its schedule", async () => {
  const { poll, state } = await runChartAsking("policy/v1");
  state.freshReadCount = 0;
  await poll();
  expect(state.freshReadCount).toBe(0);
});
