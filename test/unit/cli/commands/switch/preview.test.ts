import { expect, test } from "vitest";
import { ClusterError } from "../../../../../src/core/model/base/errors.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { fluxController, kustomization } from "../../../../support/agent/other-agents.ts";
import { applyObject, editObject } from "../../../../support/agent/server-side-apply.ts";
import { type App, configMap, podOwner, runApps } from "../../../../support/cli/switch-preview.ts";

const OBSERVE = { mode: "observe" };
const WEB = podOwner("Deployment", "web");
const MIGRATION = podOwner("Job", "migrate", {
  annotations: { "argocd.argoproj.io/hook": "PreSync" },
});
const NO_EFFECTS = {
  restarts: [],
  hooks: [],
  removedFields: [],
  changedFields: [],
  created: [],
  deleted: [],
  blocked: [],
};

function appliedBy(manager: string, object: JsonObject, edit?: JsonObject): JsonObject {
  const live = applyObject(undefined, object, manager);
  return edit === undefined ? live : editObject(live, "kubectl-edit", edit);
}

function withPodAnnotation(object: JsonObject): JsonObject {
  const edit = { spec: { template: { metadata: { annotations: { debug: "hunter2" } } } } };
  return appliedBy("kustomize-controller", object, edit);
}

test("a cluster that matches Git has no effects, not even a hook", async () => {
  const app: App = { kind: "Application", objects: [WEB, MIGRATION] };
  const agent = await runApps([app], OBSERVE, [appliedBy("argocd-controller", WEB)]);
  expect(await agent.preview()).toMatchObject(NO_EFFECTS);
});

test("names the restart, the hook, the changed field and the new object of a commit that is not synced", async () => {
  const objects = [podOwner("Deployment", "web", {}, "web:2"), MIGRATION, configMap("new")];
  const agent = await runApps([{ kind: "Application", objects }], OBSERVE, [
    appliedBy("argocd-controller", WEB),
  ]);
  const id = "Deployment.apps/shop/web";
  expect(await agent.preview()).toMatchObject({
    ...NO_EFFECTS,
    restarts: [{ stack: "web", id }],
    hooks: [{ stack: "web", id: "Job.batch/shop/migrate" }],
    changedFields: [{ stack: "web", id }],
    created: [{ stack: "web", id: "ConfigMap/shop/new" }],
  });
});

test("a suspended stack has no effects, and blocks nothing", async () => {
  const objects = [podOwner("Deployment", "web", {}, "web:2"), MIGRATION];
  const agent = await runApps([{ kind: "Application", objects }], OBSERVE, [
    appliedBy("argocd-controller", WEB),
  ]);
  await agent.command("suspend web");
  expect(await agent.preview()).toMatchObject(NO_EFFECTS);
});

test("names the fields that go while Flux still runs, shows no value, and writes nothing", async () => {
  const secret = { ...configMap("db", {}, { a: btoa("1") }), kind: "Secret" };
  const agent = await runApps([{ kind: "Kustomization", objects: [WEB, secret] }], {}, [
    fluxController("kustomize-controller", 1),
    kustomization("web", { path: "./web" }),
    withPodAnnotation(WEB),
    appliedBy("kustomize-controller", secret, { data: { b: btoa("hunter2") } }),
  ]);
  await agent.uninstall();
  agent.cluster.requests.length = 0;
  const preview = await agent.preview();
  expect(preview.text.split("\n\n")[0]).toMatchInlineSnapshot(`
    "At the switch of 2 stacks:
      1 workload will restart:
        web: Deployment.apps/shop/web
      2 fields will go:
        web: Deployment.apps/shop/web spec.template.metadata.annotations
        web: Secret/shop/db data.b
      no hook, no field changes, nothing is created, nothing is deleted"
  `);
  expect(JSON.stringify(preview)).not.toMatch(new RegExp(`hunter2|${btoa("hunter2")}`));
  expect(agent.cluster.writes()).toEqual([]);
});

const CREATED_ONCE = { annotations: { "kustomize.toolkit.fluxcd.io/ssa": "IfNotPresent" } };

test.each<[string, App]>([
  [
    "is only created once",
    { kind: "Kustomization", objects: [podOwner("Deployment", "web", CREATED_ONCE)] },
  ],
  ["is suspended in Git", { kind: "Kustomization", spec: { suspend: true }, objects: [WEB] }],
])("an edited workload that %s does not restart", async (_, app) => {
  const live = appliedBy("kustomize-controller", podOwner("Deployment", "web", {}, "web:0"));
  const agent = await runApps([app], OBSERVE, [live]);
  expect(await agent.preview()).toMatchObject(NO_EFFECTS);
});

test("a change of a manual Application waits for its approval", async () => {
  const app: App = { kind: "Application", spec: { syncPolicy: {} } };
  const agent = await runApps([app], OBSERVE);
  expect((await agent.preview()).text).toContain("web: ConfigMap/shop/web, once it is approved\n");
});

test("names the prune that Flux's return has kept back", async () => {
  const agent = await runApps([
    { kind: "Kustomization", objects: [configMap("a"), configMap("b")] },
  ]);
  await agent.uninstall();
  agent.cluster.put(fluxController("kustomize-controller", 1));
  agent.cluster.put(kustomization("web", { path: "./web" }));
  agent.commit({ "web/all.yaml": JSON.stringify(configMap("a")) });
  expect((await agent.preview()).deleted).toEqual([{ stack: "web", id: "ConfigMap/shop/b" }]);
});

test("counts only the named stacks", async () => {
  const apps: App[] = [{ kind: "Kustomization" }, { kind: "Kustomization", name: "db" }];
  const { created, differences } = await (await runApps(apps, OBSERVE)).preview({ names: ["db"] });
  expect(created).toEqual([{ stack: "db", id: "ConfigMap/shop/db" }]);
  expect(new Set(differences.flatMap(({ stacks }) => stacks))).toEqual(new Set(["db"]));
});

test("a stack with an unsupported field cannot run", async () => {
  const app: App = { kind: "HelmRelease", spec: { upgrade: { preserveValues: true } } };
  const { blocked } = await (await runApps([app], OBSERVE)).preview();
  expect(blocked).toMatchObject([
    {
      stack: "shop-web-helm",
      code: "CannotRun",
      message: expect.stringContaining("preserveValues"),
    },
  ]);
});

test.each([
  { request: "read", dependsOn: [] },
  { request: "dry-run", dependsOn: [] },
  { request: "dry-run", dependsOn: [{ name: "db" }] },
])(
  "a stack is blocked if a $request fails, with the dependencies $dependsOn",
  async ({ request, dependsOn }) => {
    const apps: App[] = [
      { kind: "Kustomization", spec: { dependsOn }, objects: [WEB] },
      { kind: "Kustomization", name: "db" },
    ];
    const agent = await runApps(apps, OBSERVE, [withPodAnnotation(WEB)]);
    await agent.uninstall();
    agent.cluster.onRequest = (line) => {
      if (line.startsWith(`${request} Deployment`)) throw new ClusterError("forbidden", "denied");
    };
    expect((await agent.preview()).blocked).toMatchObject([{ stack: "web" }]);
  },
);

test("a stack that waits for another's take-over is counted, and is not blocked", async () => {
  const apps: App[] = [
    {
      kind: "Kustomization",
      spec: { dependsOn: [{ name: "db" }] },
      objects: [WEB, configMap("new")],
    },
    { kind: "Kustomization", name: "db" },
  ];
  const agent = await runApps(apps, OBSERVE, [withPodAnnotation(WEB)]);
  await agent.uninstall();
  expect(await agent.preview({ names: ["web"] })).toMatchObject({
    restarts: [{ id: "Deployment.apps/shop/web" }],
    removedFields: [{ id: "Deployment.apps/shop/web" }],
    created: [{ id: "ConfigMap/shop/new" }],
    blocked: [],
  });
});

test("plan leads with the same summary before a switch, and has none after it", async () => {
  const app: App = { kind: "Kustomization", objects: [WEB] };
  const before = await runApps([app], OBSERVE, [withPodAnnotation(WEB)]);
  const [summary] = (await before.preview()).text.split("\n\n");
  const [first, ...rest] = (await before.command("plan")).stdout.split("\n\n");
  expect(first).toBe(summary);
  expect(rest.join("")).toContain("observed, not written");

  const after = await runApps([app], {}, [withPodAnnotation(WEB)]);
  expect((await after.command("plan")).stdout).not.toContain("At the switch");
});

/** Flux applications with many differences, of which every one restarts. */
async function runFleet(count: number) {
  const names = Array.from({ length: count }, (_, index) => `app-${index}`);
  const specs = {
    Kustomization: {
      force: true,
      postBuild: { substitute: { A: "1" } },
      buildMetadata: ["originAnnotations"],
    },
    HelmRelease: { upgrade: { remediation: { retries: 1 } } },
  };
  const apps = names.map((name, index): App => {
    const kind = index % 2 === 0 ? "Kustomization" : "HelmRelease";
    const claim = {
      apiVersion: "v1",
      kind: "PersistentVolumeClaim",
      metadata: { name, namespace: "shop" },
    };
    const workload = podOwner(
      "Deployment",
      name,
      { labels: { "keel.sh/policy": "minor" } },
      "web:2",
    );
    return { kind, name, spec: specs[kind], objects: [workload, claim] };
  });
  const live = names.map((name) => withPodAnnotation(podOwner("Deployment", name)));
  const agent = await runApps(apps, OBSERVE, live);
  await agent.uninstall();
  return agent;
}

test("100 applications fit on one screen", async () => {
  const { differences, text } = await (await runFleet(100)).preview();
  expect(differences).toHaveLength(15);
  expect(text).toContain("100 workloads will restart");
  expect(text.trimEnd().split("\n").length).toBeLessThanOrEqual(40);
}, 60_000);

test("the full text names every object and stack, and what to do where there is no key", async () => {
  const { text } = await (await runFleet(4)).preview({ showsAll: true });
  expect(text.match(/Deployment.apps\/shop\/app-\d$/gm)).toHaveLength(4);
  expect(text).not.toMatch(/ and \d+ more/);
  expect(text).toContain("instead: ");
});
