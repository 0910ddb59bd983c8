import { describe, expect, test } from "vitest";
import { type JsonObject, valueAt } from "../../../../src/core/model/object/json.ts";
import { application } from "../../../support/agent/argocd-parent.ts";
import { SOURCE_WITH_CHARTS } from "../../../support/agent/chart-renderer.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { chartRepository, helmRelease, yamlOf } from "../../../support/agent/tool-repository.ts";
import { kustomization } from "../../../support/stack/flux-objects.ts";

const SETTINGS = { source: SOURCE_WITH_CHARTS, children: { from: ["flux", "argocd"] } };
const DECLARATIONS = {
  Application: application("web"),
  Kustomization: yamlOf(kustomization("web")),
};

function configMap(name: string, x: string, annotations: JsonObject = {}): JsonObject {
  const metadata = { name, namespace: "shop", annotations };
  return { apiVersion: "v1", kind: "ConfigMap", metadata, data: { x } };
}

function job(name: string, image: string, annotations: JsonObject): JsonObject {
  const spec = { template: { spec: { containers: [{ name, image }] } } };
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { name, namespace: "shop", annotations },
    spec,
  };
}

/** Runs the child `web`. `sync` completes its Jobs, and returns its writes since the last call. */
async function runChild(kind: keyof typeof DECLARATIONS, objects: readonly JsonObject[]) {
  const manager = runFakeManager();
  const writes: string[] = [];
  manager.cluster.onRequest = (line) => {
    const [, verb, name] = /^(apply|delete) \S+\/shop\/(.+)$/.exec(line) ?? [];
    if (verb !== undefined) writes.push(`${verb} ${name}`);
  };
  const files = {
    "clusters/prod/web.yaml": DECLARATIONS[kind],
    "web/all.yaml": yamlOf(...objects),
  };
  const agent = await runParent(files, SETTINGS, manager);
  async function sync(...changed: readonly JsonObject[]): Promise<readonly string[]> {
    if (changed.length > 0) await agent.push({ "web/all.yaml": yamlOf(...changed) });
    for (let round = 0; round < 4; round += 1) {
      for (const each of agent.cluster.objects.values()) {
        if (each["kind"] !== "Job" || each["status"] !== undefined) continue;
        agent.cluster.put({
          ...each,
          status: { conditions: [{ type: "Complete", status: "True" }] },
        });
      }
      await agent.clock.advance(6_000);
    }
    expect(agent.statusOf("web")?.inSync).toBe(true);
    return writes.splice(0);
  }
  return { agent, sync };
}

describe("under an Application", () => {
  test.each(["pre-install", "pre-upgrade"])("%s hooks run first on every sync", async (event) => {
    const hook = { "helm.sh/hook": event };
    function release(version: string, appVersion = version): readonly JsonObject[] {
      return [
        configMap("app", appVersion),
        configMap("settings", version, hook),
        job("migrate", `db:${version}`, hook),
      ];
    }
    const { sync } = await runChild("Application", release("1"));
    expect(await sync()).toEqual(["apply settings", "apply migrate", "apply app"]);
    expect(await sync(...release("2"))).toEqual([
      "apply settings",
      "delete migrate",
      "apply migrate",
      "apply app",
    ]);
    expect(await sync(...release("2", "3"))).toEqual([
      "delete migrate",
      "apply migrate",
      "apply app",
    ]);
    expect(await sync()).toEqual([]);
  });

  test("an install hook that may hold data is kept when Git drops it", async () => {
    const hook = configMap("seed", "1", { "helm.sh/hook": "pre-install" });
    const { agent, sync } = await runChild("Application", [configMap("app", "1"), hook]);
    await sync();
    await agent.push({ "web/all.yaml": yamlOf(configMap("app", "2")) });
    await agent.clock.advance(20_000);
    expect(agent.has("ConfigMap/shop/seed")).toBe(true);
    expect(JSON.stringify(agent.statusOf("web")?.orphans)).toContain("may hold data");
  });
});

test("under a Kustomization, an object with a hook annotation is an ordinary object", async () => {
  const objects = [
    configMap("app", "1"),
    configMap("cleaned", "1", {
      "helm.sh/hook": "pre-install",
      "helm.sh/hook-delete-policy": "hook-succeeded",
    }),
    configMap("seed", "1", { "helm.sh/hook": "pre-install" }),
    configMap("skipped", "1", { "argocd.argoproj.io/hook": "Skip" }),
    configMap("uninstall", "1", { "helm.sh/hook": "pre-delete" }),
  ];
  const { sync } = await runChild("Kustomization", objects);
  expect((await sync()).toSorted()).toEqual(
    ["app", "cleaned", "seed", "skipped", "uninstall"].map((name) => `apply ${name}`),
  );
  expect(await sync(...objects.toSpliced(2, 1))).toEqual(["delete seed"]);
});

test.each(["web", "clusters/prod"])(
  "a HelmRelease in the plain folder %s gets off and yes as strings",
  async (folder) => {
    const release = yamlOf(chartRepository(), helmRelease("cache", { values: "VALUES" }));
    const agent = await runParent(
      {
        "clusters/prod/web.yaml": DECLARATIONS.Kustomization,
        "clusters/prod/own.yaml": `${yamlOf(configMap("own", "1"))}immutable: no\n`,
        "web/app.yaml": yamlOf(configMap("app", "1")),
        [`${folder}/cache.yaml`]: release.replace("VALUES", "\n    gzip: off\n    appendonly: yes"),
      },
      SETTINGS,
    );
    const child = agent.registry.children.tree.stacks.find(
      ({ parent }) => parent?.tool?.id.name === "cache",
    );
    expect(child?.helm.values).toEqual({ gzip: "off", appendonly: "yes" });
    expect(valueAt(agent.cluster.objects.get("ConfigMap/shop/own"), "immutable")).toBe(false);
  },
);
