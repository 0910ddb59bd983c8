import { describe, expect, test } from "vitest";
import {
  AUTOMATED,
  application,
  REPOSITORY,
  runApplication,
  runArgoParent,
} from "../../../../support/agent/argocd-parent.ts";
import { live } from "../../../../support/agent/child-removal.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { configMapManifest, deployment } from "../../../../support/manifests/kube-manifests.ts";

const WEB_FILES = { "web/a.yaml": configMapText("a", "1") };
const WITH_FINALIZER = { finalizers: ["resources-finalizer.argocd.argoproj.io"] };

function argoAnnotation(key: string, value: string) {
  return { annotations: { [`argocd.argoproj.io/${key}`]: value } };
}

function withOptions(...syncOptions: readonly string[]) {
  return { syncPolicy: { ...AUTOMATED, syncOptions } };
}

function appWithNamespaceLabel(level: string, name = "web"): string {
  const managedNamespaceMetadata = { labels: { level } };
  const syncPolicy = {
    ...withOptions("CreateNamespace=true").syncPolicy,
    managedNamespaceMetadata,
  };
  return application(name, { syncPolicy });
}

function inWave(name: string, wave: string, spec = {}) {
  return {
    [`clusters/prod/${name}.yaml`]: application(name, spec, argoAnnotation("sync-wave", wave)),
  };
}

function argoInstallationObject(kind: string, name: string, labels = {}): string {
  const metadata = { name, labels: { "app.kubernetes.io/part-of": "argocd", ...labels } };
  return JSON.stringify({ apiVersion: "v1", kind, metadata });
}

// `runArgoParent` runs the top-level stack `prod`, which reads Argo CD objects from
// `clusters/prod`. `runApplication` does so with one Application, `web`, of the given spec.
// `values()` maps the name of each ConfigMap in the namespace `shop` to its value.

test("an app of apps runs to any depth, and no Application is applied", async () => {
  const agent = await runArgoParent({
    "clusters/prod/team.yaml": application("team"),
    "team/web.yaml": application("web"),
    ...WEB_FILES,
  });
  expect(agent.configOf("web")?.parent?.lineage).toEqual(["prod", "team"]);
  expect(agent.values()).toEqual({ a: "1" });
  expect(agent.has("Application.argoproj.io/argocd/web")).toBe(false);
});

test("a destination whose name equals cluster.name means this cluster", async () => {
  const agent = await runArgoParent({
    "clusters/prod/team.yaml": application("team"),
    "team/web.yaml": application("web", { destination: { name: "demo", namespace: "shop" } }),
    ...WEB_FILES,
  });
  expect(agent.values()).toEqual({ a: "1" });
});

test("an Application for another cluster is left out", async () => {
  const agent = await runApplication(
    { destination: { server: "https://other.example" } },
    WEB_FILES,
  );
  expect(agent.configOf("web")).toBeUndefined();
  expect(agent.registry.children.tree.children.get("prod")?.leftOut).toMatchObject([
    {
      reason:
        "its destination is the cluster https://other.example; if that is this cluster, set cluster.argocd.servers",
    },
  ]);
});

test.each([
  [{}, { manual: true }, true],
  [{ automated: { enabled: false, prune: true } }, { manual: true }, true],
  [{ syncOptions: ["Prune=false"] }, { manual: true }, false],
  [{ automated: {} }, { selfHeal: false }, false],
  [AUTOMATED, {}, true],
  [withOptions("Prune=confirm").syncPolicy, {}, false],
])(
  "the sync policy %j gives the apply settings %j, and enables pruning: %s",
  async (syncPolicy, apply, prunes) => {
    const { configOf } = await runApplication({ syncPolicy }, WEB_FILES);
    expect(configOf("web")?.apply).toEqual({ preflight: true, ...apply });
    expect(configOf("web")?.prune.isEnabled).toBe(prunes);
  },
);

test("an Application with the skip-reconcile annotation is only observed", async () => {
  const web = application("web", {}, argoAnnotation("skip-reconcile", "true"));
  const agent = await runArgoParent({ "clusters/prod/web.yaml": web, ...WEB_FILES });
  expect(agent.configOf("web")?.mode).toBe("observe");
  expect(agent.values()).toEqual({});
});

test.each([
  [{}, WITH_FINALIZER, {}],
  [
    { syncPolicy: { automated: {} } },
    { finalizers: [`${WITH_FINALIZER.finalizers[0]}/background`] },
    {},
  ],
  [{}, {}, { a: "1" }],
  [
    {},
    { ...WITH_FINALIZER, ...argoAnnotation("sync-options", "Validate=false, Prune=false") },
    { a: "1" },
  ],
  [withOptions("Delete=false"), WITH_FINALIZER, { a: "1" }],
])(
  "removing an Application with the spec %j and the metadata %j leaves the ConfigMap values %j",
  async (spec, metadata, remaining) => {
    const agent = await runArgoParent({
      "clusters/prod/web.yaml": application("web", spec, metadata),
      "clusters/prod/other.yaml": application("other"),
      "other/README.md": "",
      ...WEB_FILES,
    });
    expect(agent.values()).toEqual({ a: "1" });
    await agent.push({ "clusters/prod/web.yaml": null });
    await agent.clock.advance(120_000);
    expect(agent.values()).toEqual(remaining);
  },
);

describe("sync options", () => {
  test("an unsupported option holds the child, unless children.accept lists the field", async () => {
    const files = {
      "clusters/prod/web.yaml": application("web", withOptions("PrunePropagationPolicy=orphan")),
      ...WEB_FILES,
    };
    expect((await runArgoParent(files)).problemsOf("web")).toEqual([
      expect.stringContaining('"PrunePropagationPolicy=orphan"'),
    ]);
    const children = { accept: ["Application.spec.syncPolicy.syncOptions"] };
    expect((await runArgoParent(files, { children })).values()).toEqual({ a: "1" });
  });

  test("Replace and unknown options give a warning", async () => {
    const agent = await runApplication(
      withOptions("Replace=true", "Typo=true", "Validate=false", "PruneLast=true"),
      WEB_FILES,
    );
    expect(agent.statusText("prod")).toMatch(/Replace=true.*Typo=true/);
  });

  test("managedNamespaceMetadata keeps a namespace's labels in sync, and never deletes it", async () => {
    const agent = await runArgoParent(
      { "clusters/prod/web.yaml": appWithNamespaceLabel("a"), ...WEB_FILES },
      { prune: { allowKinds: ["Namespace"] } },
    );
    await agent.push({ "clusters/prod/web.yaml": appWithNamespaceLabel("b") });
    expect(live(agent, "Namespace/shop")).toMatchObject({ metadata: { labels: { level: "b" } } });
    await agent.push({ "clusters/prod/web.yaml": application("web") });
    await agent.clock.advance(120_000);
    expect(agent.deletes()).toEqual([]);
  });

  test("Applications with the same managedNamespaceMetadata share the namespace as they come and go", async () => {
    const agent = await runArgoParent({
      "clusters/prod/web.yaml": appWithNamespaceLabel("a"),
      "api/b.yaml": configMapText("b", "1"),
      ...WEB_FILES,
    });
    for (const [level, hasApi] of [
      ["a", true],
      ["b", true],
      ["c", false],
    ] as const) {
      await agent.push({
        "clusters/prod/web.yaml": appWithNamespaceLabel(level),
        "clusters/prod/api.yaml": hasApi ? appWithNamespaceLabel(level, "api") : null,
      });
      await agent.clock.advance(120_000);
      expect(live(agent, "Namespace/shop")).toMatchObject({ metadata: { labels: { level } } });
      expect(agent.statusOf("prod")?.inSync).toBe(true);
    }
  });
});

function deploymentFiles(image: string, memory: string): Record<string, string> {
  const containers = [{ name: "web", image, resources: { limits: { memory } } }];
  return { "web/web.yaml": JSON.stringify(deployment("web", { pod: { containers } })) };
}

function configMapFiles(x: string): Record<string, string> {
  return { "web/a.yaml": JSON.stringify(configMapManifest("a", { x, y: "1" })) };
}

describe("ignoreDifferences", () => {
  test.each([
    [{ jsonPointers: ["/spec/ports/0", "/status"] }, { pointer: "/spec/ports/0" }],
    [
      { jqPathExpressions: [".webhooks[]?.clientConfig.caBundle"] },
      { path: "/webhooks/*/clientConfig/caBundle" },
    ],
    [
      { jqPathExpressions: ['.metadata.labels["a.b/c"]', ".status"] },
      { pointer: "/metadata/labels/a.b~1c" },
    ],
    [{ jqPathExpressions: ['.data."a.b"'] }, { pointer: "/data/a.b" }],
    [{ jqPathExpressions: [".spec.rules[1].host"] }, { pointer: "/spec/rules/1/host" }],
    [
      { jqPathExpressions: ['.spec.containers[] | select(.name == "a") | .image'] },
      { path: "/spec/containers/[name=a]/image" },
    ],
    [
      { jqPathExpressions: ['.imagePullSecrets[] | select(.name | startswith("a-"))'] },
      { path: "/imagePullSecrets/[name=a-*]" },
    ],
    [
      { jqPathExpressions: ['.spec.volumes[]|select(.name|endswith("-a"))'] },
      { path: "/spec/volumes/[name=*-a]" },
    ],
    [{ managedFieldsManagers: ["scaler"] }, { path: "/*", manager: "scaler" }],
    [
      { jsonPointers: ["/a"], name: "a", namespace: "b" },
      { pointer: "/a", names: ["a"], namespaces: ["b"] },
    ],
    [
      { jsonPointers: ["/a"], group: "*", kind: "*" },
      { pointer: "/a", kinds: [] },
    ],
    [
      { jsonPointers: ["/a"], group: "", kind: "*" },
      { pointer: "/a", kinds: [], target: { group: "^$", kind: ".*" } },
    ],
  ])("the entry %j becomes the ignore rule %j", async (entry, rule) => {
    const { configOf } = await runApplication({
      ...withOptions("RespectIgnoreDifferences=true"),
      ignoreDifferences: [{ group: "apps", kind: "Deployment", ...entry }],
    });
    expect(configOf("web")?.ignore).toEqual([{ kinds: ["Deployment.apps"], names: [], ...rule }]);
  });

  test.each([
    [[], "2"],
    [["RespectIgnoreDifferences=true"], "1"],
  ])(
    "with the options %j, a commit to an ignored field leaves the value %s",
    async (options, expectedValue) => {
      const ignoreDifferences = [{ kind: "ConfigMap", jsonPointers: ["/data/x"] }];
      const agent = await runApplication(
        { ...withOptions(...options), ignoreDifferences },
        WEB_FILES,
      );
      await agent.push({ "web/a.yaml": configMapText("a", "2") });
      expect(agent.values()).toEqual({ a: expectedValue });
    },
  );

  test.each([
    [[], "512Mi"],
    [["RespectIgnoreDifferences=true"], "128Mi"],
  ])(
    "with the options %j and a jq wildcard, a new image runs with %s",
    async (options, expected) => {
      const jqPathExpressions = [".spec.template.spec.containers[].resources"];
      const ignoreDifferences = [{ group: "apps", kind: "Deployment", jqPathExpressions }];
      const agent = await runApplication(
        { ...withOptions(...options), ignoreDifferences },
        deploymentFiles("web:1", "128Mi"),
      );
      await agent.push(deploymentFiles("web:2", "512Mi"));
      expect(live(agent, "Deployment.apps/shop/web")).toHaveProperty(
        "spec.template.spec.containers",
        [{ name: "web", image: "web:2", resources: { limits: { memory: expected } } }],
      );
    },
  );

  test("a commit to a field of an ignored manager is applied, and its other fields stay", async () => {
    const ignoreDifferences = [{ kind: "ConfigMap", managedFieldsManagers: ["tuner"] }];
    const agent = await runApplication({ ignoreDifferences }, configMapFiles("1"));
    const data = { x: "9", y: "9", z: "9" };
    agent.cluster.put(editObject(live(agent, "ConfigMap/shop/a") ?? {}, "tuner", { data }));
    await agent.push(configMapFiles("2"));
    expect(live(agent, "ConfigMap/shop/a")?.["data"]).toEqual({ ...data, x: "2" });
  });

  test.each([
    ["added-1", ["own", "added-1"]],
    ["other", ["own"]],
  ])("with a jq prefix, adding the item %s to an atomic list leaves %j", async (name, names) => {
    const jqPathExpressions = ['.imagePullSecrets[] | select(.name | startswith("added-"))'];
    const account = { apiVersion: "v1", kind: "ServiceAccount", metadata: { name: "a" } };
    const agent = await runApplication(
      { ignoreDifferences: [{ kind: "ServiceAccount", jqPathExpressions }] },
      { "web/a.yaml": JSON.stringify({ ...account, imagePullSecrets: [{ name: "own" }] }) },
    );
    const imagePullSecrets = [{ name: "own" }, { name }];
    const id = "ServiceAccount/shop/a";
    agent.cluster.put(editObject(live(agent, id) ?? {}, "tuner", { imagePullSecrets }));
    await agent.clock.advance(60_000);
    expect(live(agent, id)?.["imagePullSecrets"]).toEqual(names.map((each) => ({ name: each })));
  });

  test("an entry for Argo CD's own kinds is dropped", async () => {
    const entry = { group: "argoproj.io", kind: "Application", jqPathExpressions: ["del(.a)"] };
    const agent = await runApplication({ ignoreDifferences: [entry] }, WEB_FILES);
    expect([agent.configOf("web")?.ignore, agent.values()]).toEqual([[], { a: "1" }]);
  });

  test("an entry that matches none of the Application's objects gives no warning", async () => {
    const entry = { group: "apps", kind: "StatefulSet", jqPathExpressions: [".spec.items[].kind"] };
    const agent = await runApplication({ ignoreDifferences: [entry] }, WEB_FILES);
    expect(agent.statusOf("web")).toMatchObject({ inSync: true, lints: [] });
  });

  test.each([
    ['.hooks[].terms[] | select(.key == "a)")', [{ path: "/hooks/*/terms" }]],
    [".spec.ports[] | select(.port != null) | .port", [{ path: "/spec/ports/*/port" }]],
    [".spec.replicas | select(. == 0)", [{ pointer: "/spec/replicas" }]],
    [".metadata.labels | select(. == {})", []],
  ])("the jq expression %s ignores the drift of %j, with a warning", async (expression, rules) => {
    const ignoreDifferences = [{ kind: "Service", jqPathExpressions: [expression] }];
    const { configOf, problemsOf, registry } = await runApplication({ ignoreDifferences });
    expect(problemsOf("web")).toBeUndefined();
    expect(configOf("web")?.ignore).toMatchObject(
      rules.map((each) => ({ ...each, driftOnly: true })),
    );
    expect(registry.children.tree.children.get("prod")?.warnings).toHaveLength(rules.length);
  });

  test("an unsupported jq expression is quoted in the error", async () => {
    const jqPathExpressions = [".spec.rules[] | select(.port > 1)"];
    const { problemsOf } = await runApplication({
      ...withOptions("RespectIgnoreDifferences=true"),
      ignoreDifferences: [{ kind: "Service", jqPathExpressions }],
    });
    expect(problemsOf("web")).toEqual([expect.stringContaining("select(.port > 1)")]);
  });
});

test("an Application depends on those in the previous sync wave, except manual, remote and root Applications", async () => {
  const { configOf } = await runArgoParent({
    ...inWave("first", "-1"),
    "clusters/prod/second.yaml": application("second"),
    ...inWave("manual", "2", { syncPolicy: {} }),
    ...inWave("remote", "2", { destination: { name: "other" } }),
    ...inWave("root", "2", { source: { ...REPOSITORY, path: "clusters/prod" } }),
    ...inWave("last", "10"),
  });
  const names = ["first", "second", "manual", "last"];
  expect(names.map((name) => configOf(name)?.dependsOn)).toEqual([
    undefined,
    ["first"],
    ["second"],
    ["second"],
  ]);
});

describe("a broken Application in an earlier wave", () => {
  const BROKEN = { "web/a.yaml": "kind: [" };
  const WAVES = {
    ...inWave("web", "0"),
    ...inWave("last", "1"),
    "last/b.yaml": configMapText("b", "1"),
  };

  test("holds the first installation of later waves, whose status names the earlier wave", async () => {
    const agent = await runArgoParent({ ...WAVES, ...BROKEN });
    await agent.clock.advance(10_000);
    expect(agent.values()).toEqual({});
    expect(agent.statusText("last")).toContain("earlier sync wave");
  });

  test.each(["push", "restart"] as const)(
    "does not hold later waves after a %s, once they are installed",
    async (step) => {
      const agent = await runArgoParent({ ...WAVES, ...WEB_FILES });
      await agent.clock.advance(10_000);
      await agent[step]({
        ...BROKEN,
        ...inWave("new", "2"),
        "last/b.yaml": configMapText("b", "2"),
        "new/c.yaml": configMapText("c", "1"),
      });
      await agent.clock.advance(20_000);
      expect(agent.values()).toEqual({ a: "1", b: "2", c: "1" });
    },
  );

  test("that is nested in an app of apps does not hold an installed later wave", async () => {
    const agent = await runArgoParent({
      ...WAVES,
      "web/inner.yaml": application("inner"),
      "inner/a.yaml": WEB_FILES["web/a.yaml"],
    });
    await agent.clock.advance(10_000);
    await agent.push({ "inner/a.yaml": "kind: [", "last/b.yaml": configMapText("b", "2") });
    expect(agent.values()).toEqual({ a: "1", b: "2" });
  });
});

test("the preview of a later wave says that the previous wave only observes", async () => {
  const files = {
    ...inWave("web", "0"),
    ...inWave("last", "1"),
    ...WEB_FILES,
    "last/b.yaml": configMapText("b", "1"),
  };
  const agent = await runArgoParent(files, { mode: "observe" });
  await agent.clock.advance(10_000);
  const { status } = await agent.stackOf("last").pass({ isPreview: true });
  expect(JSON.stringify(status)).toContain("it only observes");
});

test("Argo CD's own components are not applied, but other objects with its part-of label are", async () => {
  const documents = [
    argoInstallationObject("ConfigMap", "argocd-cm"),
    argoInstallationObject("Service", "cd-argocd-server", {
      "app.kubernetes.io/name": "argocd-server",
    }),
    argoInstallationObject("ConfigMap", "dashboards"),
    argoInstallationObject("Secret", "argocd-repo-secret", {
      "argocd.argoproj.io/secret-type": "repository",
    }),
    application("web", {}, { labels: { "app.kubernetes.io/part-of": "argocd" } }),
  ];
  const { has } = await runArgoParent({
    "clusters/prod/argocd.yaml": application("argocd"),
    "argocd/all.yaml": documents.join("\n---\n"),
    ...WEB_FILES,
  });
  const ids = [
    "ConfigMap/shop/argocd-cm",
    "Service/shop/cd-argocd-server",
    "ConfigMap/shop/dashboards",
    "Secret/shop/argocd-repo-secret",
    "ConfigMap/shop/a",
  ];
  expect(ids.filter(has)).toEqual(ids.slice(2));
});
