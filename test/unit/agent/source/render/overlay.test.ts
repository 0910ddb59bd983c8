import { expect, test } from "vitest";
import { selectSource } from "../../../../../src/agent/source/render/files.ts";
import { openSourceCache } from "../../../../../src/agent/source/render/source-cache.ts";
import { type FakeEntry, FakeSource } from "../../../../support/agent/fake-source.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";

/**
 * Sorts the files of `app` into `plain` manifests, `builds` (charts and kustomizations), and
 * `unread` files. An unread file with a `fault` may define objects, so it holds pruning.
 */
async function select(files: Readonly<Record<string, FakeEntry>>, options: object = {}) {
  const source = new FakeSource();
  return selectSource(source.commit(files), {
    source,
    cache: openSourceCache(),
    path: "app",
    reportsPath: "reports",
    renderers: [{ markers: ["Chart.yaml", "kustomization.yaml"] }],
    helm: { releaseName: "web", valuesFiles: [], values: {} },
    kustomize: { components: ["./extra"], patches: [], images: [] },
    ...options,
  });
}

test("a component that only the stack's kustomize settings name counts as used, so it does not hold pruning", async () => {
  const { unread } = await select({
    "app/kustomization.yaml": "resources: []",
    "app/extra/kustomization.yaml": "kind: Component",
    "app/unused/kustomization.yaml": "resources: []",
  });
  expect(unread).toMatchObject([{ where: "app/unused" }]);
});

test("a file that cannot be parsed is left out of the build, and holds pruning", async () => {
  const { builds, unread } = await select({
    "app/a.yaml": configMapText("a", "1"),
    "app/broken.yaml": "a: [",
  });
  expect(builds).toMatchObject([{ overlay: { resources: ["app/a.yaml"] } }]);
  expect(unread).toMatchObject([{ fault: expect.any(String) }]);
});

test("kustomize settings are rejected for a chart", async () => {
  expect(await select({ "app/Chart.yaml": "name: web" })).toMatchObject({
    builds: [],
    problems: [{ where: "app/Chart.yaml", what: expect.stringContaining("chart") }],
  });
});

test("empty kustomize settings leave plain files and charts as they are", async () => {
  const kustomize = { components: [], patches: [], images: [], ignoreMissingComponents: true };
  const files = { "app/a.yaml": configMapText("a", "1"), "app/web/Chart.yaml": "name: web" };
  expect(await select(files, { kustomize })).toMatchObject({
    plain: [{ path: "app/a.yaml" }],
    builds: [{ path: "app/web/Chart.yaml" }],
    problems: [],
  });
});

test("Flux's conventions select YAML files and each outermost kustomization", async () => {
  const files = {
    "app/deep/a.yml": configMapText("a", "1"),
    "app/b.json": '{ "apiVersion": "v1", "kind": "ConfigMap", "metadata": { "name": "b" } }',
    "app/c.yaml.disabled": configMapText("c", "1"),
    "app/base/kustomization.yaml": "resources: []",
    "app/base/other-stack/kustomization.yaml": "resources: []",
    "app/copy/kustomization.yaml": "resources: [../base]",
  };
  expect(await select(files, { kustomize: undefined, conventions: "flux" })).toMatchObject({
    plain: [{ path: "app/deep/a.yml" }],
    builds: [{ path: "app/base/kustomization.yaml" }, { path: "app/copy/kustomization.yaml" }],
    unread: [],
  });
});
