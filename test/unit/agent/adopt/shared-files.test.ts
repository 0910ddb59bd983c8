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
  "another stack at %s uses a published chart with the values file %s; app/values.yaml counts as shared: %s",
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
])(
  "a child's folder apps/web counts as shared with its parent only if the parent's path is within it (parent at %s, shared: %s)",
  async (path, isShared) => {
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
  },
);
