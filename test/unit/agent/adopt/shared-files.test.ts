import { expect, test } from "vitest";
import { SharedFiles } from "../../../../src/agent/adopt/shared-files.ts";
import { FakeSource } from "../../../support/agent/fake-source.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";

test.each([
  ["app", "values.yaml", true],
  ["app/staging.yaml", "values.yaml", true],
  [".", "app/values.yaml", true],
  ["other", "/app/values.yaml", true],
  ["other", "values.yaml", false],
])(
  "a stack at %s with helm.chart and the values file %s also reads app/values.yaml: %s",
  async (path, file, isShared) => {
    const { config } = openFakeStack().reconciler.setup;
    const chart = { repository: "https://charts.example", name: "web", version: "1.0.0" };
    const otherStack = {
      ...config,
      source: { ...config.source, path },
      helm: { ...config.helm, chart, valuesFiles: [file] },
    };
    const files = await SharedFiles.read([], new FakeSource(), [otherStack]);
    expect(files.isFileShared("app/values.yaml", "helm.chart/Chart.yaml")).toBe(isShared);
  },
);

test.each([
  [".", false],
  ["apps/web", true],
])("a parent at %s also builds the chart of its child at apps/web: %s", async (path, isShared) => {
  const { config } = openFakeStack().reconciler.setup;
  const parent = { ...config, source: { ...config.source, path } };
  const child = {
    ...config,
    name: "web",
    source: { ...config.source, path: "apps/web" },
    parent: { name: config.name, lineage: [config.name], file: "apps/web", sharesCommit: true },
  };
  const files = await SharedFiles.read([], new FakeSource(), [parent], child);
  expect(files.isBuildShared("apps/web/Chart.yaml")).toBe(isShared);
});
