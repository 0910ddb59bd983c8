import { expect, test } from "vitest";
import { renderResourceSet } from "../../../../src/agent/source/render/resource-set.ts";
import { openSourceCache } from "../../../../src/agent/source/render/source-cache.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { pathWith } from "../../../support/real/programs.ts";
import { fluxObject, kustomization } from "../../../support/stack/flux-objects.ts";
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

test.each([
  ["a missing key", { name: "b" }, "there is no parameter .inputs.value"],
  ["output that does not parse", { name: "b", value: "[" }, "input 2"],
  ["a missing name", { name: "", value: "x" }, "metadata.name"],
])("%s in one input stops only that input, and removes nothing", async (_, bad, message) => {
  const resourcesTemplate = `
apiVersion: v1
kind: ConfigMap
metadata: { name: "<< inputs.name >>", namespace: shop }
data:
  x: << inputs.value >>
---
${JSON.stringify(kustomization("<< inputs.name >>", { path: "teams/<< inputs.name >>" }))}`;
  function setWith(...inputs) {
    const set = fluxObject("ResourceSet", "team", { inputs, resourcesTemplate });
    return { "clusters/prod/set.yaml": JSON.stringify(set) };
  }
  const [a, b, c] = ["a", "b", "c"].map((name) => ({ name, value: "x" }));
  const { renderers } = await openRenderStack({ variables: { PATH: pathWith("helm") } });
  const manager = runFakeManager();
  manager.hooks.renderers = renderers;
  const files = [a, b, c].map(({ name }) => [
    `teams/${name}/map.yaml`,
    configMapText(`of-${name}`, "1"),
  ]);
  const agent = await runParent(
    { ...setWith(a, b), ...Object.fromEntries(files) },
    { children: { from: ["flux"] } },
    manager,
  );
  async function waitFor(name) {
    await expect
      .poll(async () => agent.clock.advance(500).then(() => agent.has(`ConfigMap/shop/${name}`)))
      .toBe(true);
  }
  await waitFor("of-b");
  agent.commit(setWith(a, bad, c));
  await waitFor("c");
  await waitFor("of-c");
  await agent.clock.advance(60_000);
  expect(agent.statusOf("team-set").children.rejected[0].what).toContain(message);
  expect(agent.statusOf("prod").inSync).toBe(false);
  expect(agent.deletes()).toEqual([]);
  agent.commit(setWith(a, c));
  await expect
    .poll(async () => agent.clock.advance(500).then(() => agent.deletes()))
    .toContain("ConfigMap/shop/b");
});
