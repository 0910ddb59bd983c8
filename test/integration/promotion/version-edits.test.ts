import { expect, test } from "vitest";
import { stringify } from "yaml";
import { openRenderers } from "../../../src/adapters/render/renderers.ts";
import { planVersions } from "../../../src/agent/publish/versions/plan.ts";
import { renderDiff } from "../../../src/core/report/entries/adoption.ts";
import { runParent, stackDocument } from "../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../support/agent/fake-manager.ts";
import { pathWith } from "../../support/real/programs.ts";
import { folderWith } from "../../support/stack/render-stack.ts";
import { SYSTEM_CLOCK } from "../../support/time/system-ports.ts";

const DIGEST = `sha256:${"a".repeat(64)}`;
const OLD_DIGEST = `sha256:${"b".repeat(64)}`;

function pod(...images: string[]): string {
  const containers = images.map((image, index) => ({ name: `c${index}`, image }));
  return stringify({
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name: "web" },
    spec: { containers },
  });
}

function overlay(...lines: string[]) {
  return {
    "base/kustomization.yaml": "resources: [pod.yaml]\n",
    "base/pod.yaml": pod("shop/web:1.0.0"),
    "envs/staging/kustomization.yaml": "resources: [../../base]\n",
    "envs/live/kustomization.yaml": ["resources: [../../base]", ...lines, ""].join("\n"),
  };
}

const CHART = {
  "chart/Chart.yaml": "apiVersion: v2\nname: web\nversion: 0.1.0\nappVersion: 1.0.0\n",
  "chart/values.yaml": 'image: { tag: "" }\nsidecar: proxy:2.0.0\n',
  "chart/templates/pod.yaml": `{{- $tag := .Values.image.tag | default .Chart.AppVersion }}
apiVersion: v1
kind: Pod
metadata:
  name: web-{{ $tag | replace "." "-" | trunc 9 }}
  labels: { version: {{ $tag | trunc 5 | quote }} }
  annotations: { checksum: {{ toYaml .Values | sha256sum }} }
spec:
  containers:
    - { name: c0, image: "shop/web:{{ $tag }}" }
    - { name: c1, image: {{ tpl .Values.sidecar . | quote }} }
`,
};

function document(name: string, helm: object): string {
  const spec = { source: { path: "chart" }, helm };
  return stringify({ apiVersion: "lockstep.dev/v1", kind: "Stack", metadata: { name }, spec });
}

function versionOf(text: string) {
  const [tag, digest = ""] = text.split("@");
  const field = { container: "c0", object: { id: { name: "web" } } };
  return [{ kind: "image", name: "shop/web", isOnHub: true, tag, digest, field }];
}

/**
 * Plans to give `to` the image `shop/web` of a stack that has proved `pin`.
 * @returns the changed lines, or the reason for none.
 */
async function promote(
  files,
  { to = "envs/live", pin = "1.1.0", newest = pin, settings = {} } = {},
) {
  const manager = runFakeManager();
  const workDir = await folderWith({});
  const searchPath = pathWith("helm", "kustomize");
  const environment = { workDir, configFolder: workDir, searchPath, clock: SYSTEM_CLOCK };
  const own = stackDocument("web", { source: { path: "envs/staging" }, mode: "off" });
  const agent = await runParent(
    { "clusters/prod/web.yaml": own, "envs/staging/README.md": "", ...files },
    { mode: "off", ...settings },
    manager,
  );
  const { setup } = agent.stackOf("web");
  const plan = await planVersions({
    setup: {
      ...setup,
      openKeylessRenderers: (stack) =>
        openRenderers(stack, environment, { PATH: searchPath, HOME: workDir }),
    },
    family: agent.registry.children.family,
    to,
    branch: "main",
    origin: { proved: versionOf(pin), newest: versionOf(newest) },
  });
  if (plan.kind !== "edits") return `${plan.kind}: ${plan.reason}`;
  return [...plan.files]
    .flatMap(([path, text]) => renderDiff(path, plan.originals.get(path), text).split("\n"))
    .filter((line) => /^(?:\+|-(?!--))/.test(line))
    .map((line) => line.replace("+++ b/", "").replace(/^([+-]) +/, "$1"));
}

test.each([
  [
    "a manifest keeps its registry and its other images",
    { "envs/live/a.yaml": pod("other:1.0.0", "mirror.example/shop/web:1.0.0") },
    {},
    [
      "envs/live/a.yaml",
      "-image: mirror.example/shop/web:1.0.0",
      "+image: mirror.example/shop/web:1.1.0",
    ],
  ],
  [
    "a mirror may have another path, but another publisher's image is not meant",
    {
      "envs/live/a.yaml": pod("mirror.example/hub/shop/web:1.0.0"),
      "envs/live/b.yaml": pod("vendor/web:0.3.0").replace("name: web", "name: b"),
    },
    {},
    [
      "envs/live/a.yaml",
      "-image: mirror.example/hub/shop/web:1.0.0",
      "+image: mirror.example/hub/shop/web:1.1.0",
    ],
  ],
  [
    "a further workload follows, unless it has a version of its own",
    {
      "envs/live/a.yaml": pod("shop/web:1.0.0"),
      "envs/live/b.yaml": pod("shop/web:1.0.0").replace("name: web", "name: worker"),
      "envs/live/c.yaml": pod("shop/web:0.3.0").replace("name: web", "name: legacy"),
    },
    {},
    ["a", "b"].flatMap((name) => [
      `envs/live/${name}.yaml`,
      "-image: shop/web:1.0.0",
      "+image: shop/web:1.1.0",
    ]),
  ],
  [
    "a refusal names the file that another overlay reads too",
    {
      ...overlay("images: [{ name: shop/web, newTag: 0.9.0 }]"),
      "envs/standby/kustomization.yaml": "resources: [../live]\n",
    },
    {},
    expect.stringContaining("envs/live/kustomization.yaml is also read by another"),
  ],
  [
    "an entry of images loses its old digest",
    overlay("images:", "- name: shop/web", "  newTag: 0.9.0", `  digest: ${OLD_DIGEST}`),
    {},
    [
      "envs/live/kustomization.yaml",
      "-newTag: 0.9.0",
      `-digest: ${OLD_DIGEST}`,
      "+newTag: 1.1.0",
      '+digest: ""',
    ],
  ],
  [
    "a tag that looks like a number gets quotes",
    overlay("images:", "- name: shop/web", "  newTag: v1"),
    { pin: "1.10" },
    ["envs/live/kustomization.yaml", "-newTag: v1", '+newTag: "1.10"'],
  ],
  [
    "an overlay gets an entry, and its shared base stays",
    overlay(),
    { pin: `1.1.0@${DIGEST}` },
    [
      "envs/live/kustomization.yaml",
      "+images:",
      "+- name: shop/web",
      "+newTag: 1.1.0",
      `+digest: ${DIGEST}`,
    ],
  ],
  [
    "a shared base that is ahead is not pinned back",
    overlay(),
    { pin: "0.9.0", newest: "1.0.0" },
    [],
  ],
  [
    "a chart may repeat the tag in a name, a label and a checksum",
    {
      ...CHART,
      "clusters/prod/live.yaml": document("live", { valuesFiles: ["live.yaml"] }),
      "chart/live.yaml": "image:\n  tag: 0.9.0 # pinned\n",
    },
    { to: "live" },
    ["chart/live.yaml", "-tag: 0.9.0 # pinned", "+tag: 1.1.0 # pinned"],
  ],
  [
    "a values file stands for the stack that has it",
    {
      ...CHART,
      "clusters/prod/live.yaml": document("live", { valuesFiles: ["live.yaml"] }),
      "chart/live.yaml": "image:\n  tag: 0.9.0\n",
    },
    { to: "chart/live.yaml" },
    ["chart/live.yaml", "-tag: 0.9.0", "+tag: 1.1.0"],
  ],
  [
    "a chart's defaults stay if another stack has the chart",
    {
      ...CHART,
      "clusters/prod/user.yaml": document("user", {}),
      "clusters/prod/live.yaml": document("live", { valuesFiles: ["values.yaml"] }),
      "chart/values.yaml": "image: { tag: 0.9.0 }\nsidecar: proxy:2.0.0\n",
    },
    { to: "live" },
    ["clusters/prod/live.yaml", "+values:", "+image:", "+tag: 1.1.0"],
  ],
  [
    "a document of another cluster gets a value that it lacked",
    {
      ...CHART,
      "clusters/prod/user.yaml": document("user", {}),
      "other/web.yaml": document("web", { values: { a: 1 } }),
    },
    { to: "other" },
    ["other/web.yaml", "+image:", "+tag: 1.1.0"],
  ],
  [
    "a variable that another image uses is left alone",
    {
      "clusters/prod/live.yaml": stackDocument("live", {
        source: { path: "envs/live" },
        substitute: { vars: { V: "1.0.0" } },
      }),
      "envs/live/a.yaml": pod("shop/web:${V}", "other:${V}"),
    },
    { to: "live" },
    expect.stringMatching(/^refused: no edit .* image shop\/web: 1\.0\.0 → 1\.1\.0$/),
  ],
  [
    "latest is no version",
    { "envs/live/a.yaml": pod("shop/web:1.0.0") },
    { pin: "latest" },
    expect.stringMatching(/^unrelated: /),
  ],
])("%s", async (_, files, options, expected) => {
  expect(await promote(files, options)).toEqual(expected);
});
