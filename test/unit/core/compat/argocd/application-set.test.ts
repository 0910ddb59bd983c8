import { describe, expect, test } from "vitest";
import { generateApplications } from "../../../../../src/core/compat/argocd/application-set/applications.ts";
import type { GeneratorCommit } from "../../../../../src/core/compat/argocd/application-set/git.ts";
import type { ClusterMetadata } from "../../../../../src/core/config/surroundings/cluster.ts";
import { identifyCluster } from "../../../../../src/core/config/surroundings/cluster.ts";
import { type JsonObject, textAt, valueAt } from "../../../../../src/core/model/object/json.ts";
import {
  folders,
  git,
  list,
  matrix,
  merge,
  REPOSITORY_URL,
} from "../../../../support/agent/application-sets.ts";

const FILES: Readonly<Record<string, string>> = {
  "apps/web/config.json": '{"port": 80, "db": {"hosts": ["a", "b"]}, "big": 1000000, "none": null}',
  "apps/web/eu/config.json": '[{"port": 81}, {"port": 82}]',
  "apps/My_Db/config.yaml": "port: 5432\ntls: yes",
  "apps/.hidden/a.yaml": "",
  "bad/text.yaml": "words",
  "bad/syntax.yaml": "a: [",
};

async function generate(
  spec: JsonObject,
  cluster?: ClusterMetadata,
  runner: Pick<GeneratorCommit, "pause"> = {},
) {
  const repository = {
    ...runner,
    entries: Object.keys(FILES).map((path) => ({ path, kind: "file" as const, oid: path })),
    readText: async ({ path }: { path: string }) => FILES[path] ?? "",
    matchesSource: (url: string, revision: string) => url === REPOSITORY_URL && revision === "HEAD",
  };
  return generateApplications(
    {
      namespace: "argocd",
      spec: { generators: [list({ a: "1" })], template: { metadata: { name: "a" } }, ...spec },
    },
    {
      repository,
      cluster: identifyCluster(cluster ? { clusterMetadata: cluster } : {}),
      engine: async () => expect.unreachable(),
    },
  );
}

/** Renders the template `text` once for each set of parameters that the generator produces. */
async function renderForEachSet(generator: JsonObject, text: string, cluster?: ClusterMetadata) {
  const template = { metadata: { name: "a" }, spec: { project: text } };
  const { applications } = await generate({ generators: [generator], template }, cluster);
  return applications.map((each) => textAt(each, "spec", "project"));
}

function filesGenerator(path: string, keys: JsonObject = {}): JsonObject {
  return git({ files: [{ path }], ...keys });
}

function rangeGenerator(key: string, length: number): JsonObject {
  return list(...Array.from({ length }, (_, index) => ({ [key]: String(index) })));
}

const LIST_OF_A_AND_B = list({ x: "a" }, { x: "b" });

describe("ApplicationSet generators", () => {
  // Columns: title, the generator, a template, and the text that it renders for each parameter set.
  test.each<[string, JsonObject, string, string[]]>([
    [
      "folders, without hidden ones",
      folders("apps/*"),
      "{{path}} {{ path[1] }} {{path.basenameNormalized}}",
      ["apps/My_Db My_Db my-db", "apps/web web web"],
    ],
    ["folders at one depth only", folders("*/**/e?"), "{{path}}", ["apps/web/eu"]],
    ["folders that match a character class", folders("apps/[^a-z]*"), "{{path}}", ["apps/My_Db"]],
    [
      "folders, without one whose exclusion is listed before the pattern",
      git({ directories: [{ path: "apps/web", exclude: true }, { path: "apps/*" }] }),
      "{{path}}",
      ["apps/My_Db"],
    ],
    [
      "path parameters under pathParamPrefix, and values",
      folders("apps/web", { pathParamPrefix: "p", values: { v: "{{p.path.basename}}!" } }),
      "{{values.v}} {{path}}",
      ["web! {{path}}"],
    ],
    [
      "files, where * matches slashes",
      filesGenerator("apps/*/config.json"),
      "{{path}} {{port}}",
      ["apps/web 80", "apps/web/eu 81", "apps/web/eu 82"],
    ],
    [
      "files, where /**/ matches at least one folder",
      filesGenerator("apps/web/**/config.json"),
      "{{port}}",
      ["81", "82"],
    ],
    [
      "the files of a folder",
      filesGenerator("./apps/My_Db"),
      "{{path.filename}} {{tls}}",
      ["config.yaml true"],
    ],
    [
      "one set for an empty file",
      filesGenerator("apps/.hidden/*"),
      "{{path.basename}}",
      [".hidden"],
    ],
    [
      "nested values as Go prints them",
      filesGenerator("apps/web/config.json"),
      "{{db.hosts.1}} {{big}} {{none}}",
      ["b 1e+06 <nil>"],
    ],
    [
      "excluded files",
      git({ files: [{ path: "*.json" }, { path: "*/eu/*", exclude: true }] }),
      "{{port}}",
      ["80"],
    ],
    [
      "a list",
      { list: { elements: [{ x: "a", values: { v: "1" } }], elementsYaml: "- x: b" } },
      "{{x}}{{values.v}}",
      ["a1", "b{{values.v}}"],
    ],
    [
      "only the sets that match the selector",
      {
        ...LIST_OF_A_AND_B,
        selector: { matchExpressions: [{ key: "x", operator: "NotIn", values: ["a"] }] },
      },
      "{{x}}",
      ["b"],
    ],
    [
      "a matrix",
      matrix(LIST_OF_A_AND_B, list({ y: "1" }, { y: "2" })),
      "{{x}}{{y}}",
      ["a1", "a2", "b1", "b2"],
    ],
    [
      "a matrix whose second generator uses the parameters of the first",
      matrix(
        list({ app: "web" }),
        folders("apps/{{app}}/*", { values: { v: "{{app}}-{{path.basename}}" } }),
      ),
      "{{values.v}}",
      ["web-eu"],
    ],
    [
      "a nested matrix with a selector",
      matrix(
        list({ z: "z" }),
        matrix({ ...LIST_OF_A_AND_B, selector: { matchLabels: { x: "b" } } }, list({ y: "{{z}}" })),
      ),
      "{{x}}{{y}}",
      ["bz"],
    ],
    [
      "a merge",
      merge(
        ["x"],
        list({ x: "a", y: "1" }, { x: "b", y: "1" }),
        list({ x: "b", y: "2" }, { x: "c", y: "2" }),
        list({ x: "b", y: "3" }),
      ),
      "{{x}}{{y}}",
      ["a1", "b3"],
    ],
    [
      "two generators in one entry",
      { clusters: {}, ...list({ name: "a" }) },
      "{{name}}",
      ["in-cluster", "a"],
    ],
    ["a repeated key", { list: { elementsYaml: "[{x: a, x: b}]" } }, "{{x}}", ["b"]],
    [
      "the local cluster",
      { clusters: { values: { v: "{{name}}" } } },
      "{{values.v}} {{server}}",
      ["in-cluster https://kubernetes.default.svc"],
    ],
  ])("the parameter sets: %s", async (_, generator, text, expected) => {
    expect(await renderForEachSet(generator, text)).toEqual(expected);
  });

  test.each<[JsonObject, string]>([
    [{}, "has 0 generators"],
    [matrix({ ...LIST_OF_A_AND_B, clusters: {} }, list({})), "has 2 generators"],
    [{ scmProvider: {} }, "the generator scmProvider is not supported"],
    [git({}), "selects nothing"],
    [folders("apps/*", { revision: "other" }), "another repository or revision"],
    [folders("apps/[a"), 'the path "apps/[a" is invalid'],
    [filesGenerator("bad/text.yaml"), "bad/text.yaml holds no parameters"],
    [filesGenerator("bad/syntax.yaml"), "bad/syntax.yaml is invalid in line 1"],
    [list({ x: 1 }), "list.elements.x is invalid"],
    [
      {
        ...LIST_OF_A_AND_B,
        selector: { matchExpressions: [{ key: "x", operator: "in", values: ["a"] }] },
      },
      "operator is invalid",
    ],
    [
      { ...LIST_OF_A_AND_B, selector: { matchExpressions: [{ key: "x", operator: "In" }] } },
      "need values",
    ],
    [matrix(LIST_OF_A_AND_B), "matrix.generators is invalid"],
    [matrix(LIST_OF_A_AND_B, list({ x: "c" })), "give x different values"],
    [
      matrix(LIST_OF_A_AND_B, matrix(LIST_OF_A_AND_B, matrix(LIST_OF_A_AND_B, LIST_OF_A_AND_B))),
      "nested too deeply",
    ],
    [merge([], LIST_OF_A_AND_B, LIST_OF_A_AND_B), "merge.mergeKeys is invalid"],
    [merge(["y"], LIST_OF_A_AND_B, LIST_OF_A_AND_B), "yields the same y twice"],
  ])("reject the generator %j", async (generator, message) => {
    await expect(renderForEachSet(generator, "")).rejects.toThrow(message);
  });

  test("have a limit on the Applications and parameter sets that they produce", async () => {
    expect(await renderForEachSet(rangeGenerator("x", 2_000), "")).toHaveLength(2_000);
    await expect(renderForEachSet(rangeGenerator("x", 2_001), "")).rejects.toThrow(
      "it yields 2001 Applications",
    );
    await expect(
      renderForEachSet(matrix(rangeGenerator("x", 100), rangeGenerator("y", 100)), ""),
    ).rejects.toMatchObject({
      message: "it yields 10000 Applications",
      expected: expect.stringContaining("at most 2000 Applications"),
    });
    await expect(
      renderForEachSet(matrix(rangeGenerator("x", 150), rangeGenerator("y", 150)), ""),
    ).rejects.toThrow("more than 20000 sets");
  });

  test("select this cluster only by its configured labels", async () => {
    const generator = { clusters: { selector: { matchLabels: { env: "prod" } } } };
    const text = "{{metadata.labels.env}} {{metadata.annotations.a/b.c}}";
    const annotations = { "a/b.c": "x" };
    expect(
      await renderForEachSet(generator, text, { labels: { env: "prod" }, annotations }),
    ).toEqual(["prod x"]);
    expect(await renderForEachSet(generator, text, { labels: { env: "dev" } })).toEqual([]);
    const unlabelled = {
      clusters: { selector: { matchExpressions: [{ key: "env", operator: "DoesNotExist" }] } },
    };
    expect(await generate({ generators: [unlabelled] })).toMatchObject({
      applications: [],
      warnings: [expect.stringContaining("cluster.labels")],
    });
  });

  test("report the paths that they read, each up to its first wildcard", async () => {
    const generators = [folders("apps/w*/eu"), filesGenerator("new/a.yaml"), LIST_OF_A_AND_B];
    expect((await generate({ generators })).footprint).toEqual(["apps", "new/a.yaml"]);
  });
});

describe("the template", () => {
  const FINALIZER = "resources-finalizer.argocd.argoproj.io";

  test("is overridden by a generator's fields that are not empty, and then patched", async () => {
    const template = { metadata: {}, spec: { project: "", source: { path: "own" } } };
    const { applications } = await generate({
      generators: [{ list: { elements: [{ x: "a" }], template } }],
      template: {
        metadata: { name: "{{x}}", namespace: "other", annotations: { "{{x}}": "1" } },
        spec: { project: "p", source: { path: "base", chart: "c", repoURL: "u" }, info: [1] },
      },
      templatePatch: "spec: {project: q, source: {chart: null}, info: ['{{x}}']}",
    });
    expect(applications).toEqual([
      {
        apiVersion: "argoproj.io/v1alpha1",
        kind: "Application",
        metadata: {
          name: "a",
          namespace: "argocd",
          annotations: { a: "1" },
          finalizers: [FINALIZER],
        },
        spec: { project: "p", source: { path: "own", repoURL: "u" }, info: ["a"] },
      },
    ]);
  });

  test.each<[JsonObject, string[]]>([
    [{ syncPolicy: { preserveResourcesOnDeletion: true } }, []],
    [{ template: { metadata: { name: "a", finalizers: ["own"] } } }, ["own"]],
    [{ templatePatch: "metadata: {finalizers: [own]}" }, [FINALIZER, "own"]],
    [{ templatePatch: "metadata: {finalizers: null}" }, []],
  ])("with %j has the finalizers %j", async (spec, expected) => {
    const { applications } = await generate(spec);
    expect(valueAt(applications, 0, "metadata", "finalizers")).toEqual(expected);
  });

  test.each<[JsonObject, string]>([
    [{ templatePatch: "spec: [" }, "templatePatch is invalid"],
    [{ goTemplateOptions: ["missingkey=eror"] }, "spec.goTemplateOptions.0 is invalid"],
  ])("is refused with %j", async (spec, message) => {
    await expect(generate(spec)).rejects.toThrow(message);
  });
});

test("pauses after reading elementsYaml, and after each templatePatch", async () => {
  let pauseCount = 0;
  async function pause(): Promise<void> {
    pauseCount += 1;
  }
  const generators = [{ list: { elementsYaml: "- a: b" } }];
  await generate({ generators, templatePatch: "spec: {}" }, undefined, { pause });
  expect(pauseCount).toBe(2);
});
