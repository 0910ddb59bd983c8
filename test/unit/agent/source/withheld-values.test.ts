import { expect, test } from "vitest";
import { previewStack } from "../../../../src/agent/operations/preview.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { application } from "../../../support/agent/argocd-parent.ts";
import { CHART_RENDERER, SOURCE_WITH_CHARTS } from "../../../support/agent/chart-renderer.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { PLAIN_RENDERERS } from "../../../support/agent/plain-renderers.ts";
import { runPreviewedParent } from "../../../support/agent/previewed-parent.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const PASSWORD = "Summer2027";
const ID = "ConfigMap/shop/web";

function openManager(withheld: JsonObject) {
  const manager = runFakeManager();
  Object.assign(manager.hooks, { renderers: [CHART_RENDERER, ...PLAIN_RENDERERS], withheld });
  return manager;
}

/** A stack whose only root is the Application `web`, with the Helm values `values`. */
function withRoot(values: string, more: JsonObject = {}): JsonObject {
  const chart = { repoURL: "registry.example/charts", chart: "db", targetRevision: "1.0.0" };
  const { spec } = JSON.parse(
    application("web", { source: { ...chart, helm: { values } }, ...more }),
  );
  const roots = [{ kind: "Application", name: "web", namespace: "argocd", spec }];
  return { source: SOURCE_WITH_CHARTS, children: { from: ["argocd"], roots } };
}

async function runWithheld(more: JsonObject = {}) {
  const withheld = { values: `x: ${PASSWORD}\nreplicas: 2`, note: PASSWORD };
  return runParent({}, withRoot("withheld(values)", more), openManager(withheld));
}

test("moving the values of a running root into the file writes no object, and holds nothing", async () => {
  const values = `x: ${PASSWORD}`;
  const agent = await runParent({}, withRoot(values), openManager({ values }));
  expect(agent.cluster.objects.get(keyFrom(ID)).data.x).toBe(PASSWORD);
  agent.declare({ prod: withRoot("withheld(values)") });
  await agent.clock.advance(20_000);
  expect(agent.events).toContain("start web");
  expect(agent.cluster.writes().filter((line) => !line.includes("/agents/"))).toEqual([]);
  expect(agent.statusOf("web")?.inSync).toBe(true);
});

test("a reverted edit shows the value in no status, state, report or manifest of the page", async () => {
  const managedNamespaceMetadata = { annotations: { note: "withheld(note)" } };
  const syncOptions = ["CreateNamespace=true"];
  const syncPolicy = { automated: { selfHeal: true }, syncOptions, managedNamespaceMetadata };
  const agent = await runWithheld({ syncPolicy });
  const { objects } = agent.cluster;
  agent.cluster.put(editObject(objects.get(keyFrom(ID)), "kubectl-edit", { data: { x: "off" } }));
  await agent.clock.advance(70_000);
  expect(objects.get(keyFrom(ID)).data.x).toBe(PASSWORD);
  expect(agent.statusOf("web")?.drift).toMatchObject([{ live: "off" }]);

  const page = agent.manager.view.read().stacks.find(({ status }) => status.name === "web");
  const states = [...objects.values()].filter(
    ({ kind, metadata }) => kind === "ConfigMap" && metadata.namespace === "agents",
  );
  const outputs = {
    status: [agent.statusOf("prod"), agent.statusOf("web")],
    states,
    reports: [...agent.world.ports.reportBranch.files],
    manifests: page.inspect(ID).readManifests(),
  };
  for (const [name, each] of Object.entries(outputs)) {
    expect.soft(JSON.stringify(each), name).not.toContain(PASSWORD);
  }
});

test("a change that waits for approval shows neither value in its diff", async () => {
  const agent = await runWithheld();
  agent.hooks.withheld = { values: "x: Winter2028" };
  await agent.install({ prod: withRoot("withheld(values)", { syncPolicy: {} }) });
  const planned = await previewStack(agent.stackOf("web"), { hasDiffs: true });
  const text = JSON.stringify([planned, agent.statusOf("web")]);
  expect(text).toContain("/data/x");
  expect(text).not.toMatch(/Summer2027|Winter2028/);
});

test("a message that quotes the value is masked", async () => {
  const files = { "clusters/prod/a.yaml": configMapText("${PW}", "1") };
  const settings = { substitute: { vars: { PW: "withheld(pw)" } } };
  const agent = await runParent({}, settings, openManager({ pw: `${PASSWORD}/x` }));
  await agent.push({
    ...files,
    "clusters/prod/b.yaml":
      "{ apiVersion: v1, kind: ConfigMap, metadata: { name: b, annotations: { lockstep.dev/mode: '${PW}' } } }",
  });
  const text = JSON.stringify(agent.statusOf("prod"));
  expect(text).toContain("(secret)");
  expect(text).not.toContain(PASSWORD);
});

test("a pull request cannot print the value", async () => {
  const settings = { substitute: { vars: { PW: "withheld(pw)" } } };
  const manager = openManager({ pw: PASSWORD });
  const agent = await runPreviewedParent(undefined, {}, { manager, settings });
  const comment = await agent.preview({ "apps/a/a.yaml": configMapText("a", "${PW:0:5}-${PW:5}") });
  expect(comment).toContain("ConfigMap");
  expect(comment).not.toMatch(/Summe|r2027/);
});
