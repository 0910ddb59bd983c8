import { expect, test } from "vitest";
import { OVERLAYS } from "../../../support/adopt/overlays-and-chart.ts";
import { configMap, type Files, renderOnce } from "../../../support/stack/render-stack.ts";

const WEB = OVERLAYS["base/web.yaml"];
const COMPONENT = {
  "app/extra/kustomization.yaml": "kind: Component\nresources: [map.yaml]",
  "app/extra/map.yaml": configMap("extra"),
};

function named(...names: readonly string[]): readonly object[] {
  return names.map((name) => ({ metadata: { name, namespace: "prod" } }));
}

test("the stack's settings are merged into the folder's kustomization, as in Flux", async () => {
  const kustomize = {
    namespace: "prod",
    components: ["extra"],
    patches: [
      {
        target: { kind: "Deployment" },
        patch: "- { op: replace, path: /spec/replicas, value: 3 }",
      },
    ],
    images: [
      { name: "proxy", newTag: "1.10" },
      { name: "registry.example:5000/web", newName: "mirror/web" },
    ],
  };
  const { errors, objects } = await renderOnce(
    {
      ...COMPONENT,
      "app/web.yaml": WEB,
      "app/kustomization.yaml": `namespace: other
namePrefix: a-
resources: [web.yaml]
patches: [{ target: { name: web }, patch: "- { op: replace, path: /spec/replicas, value: 2 }" }]
images:
  - { name: proxy, newName: mirror/proxy, digest: "sha256:1234" }
  - { name: "registry.example:5000/web", newTag: 2.0.0 }`,
    },
    { config: { kustomize } },
  );
  expect(errors).toEqual([]);
  expect(objects).toMatchObject(named("a-web", "a-extra"));
  const containers = [{ image: "mirror/web:2.0.0" }, { image: "mirror/proxy:1.10" }];
  expect(objects[0]).toMatchObject({ spec: { replicas: 3, template: { spec: { containers } } } });
});

const PLAIN: Files = {
  ...COMPONENT,
  "app/a.yaml": configMap("a"),
  "app/deep/b.json": '{ "apiVersion": "v1", "kind": "ConfigMap", "metadata": { "name": "b" } }',
  "app/built/kustomization.yaml": "configMapGenerator: [{ name: c }]",
  "app/renovate.json": '{ "extends": [] }',
  "app/ignored.yaml": configMap("ignored"),
  "app/.lockstepignore": "ignored.yaml",
};

test.each([
  ["app", ["a", "b", expect.stringMatching(/^c-/), "extra"]],
  ["app/a.yaml", ["a", "extra"]],
])("%s, without a kustomization, is built from its manifests", async (path, names) => {
  const config = { kustomize: { namespace: "prod", components: ["./extra"] } };
  const { errors, objects } = await renderOnce(PLAIN, { config, source: { path } });
  expect(errors).toEqual([]);
  const sorted = objects.toSorted((a, b) =>
    JSON.stringify(a["metadata"]).localeCompare(JSON.stringify(b["metadata"])),
  );
  expect(sorted).toMatchObject(named(...names));
});

test.each([
  [{ components: ["../missing"] }, 'kustomize.components: "../missing" does not exist'],
  [{ components: ["../../up"] }, "leaves the repository"],
  [{ patches: [{ patch: configMap("missing") }] }, "no resource matches"],
])("%j is an error", async (kustomize, error) => {
  const { errors } = await renderOnce({ "app/a.yaml": configMap("a") }, { config: { kustomize } });
  expect(errors).toEqual([expect.stringContaining(error)]);
});

test("names, labels, annotations and replicas replace the kustomization's own", async () => {
  const kustomize = {
    namePrefix: "b-",
    nameSuffix: "-1",
    labels: [{ pairs: { tier: "10" }, includeSelectors: true }, { pairs: { team: "shop" } }],
    commonAnnotations: { owner: "true" },
    replicas: [{ name: "web", count: 0 }],
    components: ["missing", "extra"],
    ignoreMissingComponents: true,
    patches: [
      { patch: configMap("moved"), target: { name: "extra" }, options: { allowNameChange: true } },
    ],
  };
  const { errors, objects } = await renderOnce(
    {
      ...COMPONENT,
      "app/web.yaml": WEB,
      "app/kustomization.yaml": `namePrefix: a-
resources: [web.yaml]
replicas: [{ name: web, count: 5 }]
commonLabels: { tier: old, kept: label }
commonAnnotations: { owner: old, kept: annotation }`,
    },
    { config: { kustomize } },
  );
  expect(errors).toEqual([]);
  const labels = { tier: "10", kept: "label" };
  const annotations = { owner: "true", kept: "annotation" };
  expect(objects).toMatchObject([
    {
      metadata: { name: "b-web-1", labels: { ...labels, team: "shop" }, annotations },
      spec: { replicas: 0, selector: { matchLabels: labels } },
    },
    { metadata: { name: "b-moved-1" } },
  ]);
  expect(objects[0]).not.toHaveProperty("spec.template.metadata.labels.team");
});

test("labels for templates reach a StatefulSet's claim templates with every kustomize", async () => {
  const spec = { volumeClaimTemplates: [{ metadata: { name: "data" } }] };
  const set = { apiVersion: "apps/v1", kind: "StatefulSet", metadata: { name: "db" }, spec };
  const labels = [{ pairs: { team: "shop" }, includeTemplates: true }, { pairs: { tier: "10" } }];
  const { objects } = await renderOnce(
    { "app/db.yaml": JSON.stringify(set) },
    { config: { kustomize: { labels } } },
  );
  expect(objects[0]).toHaveProperty("spec.volumeClaimTemplates.0.metadata.labels", {
    team: "shop",
  });
});

test("with Argo CD's conventions, an image setting replaces the kustomization's whole entry for that image", async () => {
  const { objects } = await renderOnce(
    {
      "app/web.yaml": WEB,
      "app/kustomization.yaml": "resources: [web.yaml]\nimages: [{ name: proxy, newName: mirror }]",
    },
    {
      source: { conventions: "argocd" },
      config: { kustomize: { images: [{ name: "proxy", newTag: "2" }] } },
    },
  );
  expect(objects[0]).toHaveProperty("spec.template.spec.containers.1.image", "proxy:2");
});

test.each([
  ["resources:\n# - web.yaml", "is empty", []],
  [
    "resources: [web.yaml]\nimages: [{ name: proxy, newTag: 42 }]",
    "cannot unmarshal number",
    [expect.stringContaining('"proxy:42"')],
  ],
])("only Flux's conventions accept the kustomization %j", async (text, error, expected) => {
  const files = { "app/web.yaml": WEB, "app/kustomization.yaml": text };
  expect((await renderOnce(files)).errors).toEqual([expect.stringContaining(error)]);
  const { errors, objects } = await renderOnce(files, { source: { conventions: "flux" } });
  expect([errors, objects.map((each) => JSON.stringify(each))]).toEqual([[], expected]);
});
