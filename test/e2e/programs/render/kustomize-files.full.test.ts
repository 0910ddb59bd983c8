import { expect, test } from "vitest";
import { stringify } from "yaml";
import { programPath } from "../../../support/real/programs.ts";
import {
  chart,
  configMap,
  type Files,
  folderWith,
  objectsOf,
  renderOnce,
  runTool,
} from "../../../support/stack/render-stack.ts";

function builtin(kind: string, fields: object): string {
  return stringify({ apiVersion: "builtin", kind, metadata: { name: "plugin" }, ...fields });
}

async function buildUnrestricted(files: Files): Promise<readonly object[]> {
  const args = `build app --load-restrictor=LoadRestrictionsNone --enable-helm --helm-command=${programPath("helm")}`;
  return objectsOf(await runTool("kustomize", args, await folderWith(files)));
}

// Columns: title, number of objects that are built, files.
test.each<[string, number, Files]>([
  [
    "files outside its folder",
    7,
    {
      "app/kustomization.yaml": stringify({
        resources: ["../shared/all.yaml", "linked.yaml"],
        patches: [{ path: "../shared/a.yaml" }],
        patchesStrategicMerge: ["../shared/b.yaml"],
        configurations: ["../shared/names.yaml"],
        configMapGenerator: [
          {
            name: "files",
            files: ["../shared/key", "other=../shared/key", "kustomization.yaml"],
            envs: ["../shared/.env"],
          },
        ],
        generators: [builtin("SecretGenerator", { files: ["../shared/key"] })],
        transformers: ["../shared/plugin.yaml"],
      }),
      "app/linked.yaml": { symlink: "../shared/e.yaml" },
      "shared/all.yaml": ["a", "b", "c", "d"].map((name) => configMap(name)).join("---\n"),
      "shared/a.yaml": configMap("a", "patched"),
      "shared/b.yaml": configMap("b", "merged"),
      "shared/c.yaml": configMap("c", "transformed"),
      "shared/e.yaml": configMap("e"),
      "shared/plugin.yaml": builtin("PatchTransformer", { path: "../shared/c.yaml" }),
      "shared/names.yaml": "nameReference: []",
      "shared/key": "k",
      "shared/.env": "A=1\n",
    },
  ],
  [
    "charts and values outside its folder",
    3,
    {
      ...chart("charts/words", "words"),
      "app/kustomization.yaml": stringify({
        resources: ["linked"],
        helmGlobals: { chartHome: "../charts" },
        helmCharts: [
          { name: "words", releaseName: "a" },
          { name: "words", releaseName: "b", additionalValuesFiles: ["../prod.yaml"] },
        ],
      }),
      "app/linked/kustomization.yaml": "helmCharts: [{ name: words, releaseName: c }]",
      "app/linked/charts": { symlink: "../../charts" },
      "prod.yaml": "greeting: hi",
    },
  ],
  [
    "anchors, merge keys and unquoted values",
    2,
    {
      ...chart("app/charts/words", "words"),
      "app/kustomization.yaml": `helmCharts:
  - &first
    name: words
    releaseName: a
    valuesInline:
      greeting: [yes, "yes", 1.10, "1.10", 0o17, 010, 1_000, 1e3, ~, 2001-01-01, !!str 5, 1.2.3, { on: a/b, é: 😀 }]
  - <<: *first
    releaseName: b
`,
      "app/charts/words/values.yaml": "{}",
      "app/charts/words/templates/map.yaml": configMap(
        "{{ .Release.Name }}",
        "{{ toJson .Values | quote }}",
      ),
    },
  ],
])(
  "a kustomization with %s gives the same objects as kustomize without load restrictions",
  async (_, count, files) => {
    const expected = await buildUnrestricted(files);
    expect(expected).toHaveLength(count);
    const { errors, objects } = await renderOnce(files);
    expect({ errors, objects }).toEqual({ errors: [], objects: expected });
  },
);

test("a chart is still rendered if a kustomization reads its Chart.yaml as data", async () => {
  const { objects } = await renderOnce({
    ...chart("app/words", "words"),
    "app/info/kustomization.yaml":
      "configMapGenerator: [{ name: a, files: [../words/Chart.yaml] }]",
  });
  expect(objects).toHaveLength(2);
});

/** Kustomizations that name a path in the given folder. */
function referencesTo(folder: string): readonly object[] {
  const file = `${folder}/map.yaml`;
  const helm = { name: "words", releaseName: "a" };
  return [
    ...["resources", "bases", "components", "generators", "transformers", "validators"].flatMap(
      (field) => [{ [field]: [file] }, { [field]: [folder] }],
    ),
    ...["crds", "configurations", "patchesStrategicMerge"].map((field) => ({ [field]: [file] })),
    ...["patches", "patchesJson6902", "replacements"].map((field) => ({
      [field]: [{ path: file }],
    })),
    { openapi: { path: file } },
    { configMapGenerator: [{ name: "a", files: [`key=${file}`] }] },
    { secretGenerator: [{ name: "a", envs: [file] }] },
    { generators: [builtin("ConfigMapGenerator", { files: [file] })] },
    { transformers: [builtin("ValueAddTransformer", { targetFilePath: file })] },
    { generators: [builtin("HelmChartInflationGenerator", { ...helm, chartHome: folder })] },
    { helmGlobals: { chartHome: folder }, helmCharts: [helm] },
    { helmCharts: [{ ...helm, valuesFile: file }] },
    { helmCharts: [{ ...helm, additionalValuesFiles: [file] }] },
  ];
}

/** Enough `../` to reach the file system's root from any scratch folder. */
const TO_ROOT = "../".repeat(20);

test("no field reaches a file outside the commit", async () => {
  const outside = await folderWith({ ...chart("words", "words"), "map.yaml": configMap("a") });
  const links = { "app/abs": { symlink: outside }, "app/rel": { symlink: TO_ROOT + outside } };
  for (const kustomization of [outside, TO_ROOT + outside, "abs", "rel"].flatMap(referencesTo)) {
    const text = stringify(kustomization);
    const files = { ...chart("app/charts/words", "words"), ...links };
    const { errors } = await renderOnce({ ...files, "app/kustomization.yaml": text });
    expect({ text, errors }).toEqual({
      text,
      errors: [expect.stringContaining("leaves the repository")],
    });
  }
});

test("a path hidden in YAML comments, line breaks or a binary key does not reach a file outside the commit", async () => {
  const outside = await folderWith({
    "kustomization.yaml": "resources: [plugin.yaml]",
    "plugin.yaml": builtin("ConfigMapGenerator", { literals: ["value=private"] }),
  });
  const path = TO_ROOT + outside;
  for (const text of [
    stringify({ generators: [`a: b\n#/${path}`] }),
    stringify({ configMapGenerator: [{ name: "a", files: [`a\n/${path}/plugin.yaml`] }] }),
    `namePrefix: a # comment\u2028generators: [${path}]`,
    `!!binary ${btoa("generators")}: [${path}]`,
  ]) {
    const { objects } = await renderOnce({ "app/kustomization.yaml": text });
    expect({ text, objects }).toEqual({ text, objects: [] });
  }
});
