import { expect, test } from "vitest";
import { renderResourceSet } from "../../../../src/agent/source/render/resource-set.ts";
import { openSourceCache } from "../../../../src/agent/source/render/source-cache.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { pathWith } from "../../../support/real/programs.ts";
import { fluxObject } from "../../../support/stack/flux-objects.ts";
import { openRenderStack } from "../../../support/stack/render-stack.ts";

/** Converts a ResourceSet, and renders it with the real Helm. */
async function render(spec, helm = "helm") {
  const set = JSON.stringify(fluxObject("ResourceSet", "team", spec));
  const agent = await runParent(
    { "clusters/prod/set.yaml": set },
    { children: { from: ["flux"] } },
  );
  const { renderers } = await openRenderStack({ variables: { PATH: pathWith(helm) } });
  const config = agent.configOf("team-set");
  const options = { cache: openSourceCache(), renderers, helm: config.helm, now: Date.now };
  const { files, problems } = await renderResourceSet("set.yaml", options);
  const objects = files.flatMap(({ value }) => value.manifests.map(({ body }) => body));
  return { objects, errors: problems.map(({ what, expected }) => `${what}; ${expected}`) };
}

function widget(name, spec, annotations = {}) {
  return { apiVersion: "example.com/v1", kind: "Widget", metadata: { name, annotations }, spec };
}

test.each(["helm", "helm3"])("%s renders templates as the Flux Operator does", async (helm) => {
  const input = {
    name: "A&B's_x.y",
    size: 1_000_000,
    labels: { a: "b" },
    ports: [80, null],
    on: "enabled",
  };
  const { objects, errors } = await render(
    {
      inputs: [input, { ...input, name: "unused", on: "disabled" }],
      resources: [
        widget(
          "<< inputs.name | slugify >>",
          {
            size: "<< inputs.size >>",
            text: "<< inputs.size | quote >>",
            labels: "<< inputs.labels | toYaml | nindent 4 >>",
            isHttp: "<< eq (first inputs.ports) 80 >>",
            other: '{{ .Values.a }} {<< get inputs "none" | default ">> inputs" >>}',
            owner: "<< inputs.provider.name >>",
          },
          { "fluxcd.controlplane.io/reconcile": "<< inputs.on >>" },
        ),
      ],
      resourcesTemplate: `<<- range $name := list "once" >>
---
apiVersion: example.com/v1
kind: Widget
metadata: { name: << $name >> }
spec: { state: << inputs.on >> }
<<- end >>`,
    },
    helm,
  );
  expect(errors).toEqual([]);
  expect(objects).toMatchObject([
    {
      metadata: { name: "aandbs_x-y" },
      spec: {
        size: 1_000_000,
        text: "1000000",
        labels: { a: "b" },
        isHttp: true,
        other: "{{ .Values.a }} {>> inputs}",
        owner: "team",
      },
    },
    { metadata: { name: "once" }, spec: { state: "enabled" } },
  ]);
});

test.each([
  ["<< inputs.none >>", "there is no parameter .inputs.none"],
  ["<< inputs.id >>", "copy it from status.exportedInputs to defaultValues"],
  ['<< lookup "v1" "Secret" "a" "b" >>', 'function "lookup" not defined'],
  ["<< randAlpha 9 >>", "differ in each render"],
  ["<< inputs.a", "unclosed action"],
])("the template %s is an error", async (text, error) => {
  const { errors } = await render({ inputs: [{ a: "b" }], resources: [widget("a", { text })] });
  expect(errors).toEqual([expect.stringContaining(error)]);
});
