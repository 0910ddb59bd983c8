import { describe, expect, test } from "vitest";
import {
  application,
  REPOSITORY,
  runApplication,
  runArgoParent,
} from "../../../../support/agent/argocd-parent.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";

// `runApplication(spec, files)` runs one Application, `web`. Its `values()` maps the name of each
// applied ConfigMap to its value. The fake Helm and kustomize render one ConfigMap, `built`, whose
// value lists their inputs.

const CHART = { repoURL: "https://registry.example/stable/", chart: "db", targetRevision: "1.2.3" };
const VALUES_SOURCE = { ...REPOSITORY, ref: "values" };
const CHART_WITH_VALUES = { ...CHART, helm: { valueFiles: ["$values/web/values.yaml"] } };

function specWithGitSource(keys: object) {
  return { source: { ...REPOSITORY, path: "web", ...keys } };
}

describe("a Helm source", () => {
  test.each([
    ["secrets://../env/a.yaml", "../env/a.yaml"],
    ["secrets://?sops!a.yaml", "optional:a.yaml"],
    ["secrets+age-import:///keys/key.txt?a.yaml", "a.yaml"],
    ["secrets+gpg-import-kubernetes://?argocd/keys#key.asc?a.yaml", "optional:a.yaml"],
  ])("reads %s of helm-secrets as %s", async (reference, path) => {
    const { configOf } = await runApplication(
      specWithGitSource({ helm: { valueFiles: [reference] } }),
    );
    expect(configOf("web")?.helm.valuesFiles).toEqual([path]);
  });

  test.each([
    [[], undefined],
    [["Application.spec.source.helm.values"], true],
  ])("with children.accept: %j, allowStoreReferences is %s", async (accept, expected) => {
    const files = { "clusters/prod/web.yaml": application("web"), "web/a.yaml": "" };
    const { configOf } = await runArgoParent(files, { children: { from: ["argocd"], accept } });
    expect(configOf("web")?.helm).toMatchObject({ releaseName: "web" });
    expect(configOf("web")?.helm.allowStoreReferences).toBe(expected);
  });

  test("marks the files that helm-secrets reads with its default backend", async () => {
    const helm = {
      valueFiles: ["a.yaml", "secrets://?b.yaml", "secrets://sops!c.yaml"],
      fileParameters: [{ name: "key", path: "secrets://d.txt" }],
    };
    const { configOf } = await runApplication(specWithGitSource({ helm }));
    expect(configOf("web")?.helm.secretFiles).toEqual(["b.yaml", "d.txt"]);
  });

  test.each([
    [CHART, "https://registry.example/stable"],
    [{ ...CHART, repoURL: "registry.example/charts" }, "oci://registry.example/charts"],
    [{ ...CHART, repoURL: "registry.example", chart: "a/db" }, "oci://registry.example/a"],
    [{ ...CHART, repoURL: "oci://registry.example/charts/db" }, "oci://registry.example/charts"],
  ])(
    "%j is a chart from %s, and its release is named after the Application",
    async (source, repository) => {
      const { configOf } = await runApplication({ source });
      expect(configOf("web")).toMatchObject({
        parent: { isChartOnly: true },
        helm: { releaseName: "web", chart: { repository, name: "db", version: "1.2.3" } },
      });
      const isOciSource = source.repoURL.startsWith("oci:");
      expect(configOf("web")?.helm.chart?.followTag).toBe(isOciSource || undefined);
    },
  );

  test("whose chart is in a different Git repository from its $values runs as a stack of the $values repository", async () => {
    const repoURL = "https://git.example/team/other";
    const helm = { valueFiles: ["prod.yaml", "$values/web/values.yaml"] };
    const targetRevision = "a".repeat(40);
    const { configOf } = await runApplication({
      sources: [VALUES_SOURCE, { repoURL, targetRevision, path: "./charts/db", helm }],
    });
    expect(configOf("web")).toMatchObject({
      parent: { isChartOnly: true, sharesCommit: true },
      helm: {
        chart: { repository: `git+${repoURL}`, name: "charts/db", version: targetRevision },
        valuesFiles: ["chart:prod.yaml", "/web/values.yaml"],
      },
    });
  });

  test("has Argo CD's values, parameters and build environment", async () => {
    const helm = {
      releaseName: "other",
      valueFiles: ["values-$ARGOCD_APP_NAMESPACE.yaml"],
      values: "a: 0\non: yes\na: 1",
      parameters: [
        { name: "twice", value: "first" },
        { name: "twice", value: "$ARGOCD_APP_NAME,$$HOME$HOME" },
        { name: "list", value: "{a,b}", forceString: true },
      ],
    };
    const { configOf } = await runApplication({ source: { ...CHART, helm } });
    expect(configOf("web")?.helm).toMatchObject({
      releaseName: "other",
      templateOnly: true,
      valuesFiles: ["chart:values-shop.yaml"],
      values: { a: 1, true: true },
      parameters: [
        { name: "twice", value: String.raw`web\,$HOME` },
        { name: "list", value: "{a,b}", forceString: true },
      ],
    });
  });

  test("uses valuesObject instead of values", async () => {
    const { configOf } = await runApplication(
      specWithGitSource({ helm: { values: "a: 1", valuesObject: { b: 2 } } }),
    );
    expect(configOf("web")?.helm.values).toEqual({ b: 2 });
  });
});

test("a kustomize source has the edits that Argo CD makes", async () => {
  const kustomize = {
    images: ["a:1", "b=host:5000/b:2", "host:5000/c@sha256:0", "d=e"],
    replicas: [{ name: "web", count: "3" }],
    commonLabels: { app: "$ARGOCD_APP_NAME" },
    commonAnnotations: { kept: "$ARGOCD_APP_NAME" },
  };
  const { configOf } = await runApplication(specWithGitSource({ kustomize }));
  expect(configOf("web")?.kustomize).toEqual({
    images: [
      { name: "a", newTag: "1" },
      { name: "b", newName: "host:5000/b", newTag: "2" },
      { name: "host:5000/c", digest: "sha256:0" },
      { name: "d", newName: "e" },
    ],
    replicas: [{ name: "web", count: 3 }],
    labels: [{ pairs: { app: "web" }, includeSelectors: true, includeTemplates: false }],
    commonAnnotations: { kept: "$ARGOCD_APP_NAME" },
    components: [],
    patches: [],
  });
});

describe("a folder", () => {
  const FILES = {
    "web/a.yaml": configMapText("a", "1"),
    "web/b.yml": configMapText("b", "1"),
    "web/upper.YAML": configMapText("upper", "1"),
    "web/sub/c.yaml": configMapText("c", "1"),
    "web/sub/Chart.yaml": "name: sub",
  };

  test.each([
    [{}, ["a", "b"]],
    [{ recurse: true, jsonnet: {} }, ["a", "b", "c"]],
    [{ recurse: true, include: "*.yaml" }, ["a", "c"]],
    [{ recurse: true, exclude: "{a.yaml,sub/*}" }, ["b"]],
    [{ exclude: "a.yaml\n*\n" }, ["a", "b"]],
    [{ include: "[a-c].y*", exclude: "b*" }, ["a"]],
  ])("with the directory settings %j applies the ConfigMaps %j", async (directory, names) => {
    const { values } = await runApplication(specWithGitSource({ directory }), FILES);
    expect(Object.keys(values()).toSorted()).toEqual(names);
  });

  test.each([
    [{}, "web/kustomization.yaml"],
    [{ helm: { releaseName: "x" } }, "web/Chart.yaml"],
  ])(
    "with both a chart and a kustomization, and the source settings %j, builds %s",
    async (keys, built) => {
      const files = { ...FILES, "web/Chart.yaml": "", "web/kustomization.yaml": "" };
      const { values } = await runApplication(specWithGitSource(keys), files);
      expect(values()).toEqual({ built });
    },
  );

  test.each([
    [{}, "web/x.jsonnet", "Jsonnet is not supported"],
    [{ directory: { recurse: true } }, "web/sub/kustomization.yaml", "is not built"],
    [{ helm: { releaseName: "x" } }, "web/values.yaml", "cannot be built with helm"],
  ])("with the source settings %j and the file %s holds the child", async (keys, path, error) => {
    const { values, statusText } = await runApplication(specWithGitSource(keys), {
      ...FILES,
      [path]: "kind: Kustomization",
    });
    expect(values()).toEqual({});
    expect(statusText("web")).toContain(error);
  });
});

describe("several sources", () => {
  test("a chart, its values and a folder are one stack", async () => {
    const agent = await runApplication(
      { sources: [{ ...REPOSITORY, path: "web" }, CHART_WITH_VALUES, VALUES_SOURCE] },
      { "web/values.yaml": "replicas: 1", "web/a.yaml": configMapText("a", "1") },
    );
    expect([...agent.registry.children.tree.byName.keys()]).toEqual(["prod", "web"]);
    expect(agent.configOf("web")?.helm.valuesFiles).toEqual(["/web/values.yaml"]);
    expect(Object.keys(agent.values()).toSorted()).toEqual(["a", "built"]);
  });

  test("additional sources become stacks that are named after the Application and the source", async () => {
    const additionalSources = [
      { ...CHART, chart: "cache" },
      { ...CHART, chart: "cache" },
      { ...REPOSITORY, path: "x/extra", kustomize: { namePrefix: "a" } },
    ];
    const { registry } = await runApplication({
      sources: [VALUES_SOURCE, CHART_WITH_VALUES, ...additionalSources],
    });
    expect([...registry.children.tree.byName.keys()].toSorted()).toEqual([
      "prod",
      "web",
      "web-cache",
      "web-cache-3",
      "web-extra",
    ]);
  });
});

test.each([
  [
    specWithGitSource({ plugin: {} }),
    "spec.source.plugin of Application argocd/web is not supported",
  ],
  [
    specWithGitSource({ helm: { valuez: "a" } }),
    "spec.source.helm.valuez of Application argocd/web is unknown",
  ],
  [specWithGitSource({ helm: { values: "a: [" } }), "of helm.values"],
  [specWithGitSource({ helm: { values: "- a" } }), "invalid helm.values"],
  [specWithGitSource({ helm: { valueFiles: ["secrets://envs/*.yaml"] } }), "a URL or a glob"],
  [specWithGitSource({ helm: { valueFiles: ["secrets://vals!a.yaml"] } }), "another backend"],
  [specWithGitSource({ helm: { valueFiles: ["secrets:///a.yaml"] } }), "own file system"],
  [specWithGitSource({ helm: { valueFiles: ["secrets+literal://a"] } }), "a URL"],
  [specWithGitSource({ helm: { namespace: "other" } }), "spec.source.helm.namespace"],
  [
    specWithGitSource({ helm: { parameters: [{ name: "a", value: "$ARGOCD_APP_REVISION" }] } }),
    "uses $ARGOCD_APP_REVISION",
  ],
  [
    specWithGitSource({ helm: { skipCrds: true }, kustomize: { namePrefix: "a" } }),
    "helm and kustomize",
  ],
  [specWithGitSource({ repoURL: "https://git.example/team/other" }), "another repository"],
  [{ source: CHART_WITH_VALUES }, "no source has this ref"],
  [{ sources: [VALUES_SOURCE] }, "no source to render"],
  [
    {
      sources: [
        VALUES_SOURCE,
        { repoURL: "https://git.example/team/other", ref: "other" },
        { ...CHART, helm: { valueFiles: ["$values/a.yaml", "$other/b.yaml"] } },
      ],
    },
    "several Git repositories",
  ],
])("%j is an error", async (spec, error) => {
  const { problemsOf } = await runApplication(spec);
  expect(problemsOf("web")).toEqual([expect.stringContaining(error)]);
});

test.each([
  [
    { helm: { version: "v4", values: "a: {b: 1}\n---\na: {c: 2}" } },
    { values: { a: { b: 1, c: 2 } } },
  ],
  [{ kustomize: { version: "v5", kubeVersion: "1.30.0" } }, { kubeVersion: "1.30.0" }],
  [{ directory: { jsonnet: { libs: ["vendor"] } } }, {}],
])("the source %j is accepted", async (source, helm) => {
  const { configOf, problemsOf } = await runApplication(specWithGitSource(source));
  expect(problemsOf("web")).toBeUndefined();
  expect(configOf("web")?.helm).toMatchObject(helm);
});

describe("a directory", () => {
  const FILES = { "web/a.yaml": configMapText("a", "1"), "web/b.yaml": configMapText("b", "1") };
  const RECURSE = specWithGitSource({ directory: { recurse: true } });

  test.each([
    ["sub/kustomization.yaml", "resources: []", { a: "1" }],
    ["sub/kustomization.yaml", "# +argocd:skip-file-rendering\nkind: Kustomization", { a: "1" }],
    ["values.yaml", "metadata: { team: shop }", { a: "1", b: "1" }],
    ["template.yaml", "x:\n  kind: {{ .kind }\n", { a: "1", b: "1" }],
  ])("skips %s with %j, and after a removal has %j", async (name, text, values) => {
    const agent = await runApplication(RECURSE, { ...FILES, [`web/${name}`]: text });
    await agent.push({ "web/b.yaml": null });
    await agent.clock.advance(120_000);
    expect(agent.values()).toEqual(values);
  });

  test("applies an object that has both a name and a generateName", async () => {
    const text =
      "apiVersion: v1\nkind: ConfigMap\nmetadata: { name: c, generateName: c- }\ndata: { x: a }";
    expect((await runApplication({}, { "web/c.yaml": text })).values()).toEqual({ c: "a" });
  });

  test.each([
    ["data: { x: old }\ndata: { x: new }", { c: "new" }],
    ["kind: ConfigMap\nmetadata: { name: d }", {}],
  ])("with the repeated keys %j applies %j", async (keys, values) => {
    const text = `apiVersion: v1\nkind: ConfigMap\nmetadata: { name: c }\n${keys}`;
    expect((await runApplication({}, { "web/c.yaml": text })).values()).toEqual(values);
  });
});

describe("Argo CD's .argocd-source override files", () => {
  const WEB_OVERRIDE_FILE = "web/.argocd-source-web.yaml";

  test("replace lists, with the Application's own file winning, and take effect when a commit changes nothing else", async () => {
    const agent = await runApplication(
      specWithGitSource({ kustomize: { images: ["a:1", "b:1"] } }),
      {
        "web/kustomization.yaml": "",
        "web/.argocd-source.yaml": "kustomize: { images: [a:2], namePrefix: p-, version: v5 }",
        "web/.argocd-source-other.yaml": "kustomize: { images: [a:9] }",
      },
    );
    expect(agent.values()).toEqual({ built: "web/kustomization.yaml a:2 p-" });
    await agent.push({ [WEB_OVERRIDE_FILE]: "kustomize: { images: [a:3] }\npath: ignored" });
    expect(agent.values()).toEqual({ built: "web/kustomization.yaml a:3 p-" });
  });

  test.each([
    "helm: { parameters: [{ name: tag, value: v2 }] }",
    "helm: { parameters: [{ name: tag, value: v2, forcestring: true }] }",
    "Helm: { valuefiles: [], Parameters: [{ Name: tag, Value: v2 }] }",
  ])("set the parameters of a chart with %s", async (text) => {
    const { values } = await runApplication(
      {},
      { "web/Chart.yaml": "", [WEB_OVERRIDE_FILE]: text },
    );
    expect(values()).toEqual({ built: "web/Chart.yaml tag=v2" });
  });

  test("select the files of a directory", async () => {
    const { values } = await runApplication(
      {},
      {
        "web/sub/a.yaml": configMapText("a", "1"),
        [WEB_OVERRIDE_FILE]: "directory: { recurse: true }",
      },
    );
    expect(values()).toEqual({ a: "1" });
  });

  test.each([
    ["helm: { releaseName: other }", "sets helm.releaseName"],
    ["plugin: { name: x }", "sets plugin"],
    ["helm: [", "cannot be parsed"],
    ["helm: { parameters: [{ value: a }] }", "invalid helm.parameters.0.name"],
  ])("with %s hold the child", async (text, error) => {
    const { values, statusText } = await runApplication(
      {},
      { "web/Chart.yaml": "", [WEB_OVERRIDE_FILE]: text },
    );
    expect(values()).toEqual({});
    expect(statusText("web")).toContain(error);
  });
});

async function runWithUser(user: string) {
  const spec = specWithGitSource({ repoURL: `https://${user}@azure.example/org/p/_git/r` });
  return runArgoParent(
    { "clusters/prod/web.yaml": application("web", spec) },
    { children: { allow: { repositories: ["https://org@azure.example/org/p/_git/*"] } } },
  );
}

describe("an address", () => {
  test("with a slash after the host of git@host is the parent's repository", async () => {
    const agent = await runApplication(
      specWithGitSource({ repoURL: "git@git.example/team/prod" }),
      {
        "web/a.yaml": configMapText("a", "1"),
      },
    );
    expect(agent.values()).toEqual({ a: "1" });
  });

  test("of an unknown repository is shown, with the keys that allow it", async () => {
    const agent = await runApplication(specWithGitSource({ repoURL: "git@git.example/team/old" }));
    expect(agent.configOf("web")?.parent?.invalid?.problems[0]?.expected).toMatch(
      /^git@git.example:team\/old in children.allow.repositories, or in children.aliases/,
    );
  });

  test("with a user name gives the username", async () => {
    expect((await runWithUser("org")).configOf("web")?.source).toMatchObject({
      url: "https://azure.example/org/p/_git/r",
      username: "org",
    });
  });

  test.each(["org:hunter2", "hunter2".repeat(5)])(
    "with %s is refused, and not shown",
    async (user) => {
      const agent = await runWithUser(user);
      expect(agent.problemsOf("web")).toEqual(["spec.source.url contains credentials"]);
      expect(agent.statusText("web")).not.toContain("hunter2");
    },
  );
});

test("an empty parameter in the path of a values file is dropped", async () => {
  const helm = { valueFiles: ["$values//prod.yaml", "env//a.yaml"] };
  const { configOf } = await runApplication({ sources: [VALUES_SOURCE, { ...CHART, helm }] });
  expect(configOf("web")?.helm.valuesFiles).toEqual(["/prod.yaml", "chart:env/a.yaml"]);
});
