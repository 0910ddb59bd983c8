import { expect, test } from "vitest";
import { selectSource } from "../../../../../src/agent/source/render/files.ts";
import { openSourceCache } from "../../../../../src/agent/source/render/source-cache.ts";
import { type FakeEntry, FakeSource } from "../../../../support/agent/fake-source.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";

async function select(files: Readonly<Record<string, FakeEntry>>) {
  const source = new FakeSource();
  return selectSource(source.commit(files), {
    source,
    cache: openSourceCache(),
    path: "app",
    reportsPath: "reports",
    markers: ["Chart.yaml", "kustomization.yaml"],
    helm: { releaseName: "web", valuesFiles: [], values: {} },
    kustomize: { components: ["./extra"], patches: [], images: [] },
  });
}

test("a component that is named only in the settings does not hold prunes", async () => {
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

test("the settings are rejected for a chart", async () => {
  expect(await select({ "app/Chart.yaml": "name: web" })).toMatchObject({
    builds: [],
    problems: [{ where: "app/Chart.yaml", what: expect.stringContaining("chart") }],
  });
});
