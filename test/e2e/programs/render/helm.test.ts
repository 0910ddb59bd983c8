import { describe, expect, test } from "vitest";
import { parseFile } from "../../../../src/core/manifests/parsing/file.ts";
import { RenderError } from "../../../../src/core/manifests/render/error.ts";
import { pathWith } from "../../../support/real/programs.ts";
import {
  chart,
  configMap,
  type Files,
  folderWith,
  objectsOf,
  openRenderStack,
  packageChart,
  renderOnce,
  runTool,
} from "../../../support/stack/render-stack.ts";

const BASE_CHART = chart("app", "words");

function chartPrinting(expression: string): Files {
  return { ...BASE_CHART, "app/templates/map.yaml": configMap("a", `{{ ${expression} | quote }}`) };
}

describe.each(["helm", "helm3"] as const)("with %s", (helm) => {
  const variables = { PATH: pathWith(helm) };

  test("rare characters in values reach the chart, and come back from toYaml", async () => {
    const values = { sent: "x\u0085y\u007Fz", back: { x: "x\u2028y", z: "x\u2029y\nz" } };
    const template = `apiVersion: v1
kind: ConfigMap
metadata: { name: a }
data:
  sent: {{ b64enc .Values.sent }}
{{ toYaml (dict "binaryData" .Values.back) }}`;
    const files = { ...BASE_CHART, "app/templates/map.yaml": template };
    const result = await renderOnce(files, { variables, config: { helm: { values } } });
    expect(result.files.map((each) => parseFile(each).value.manifests[0].body)).toMatchObject([
      { data: { sent: Buffer.from(values.sent).toString("base64") }, binaryData: values.back },
    ]);
  });

  test("renders the same objects as helm template", async () => {
    const dependencies = [
      { name: "shared", version: "^1.0.0", repository: "file://../shared", alias: "common" },
      { name: "inner", version: "1.0.0" },
    ];
    const files = {
      ...chart("app", "words", { dependencies }),
      ...chart("app/charts/inner", "inner"),
      ...chart("shared", "shared"),
      "app/crds/two.yaml": `---\n${configMap("crd-a")}---\n${configMap("crd-b")}`,
      "app/templates/off.yaml": "# switched off\n",
      "app/templates/many.yaml": `{{ range until 2 }}\n---\n${configMap("n{{ . }}", "|\n    {{ $.Release.Namespace }}")}{{ end }}`,
      "app/templates/hook.yaml": configMap("hook\n  annotations: { helm.sh/hook: pre-install }"),
      "app/templates/logo.yaml": configMap("logo", '{{ .Files.Get "logo" | b64enc }}'),
      "app/templates/draft.yaml": "{{ broken",
      "app/.helmignore": "draft.*\n",
      "app/logo": { symlink: "../logo.bin" },
      "logo.bin": Buffer.from([0, 255, 254]),
    };
    const folder = await folderWith(files);
    await runTool(helm, "dependency build app", folder);
    const expected = objectsOf(
      await runTool(helm, "template shop app -n store --include-crds", folder),
    );
    const rendered = await renderOnce(files, { variables });
    expect(expected).toHaveLength(9);
    expect(rendered.objects).toEqual(expected);
    expect(rendered.files.filter((file) => "pinnedTexts" in file)).toEqual([]);
  });

  test("passes the cluster's version and APIs, and renders again when they change", async () => {
    const { render } = await openRenderStack({ variables });
    const files = chartPrinting(
      'cat .Capabilities.KubeVersion.Minor (.Capabilities.APIVersions.Has "a.test/v1/B")',
    );
    const before = await render(files, { kubeVersion: "v1.31.2-eks-1", apiVersions: [] });
    const after = await render(files, {
      kubeVersion: "v1.32.0+k3s1",
      apiVersions: ["a.test/v1/B"],
    });
    expect([...before.objects, ...after.objects]).toMatchObject([
      { data: { value: "31 false" } },
      { data: { value: "32 true" } },
    ]);
  });

  test.each([
    [".Values.no.such", /^app\/templates\/map.yaml:6:\d+: helm failed: .*nil pointer/],
    ["nosuch", /^app\/templates\/map.yaml:6: helm failed: .*"nosuch" not defined$/],
    ['required "set a host" .Values.host', /^app\/templates\/map.yaml:6:\d+: .*set a host$/],
  ])("names the file and line of the error in %s", async (expression, error) => {
    expect((await renderOnce(chartPrinting(expression), { variables })).errors).toEqual([
      expect.stringMatching(error),
    ]);
  });

  test.each([
    ['fail "set a host"', ""],
    [".Values.no.such", 'files that "helm template" accepts'],
  ])("the error for %s has %j as its `expected` advice", async (expression, expected) => {
    const { problems } = await renderOnce(chartPrinting(expression), { variables });
    expect(problems).toMatchObject([{ expected }]);
  });

  test.each([
    ["set a host", false],
    ["write values.yaml: no space left on device", true],
  ])("a render that fails with %j is retried without a commit: %s", async (message, isRetried) => {
    const { retryAtMs } = await renderOnce(chartPrinting(`fail "${message}"`), { variables });
    expect(retryAtMs !== undefined).toBe(isRetried);
  });

  test("a transient error while the revision is chosen is retried", async () => {
    const error = new RenderError({ where: "app", what: "denied" }, { isTransient: true });
    const result = await renderOnce(BASE_CHART, {
      variables,
      release: async () => Promise.reject(error),
    });
    expect(result).toMatchObject({ errors: ["app: denied"], retryAtMs: expect.any(Number) });
  });

  test.each(["randAlphaNum 16", 'now | date "2006"', "now | unixEpoch"])(
    "detects that %s generates a value",
    async (expression) => {
      const files = {
        ...chartPrinting(expression),
        "app/templates/fixed.yaml": configMap("fixed"),
      };
      const rendered = await renderOnce(files, { variables });
      expect(rendered.files.filter((file) => "pinnedTexts" in file)).toMatchObject([
        { path: "app/templates/map.yaml" },
      ]);
    },
  );
});

test("applies values files in order, then inline values", async () => {
  const files = {
    ...chartPrinting("cat .Release.Name .Values.a .Values.b .Values.c"),
    "app/one,1.yaml": "{ a: 1, b: 1, c: 1 }",
    "env/two.yaml": "{ b: 2, c: 2 }",
  };
  const helm = {
    releaseName: "web",
    valuesFiles: ["one,1.yaml", "/env/two.yaml"],
    values: { c: "no" },
  };
  expect((await renderOnce(files, { config: { helm } })).objects).toMatchObject([
    { data: { value: "web 1 2 no" } },
  ]);
});

test.each([">=1.40.0-0", ">= 1.21.3, < 1.22.0"])(
  "renders a chart that requires kubeVersion %s, without a cluster",
  async (kubeVersion) => {
    expect((await renderOnce(chart("app", "words", { kubeVersion }))).errors).toEqual([]);
  },
);

test("uses the last of two duplicate keys, but rejects two objects without a separator", async () => {
  const { files } = await renderOnce({
    ...BASE_CHART,
    "app/templates/map.yaml": `${configMap("a", "first")}  value: last`,
    "app/templates/two.yaml": configMap("b") + configMap("c"),
  });
  expect(files.map((file) => parseFile(file))).toMatchObject([
    { value: { manifests: [{ body: { data: { value: "last" } } }] } },
    { ok: false },
  ]);
});

test("renders both of two charts that share a Chart.yaml", async () => {
  const link = { "app/b/Chart.yaml": { symlink: "../a/Chart.yaml" } };
  expect(
    (await renderOnce({ ...chart("app/a", "a"), ...chart("app/b", "b"), ...link })).files,
  ).toHaveLength(2);
});

test("uses a committed archive instead of downloading it", async () => {
  const dependencies = [{ name: "db", version: "1.x", repository: "@stable" }];
  const files = {
    ...chart("app", "words", { dependencies }),
    "app/charts/db-1.0.0.tgz": await packageChart("db"),
  };
  expect((await renderOnce(files)).objects).toMatchObject([
    { metadata: { name: "shop-db" } },
    { metadata: { name: "shop-words" } },
  ]);
});

test("does not render a file:// dependency a second time on its own", async () => {
  const dependencies = [{ name: "db", version: "1.0.0", repository: "file://../db" }];
  const { files } = await renderOnce({
    ...chart("app/web", "web", { dependencies }),
    ...chart("app/db", "db"),
  });
  expect(files.map(({ path }) => path)).toEqual([
    "app/db/templates/map.yaml",
    "app/web/templates/map.yaml",
  ]);
});

test.each([
  ["../../values.yaml", 'helm.valuesFiles[0]: "../../values.yaml" leaves the repository'],
  ["prod.yaml", 'helm.valuesFiles[0]: "app/prod.yaml" does not exist'],
  ["broken.yaml", "app/broken.yaml: helm failed"],
  ["alias.yaml", "yaml: a value begins with *, but names no anchor"],
])("rejects the values file %s", async (file, error) => {
  const { errors } = await renderOnce(
    { ...BASE_CHART, "app/broken.yaml": "a: [", "app/alias.yaml": "password: *hunter2" },
    { config: { helm: { valuesFiles: [file] } } },
  );
  expect(errors).toEqual([expect.stringContaining(error)]);
});

test.each<[string, Files]>([
  ["leaves the repository", { "app/templates/x.yaml": { symlink: "../../../x" } }],
  ["is in a Git submodule", { "app/charts/db": { submodule: "0".repeat(40) } }],
  ["includes itself", { "app/templates/again": { symlink: ".." } }],
  [
    "includes itself",
    chart("app", "words", { dependencies: [{ name: "words", repository: "file://." }] }),
  ],
  [
    "does not have version 2.0.0",
    {
      ...chart("app", "words", {
        dependencies: [{ name: "db", version: "2.0.0", repository: "@stable" }],
      }),
      ...chart("app/charts/db", "db"),
    },
  ],
])("reports an input that %s", async (error, files) => {
  expect((await renderOnce({ ...BASE_CHART, ...files })).errors).toEqual([
    expect.stringContaining(error),
  ]);
});

const VAULT_FILES = {
  ...chart("app", "words"),
  "app/vals.yaml": "pod: op://db/password\ngreeting: ref+vault://db#/password",
};
const VAULT_VALUES = { valuesFiles: ["optional:vals.yaml"] };
const AS_ARGO_CD = { conventions: "argocd" } as const;

test.each([
  [/^app\/vals.yaml:1: .*another backend/, { ...VAULT_VALUES, secretFiles: ["vals.yaml"] }, {}],
  [/^app\/vals.yaml:2: .*ref\+vault/, VAULT_VALUES, AS_ARGO_CD],
  [/^helm.values: .*ref\+awsssm/, { values: { token: "ref+awsssm://token" } }, AS_ARGO_CD],
])("refuses a reference to a secret store: %s", async (error, helm, source) => {
  expect(await renderOnce(VAULT_FILES, { config: { helm }, source })).toMatchObject({
    errors: [expect.stringMatching(error)],
    objects: [],
  });
});

test.each([
  ["outside Argo CD's conventions", VAULT_VALUES, {}],
  ["if that is allowed", { ...VAULT_VALUES, allowStoreReferences: true }, AS_ARGO_CD],
  ["for 1Password's injector", { values: { token: "op://db/password" } }, AS_ARGO_CD],
])("passes a reference to a secret store as text %s", async (_, helm, source) => {
  expect((await renderOnce(VAULT_FILES, { config: { helm }, source })).errors).toEqual([]);
});

test("an Application's missing values file is named by its path and Argo CD's key", async () => {
  const helm = { templateOnly: true, valuesFiles: ["env/prod.yaml"] };
  const stack = await openRenderStack({ config: { helm } });
  const { problems } = await stack.render({ ...BASE_CHART, "env/prod.yaml": "a: 1" });
  expect(problems).toEqual([
    {
      where: "app",
      what: 'helm.valueFiles[0]: "app/env/prod.yaml" does not exist',
      expected: '"/env/prod.yaml": without the leading /, a path starts at app',
    },
  ]);
});

test.each([
  [true, "as in Argo CD, lookup finds nothing: pass what the chart looks up as a value"],
  [false, "there is no cluster here: run lockstep plan if it needs lookup"],
])(
  "with templateOnly: %s, a chart that needs a lookup gets the advice %j",
  async (templateOnly, advice) => {
    const files = chartPrinting('required "no Secret" (lookup "v1" "Secret" "a" "b").data');
    const { errors } = await renderOnce(files, { config: { helm: { templateOnly } } });
    expect(errors).toEqual([expect.stringContaining(`(${advice})`)]);
  },
);
