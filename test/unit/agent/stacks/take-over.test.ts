import { describe, expect, test } from "vitest";
import { encodeRelease } from "../../../../src/agent/source/release/helm-storage.ts";
import { LAST_APPLIED } from "../../../../src/core/model/base/control-keys.ts";
import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import { application, runArgoParent } from "../../../support/agent/argocd-parent.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { FakeHookStack } from "../../../support/agent/fake-hook-stack.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { PLAIN_RENDERERS } from "../../../support/agent/plain-renderers.ts";
import { applyObject, editObject } from "../../../support/agent/server-side-apply.ts";
import { argoHook, helmHook, hookJob } from "../../../support/manifests/hook-manifests.ts";
import { withMetadata } from "../../../support/manifests/kube-manifests.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const ARGO = "argocd-controller";
const MIGRATE = hookJob("migrate", argoHook("PreSync"));

function settings(data: JsonObject): JsonObject {
  return {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "app", namespace: "shop" },
    data,
  };
}

function withRecord(object: JsonObject): JsonObject {
  return withMetadata(object, { annotations: { [LAST_APPLIED]: JSON.stringify(object) } });
}

describe("a take-over after an edit", () => {
  const APPLIED = settings({ image: "1", size: "1" });

  test.each<[string, JsonObject, JsonObject, JsonObject, boolean]>([
    ["a value was edited", APPLIED, { size: "9" }, {}, false],
    ["Git changed another value", APPLIED, { size: "9" }, { image: "2" }, true],
    ["Git added a value", APPLIED, { size: "9" }, { added: "1" }, true],
    ["an edited image may hide a release", APPLIED, { image: "9" }, {}, true],
    ["the tool's record has Git's image", withRecord(APPLIED), { image: "9" }, {}, false],
    ["the tool's record has a removed value", withRecord(APPLIED), { size: null }, {}, false],
    [
      "the tool's record has another value",
      withRecord(APPLIED),
      { size: "9" },
      { size: "2" },
      true,
    ],
  ])("if %s", async (_, applied, ...[edit, change, runsHook]) => {
    const stack = new FakeHookStack(["children: { from: [argocd] }"]);
    stack.create(applied, ARGO);
    stack.patch(APPLIED, { data: edit });
    stack.commit(settings({ image: "1", size: "1", ...change }), MIGRATE);
    expect((await stack.sync()).includes("+jobs/migrate")).toBe(runsHook);
  });
});

test.each([
  ["1", false],
  ["0", true],
])(
  "a HelmRelease whose record has the image %s, edited since, runs its hook: %s",
  async (image, runsHook) => {
    const manager = runFakeManager();
    const hook = hookJob("migrate", helmHook("pre-upgrade"));
    const texts = [settings({ image: "1" }), hook].map((each) => JSON.stringify(each));
    const built = texts.map((text, index) => ({
      path: `chart/templates/${index}.yaml`,
      text,
      isBuilt: true,
    }));
    manager.hooks.renderers = [
      {
        markers: ["Chart.yaml"],
        prepare: async () => ({ key: "", accessedPaths: new Set(), run: async () => built }),
      },
      ...PLAIN_RENDERERS,
    ];
    const labels = {
      "helm.toolkit.fluxcd.io/name": "web",
      "helm.toolkit.fluxcd.io/namespace": "shop",
    };
    const applied = withMetadata(settings({ image }), { labels });
    const annotations = { "meta.helm.sh/release-name": "web" };
    const live = applyObject(undefined, withMetadata(applied, { annotations }), "helm-controller");
    manager.cluster.put(editObject(live, "kubectl-set", { data: { image: "9" } }));
    manager.cluster.put({
      apiVersion: "v1",
      kind: "Secret",
      metadata: {
        name: "sh.helm.release.v1.web.v3",
        namespace: "shop",
        labels: { owner: "helm", name: "web", version: "3", status: "deployed" },
      },
      data: { release: await encodeRelease({ manifest: JSON.stringify(applied) }) },
    });
    const sourceRef = { kind: "GitRepository", name: "flux-system", namespace: "flux-system" };
    const release = {
      apiVersion: "helm.toolkit.fluxcd.io/v2",
      kind: "HelmRelease",
      metadata: { name: "web", namespace: "shop" },
      spec: { chart: { spec: { chart: "chart", sourceRef } } },
    };
    const files = {
      "clusters/prod/web.yaml": JSON.stringify(release),
      "chart/Chart.yaml": "name: web",
    };
    const agent = await runParent(files, { children: { from: ["flux"] } }, manager);
    expect(agent.has("Job.batch/shop/migrate")).toBe(runsHook);
    expect(agent.cluster.objects.get(keyFrom("ConfigMap/shop/app"))?.["data"]).toEqual({
      image: runsHook ? "9" : "1",
    });
  },
);

describe("a manual Application at the take-over", () => {
  async function takeOver(live: JsonObject) {
    const manager = runFakeManager();
    manager.cluster.put(live);
    const files = {
      "clusters/prod/web.yaml": application("web", { syncPolicy: {} }),
      "web/a.yaml": JSON.stringify(settings({ x: "1" })),
    };
    const agent = await runArgoParent(files, {}, manager);
    await agent.clock.advance(20_000);
    return agent;
  }
  const SYNCED = applyObject(undefined, settings({ x: "1" }), ARGO);

  test("needs no approval if it is unchanged, but does for its next commit", async () => {
    const agent = await takeOver(SYNCED);
    expect(agent.statusOf("web")?.inSync).toBe(true);
    await agent.push({ "web/a.yaml": configMapText("app", "2") });
    expect(agent.values()).toEqual({ app: "1" });
  });

  test.each([
    ["a commit waits", applyObject(undefined, settings({ x: "0" }), ARGO)],
    ["a value was added", editObject(SYNCED, "kubectl-edit", { data: { y: "1" } })],
  ])("waits for approval if %s", async (_, live) => {
    const agent = await takeOver(live);
    expect(agent.statusOf("web")?.approval).toBeDefined();
    expect(agent.cluster.objects.get(keyFrom("ConfigMap/shop/app"))).toEqual(live);
  });
});

test("a commit that the tool has not synced is out of sync, and only an edit is drift", async () => {
  const stack = new FakeHookStack(["children: { from: [argocd] }", "mode: observe"]);
  stack.create(settings({ image: "1", size: "1" }), ARGO);
  stack.commit(settings({ image: "2", size: "1" }));
  await stack.sync({ inSync: false });
  expect(stack.reconciler.status.drift).toEqual([]);
  stack.patch(settings({}), { data: { size: "9" } });
  stack.restart();
  await stack.sync({ inSync: false });
  expect(stack.reconciler.status.drift).toMatchObject([{ path: "/data/size" }]);
});

test.each([
  [{}, "migrate"],
  [{ team: "db" }, undefined],
])("a hook Job with the labels %j gets the job-name %s", async (labels, name) => {
  const stack = new FakeHookStack();
  stack.commit(settings({}), withMetadata(MIGRATE, { labels }));
  await stack.sync();
  expect(objectAt(stack.find(MIGRATE), "metadata", "labels")?.["job-name"]).toBe(name);
});
