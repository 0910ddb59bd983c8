import { expect, test } from "vitest";
import { SharedFiles } from "../../../../src/agent/adopt/shared-files.ts";
import { FakeSource } from "../../../support/agent/fake-source.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";

test.each([
  ["app", "values.yaml", true],
  ["app/staging.yaml", "values.yaml", true],
  [".", "app/values.yaml", true],
  ["other", "/app/values.yaml", true],
  ["other", "/app/**/*.yaml", true],
  ["other", "values.yaml", false],
])(
  "if another stack at %s uses a Helm repository's chart with the values file %s, isFileShared(app/values.yaml) is %s",
  async (path, file, isShared) => {
    const { config } = openFakeStack().reconciler.setup;
    const chart = { repository: "https://charts.example", name: "web", version: "1.0.0" };
    const otherStack = {
      ...config,
      source: { ...config.source, path },
      helm: { ...config.helm, chart, valuesFiles: [file] },
    };
    const files = await SharedFiles.read([], new FakeSource(), [otherStack]);
    // The second argument is this stack's chart. `helm.chart` is the placeholder folder for a chart
    // that is not in the stack's repository.
    expect(files.isFileShared("app/values.yaml", "helm.chart/Chart.yaml")).toBe(isShared);
  },
);

// A parent stack does not read the files in its child's folder, unless the parent's own path is
// that folder or inside it.
test.each([
  [".", false],
  ["apps/web", true],
])(
  "if a child stack is at apps/web and its parent is at %s, isBuildShared for the child's chart is %s",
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
