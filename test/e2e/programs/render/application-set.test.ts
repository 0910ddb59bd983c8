import { expect, test } from "vitest";
import {
  isApplicationSetStack,
  renderApplicationSet,
} from "../../../../src/agent/source/render/application-set.ts";
import { openSourceCache } from "../../../../src/agent/source/render/source-cache.ts";
import { parseConfig } from "../../../../src/core/config/parsing/parser.ts";
import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import {
  folders,
  git,
  list,
  matrix,
  REPOSITORY_URL,
} from "../../../support/agent/application-sets.ts";
import { FakeSource } from "../../../support/agent/fake-source.ts";
import { pathWith } from "../../../support/real/programs.ts";
import { openRenderStack } from "../../../support/stack/render-stack.ts";

const STRICT = { goTemplateOptions: ["missingkey=error"] };
const FILES = {
  "apps/web/config.yaml": "envs: [{env: dev}, {env: prod}]",
  "apps/db/config.yaml": "envs: [{env: prod}]",
};
const ELEMENT = {
  name: "Feature/My_long.Branch--name",
  n: 3,
  off: false,
  none: null,
  map: { a: [1] },
};

/**
 * Renders an ApplicationSet whose Application has these templates as its annotations. `results` has
 * the rendered annotations of each generated Application.
 */
async function render(
  annotations: JsonObject,
  spec: JsonObject = {},
  helm: "helm" | "helm3" = "helm",
) {
  const template = { metadata: { name: "a", annotations } };
  const applicationSet = {
    namespace: "argocd",
    spec: { goTemplate: true, generators: [list(ELEMENT)], template, ...spec },
  };
  const stacks = [
    {
      name: "apps",
      source: { url: REPOSITORY_URL },
      children: { from: ["argocd"] },
      applicationSet,
    },
  ];
  const cluster = { name: "test", connect: "kubeconfig", labels: { env: "prod" } };
  const parsed = parseConfig(JSON.stringify({ cluster, stacks }), "test.yaml");
  const stack = parsed.ok ? parsed.value.config.stacks.find(isApplicationSetStack) : undefined;
  if (stack === undefined) throw new Error(JSON.stringify(parsed));
  const { renderers } = await openRenderStack({ variables: { PATH: pathWith(helm) } });
  const source = new FakeSource();
  let helmRunCount = 0;
  const { files, setProblems } = await renderApplicationSet(source.commit(FILES), stack, {
    source,
    cache: openSourceCache(),
    renderers: renderers.map(({ renderGeneratedChart, ...renderer }) => ({
      ...renderer,
      ...(renderGeneratedChart && {
        async renderGeneratedChart(...input: Parameters<typeof renderGeneratedChart>) {
          helmRunCount += 1;
          return renderGeneratedChart(...input);
        },
      }),
    })),
    helm: stack.helm,
    defaultNamespace: "default",
    capabilities: async () => undefined,
    now: () => 0,
  });
  const manifests = files.flatMap((each) => (each.ok ? each.value.manifests : []));
  const results = manifests.map(({ body }) => objectAt(body, "metadata", "annotations"));
  return { results, runs: helmRunCount, errors: setProblems.map(({ what }) => what) };
}

/** Columns: template, expected output. The parameters come from `ELEMENT`. */
const TEMPLATE_CASES = [
  ["{{ .name | normalize }}", "feature-my-long.branch--name"],
  ["{{ slugify .name }}", "feature-my-long-branch-name"],
  [
    "{{ .name | slugify 15 }} {{ slugify 14 .name }} {{ slugify 4 .name }}",
    "feature-my-long feature-my feat",
  ],
  ["{{ slugify 13 false .name }}", "feature-my-lo"],
  ['{{ "}} .name normalize" }}{{/* "lookup */}} .name', "}} .name normalize .name"],
  ["{{ .n }} {{ .off }} {{ add .n 1 }} {{ 1.5 }} {{ default 7 .none }}", "3 false 4 1.5 7"],
  ["{{ .map | toYaml }}", "a:\n- 1"],
  ["{{ range $i, $e := .map.a }}{{ $i }}{{ $e }}{{ $.n }}{{ end }}", "013"],
  ['{{ $v := semver "1.2.3" }}{{ $v.Minor }} {{ first (fromJson "[4]") }}', "2 4"],
  ['{{ dig "x" "y" "z" . }} {{ hasKey . "none" }}', "z true"],
] as const;

const MISSING_KEY_CASE = [
  "{{ .x }} {{ .x.y.z | default 1 }} {{ if .x.y }}!{{ end }}",
  "<no value> 1 ",
] as const;

test.each([
  ["helm", {}, [...TEMPLATE_CASES, MISSING_KEY_CASE]],
  ["helm3", STRICT, TEMPLATE_CASES],
] as const)(
  "%s renders Go templates with %j as Argo CD does, in one helm run",
  async (helm, spec, rows) => {
    const texts = Object.fromEntries(rows.map(([text], index) => [`a${index}`, text]));
    const expected = Object.fromEntries(rows.map(([, result], index) => [`a${index}`, result]));
    expect(await render(texts, spec, helm)).toEqual({ results: [expected], runs: 1, errors: [] });
  },
);

test("a matrix passes parameters to its second generator, with one helm run for each step", async () => {
  const values = {
    outer: "{{ .path.basename }}",
    own: '{{ .name }}{{ index .metadata.labels "x" }}',
  };
  const envs = matrix(git({ files: [{ path: "apps/*/config.yaml" }] }), {
    list: { elementsYaml: "{{ .envs | toJson }}" },
  });
  const generators = [
    matrix({ ...envs, selector: { matchLabels: { env: "prod" } } }, { clusters: { values } }),
  ];
  const template = "{{ .values.outer }} {{ .values.own }} {{ .env }} {{ index .path.segments 0 }}";
  expect(await render({ a: template }, { ...STRICT, generators })).toEqual({
    results: [{ a: "db in-cluster prod apps" }, { a: "web in-cluster prod apps" }],
    runs: 4,
    errors: [],
  });
});

test.each([
  ["{{ .path.typo | default 1 }}", "there is no parameter .path.typo"],
  ["{{ if .path }}", 'the template "{{ if .path }}" fails: unexpected EOF'],
  ["{{ upper .path }}", "fails: wrong type for value"],
  ['{{ tpl "a" . }}', "calls tpl, which is not supported"],
  ['{{ env "HOME" }}', 'function "env" not defined'],
  ['{{ lookup "v1" "Secret" "" "" }}', 'function "lookup" not defined'],
  ['{{ getHostByName "localhost" }}', 'function "getHostByName" not defined'],
  ["{{ randAlpha 20 }}", "its templates differ in each render"],
])("the template %s gives one error", async (template, message) => {
  const { results, errors } = await render(
    { a: template },
    { ...STRICT, generators: [folders("apps/*")] },
  );
  expect(errors).toEqual([expect.stringContaining(message)]);
  expect(results).toEqual([]);
});

test.each([
  ["a missing key", { name: "b" }, 'there is no parameter .size (for "b")'],
  ["a failing function", { name: "b", size: 1 }, "wrong type for value"],
])("%s in one element stops only that element", async (_, element, message) => {
  const generators = [list({ size: "s" }, element, { size: "m" }, { size: "l" })];
  const { results, errors } = await render({ a: "{{ upper .size }}" }, { ...STRICT, generators });
  expect(results).toEqual([{ a: "S" }, { a: "M" }, { a: "L" }]);
  expect(errors).toEqual([expect.stringContaining(message)]);
});

test("a template that fails for every element takes a limited number of runs", async () => {
  const generators = [list(...Array.from({ length: 500 }, () => ({})))];
  const { runs, errors } = await render({ a: "{{ .typo }}" }, { ...STRICT, generators });
  expect(runs).toBeLessThanOrEqual(64);
  expect(errors).toHaveLength(1);
});
