import { expect, test } from "vitest";
import { stringify } from "yaml";
import { pathWith, programPath } from "../../../support/real/programs.ts";
import {
  chart,
  configMap,
  type Files,
  folderWith,
  objectsOf,
  openRenderStack,
  renderOnce,
  runTool,
} from "../../../support/stack/render-stack.ts";

function builtin(kind: string, fields: object): string {
  return stringify({ apiVersion: "builtin", kind, metadata: { name: "plugin" }, ...fields });
}

const OVERLAY: Files = {
  "app/kustomization.yaml": stringify({
    namePrefix: "prod-",
    Resources: ["linked"],
    components: ["../component"],
    patches: [{ path: "a.yaml" }],
    patchesStrategicMerge: ["b.yaml", configMap("c", "inline")],
    replacements: [{ path: "replace.yaml" }],
    configurations: ["names.yaml"],
    configMapGenerator: [{ name: "files", files: ["logo=data/logo.bin"], envs: ["data/.env"] }],
    generators: [builtin("SecretGenerator", { files: ["data/key"] })],
    transformers: ["annotate.yaml", "plugins"],
  }),
  "app/linked": { symlink: "../bases/v1" },
  "app/a.yaml": configMap("a", "patched"),
  "app/b.yaml": configMap("b", "merged"),
  "app/d.yaml": configMap("d", "transformed"),
  "app/replace.yaml":
    "source: { name: a }\ntargets: [{ select: { name: e }, fieldPaths: [data.value] }]",
  "app/names.yaml": "nameReference: []",
  "app/data/logo.bin": Buffer.from([0, 255]),
  "app/data/.env": "A=1\n",
  "app/data/key": "k",
  "app/annotate.yaml": builtin("AnnotationsTransformer", {
    annotations: { docs: "https://docs.example/shop" },
    fieldSpecs: [{ path: "metadata/annotations", create: true }],
  }),
  "app/plugins/kustomization.yaml": "resources: [patch.yaml]",
  "app/plugins/patch.yaml": builtin("PatchTransformer", { path: "d.yaml" }),
  "bases/v1/kustomization.yml": "resources: [../common/]\npatches:\n",
  "bases/common/Kustomization": "resources: [./all.yaml]",
  "bases/common/all.yaml": ["a", "b", "c", "d"].map((name) => configMap(name)).join("---\n"),
  "component/kustomization.yaml": "kind: Component\nresources: [e.yaml]",
  "component/e.yaml": configMap("e"),
};

test.each(["kustomize", "kubectl"] as const)(
  "%s builds the same objects as kustomize build",
  async (name) => {
    const expected = objectsOf(await runTool("kustomize", "build app", await folderWith(OVERLAY)));
    const PATH = await folderWith({ [name]: { symlink: programPath(name) } });
    expect(expected).toHaveLength(7);
    const { errors, objects } = await renderOnce(OVERLAY, { variables: { PATH } });
    expect({ errors, objects }).toEqual({ errors: [], objects: expected });
  },
);

test.each(["helm", "helm3"] as const)(
  "renders helmCharts twice with %s, using the cluster's capabilities",
  async (helm) => {
    const { render } = await openRenderStack({ variables: { PATH: pathWith(helm, "kustomize") } });
    const value =
      '{{ .Values.greeting }} {{ .Capabilities.KubeVersion.Minor }} {{ .Capabilities.APIVersions.Has "a.test/v1" }}';
    const { objects, files } = await render(
      {
        ...chart("app/charts/words", "words"),
        "app/charts/words/templates/map.yaml": `${configMap("a", value)}  key: x{{ randAlpha 9 }}`,
        "app/kustomization.yaml":
          "helmCharts: [{ name: words, releaseName: web, valuesFile: prod.yaml }]",
        "app/prod.yaml": "greeting: hi",
      },
      { kubeVersion: "v1.30.1", apiVersions: ["a.test/v1"] },
    );
    expect(objects).toMatchObject([{ data: { value: "hi 30 true" } }]);
    // `secondText` is set if a second render gave different output.
    expect(files[0]?.secondText).toContain("hi 30 true");
  },
);

test.each([
  ["resource: [a.yaml]", /kustomize failed: .*unknown field/],
  ["generators: [exec.yaml]", /external plugins disabled/],
  ["helmCharts: [{ name: words }]", /map.yaml:1\): function "nosuch" not defined$/],
])(
  "reports kustomize's error for %s, with the same text on each render",
  async (kustomization, error) => {
    const files = {
      ...chart("app/charts/words", "words"),
      "app/charts/words/templates/map.yaml": "{{ nosuch }}",
      "app/kustomization.yaml": kustomization,
      "app/exec.yaml": configMap(
        'x\n  annotations: { config.kubernetes.io/function: "exec: { path: ./generate }" }',
      ),
    };
    const { errors } = await renderOnce(files);
    expect(errors).toEqual([expect.stringMatching(error)]);
    expect((await renderOnce(files)).errors).toEqual(errors);
  },
);
