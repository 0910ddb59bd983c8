import { expect, test } from "vitest";
import { TreeChanges } from "../../../../src/core/manifests/files/footprint.ts";
import { FakeSource } from "../../../support/agent/fake-source.ts";
import { chart, configMap, type Files, renderOnce } from "../../../support/stack/render-stack.ts";

const SHARED: Files = {
  ...chart("charts/db", "db"),
  ...chart("charts/other", "other"),
  "base/kustomization.yaml": "resources: [map.yaml]",
  "base/map.yaml": configMap("base"),
  "values/shop.yaml": "greeting: hi",
  "values/other.yaml": "greeting: ho",
};

/** Returns those of `paths` at which a new or changed file would affect the render. */
async function pathsAffectingRender(files: Files, config: object, paths: readonly string[]) {
  const { errors, accessedPaths } = await renderOnce(files, { config });
  expect(errors).toEqual([]);
  const source = new FakeSource();
  const before = await source.readTree(source.commit(files));
  const trees = await Promise.all(
    paths.map(async (path) => source.readTree(source.commit({ ...files, [path]: "changed" }))),
  );
  return paths.filter((_, index) =>
    new TreeChanges(before, trees[index] ?? []).touches(accessedPaths),
  );
}

test("a kustomization depends on the folder of its base", async () => {
  const files = { ...SHARED, "app/kustomization.yaml": "resources: [../base]" };
  const affectingPaths = ["base/kustomization.yaml", "base/map.yaml", "base/kustomization.yml"];
  const unrelatedPaths = ["values/shop.yaml", "README.md"];
  expect(await pathsAffectingRender(files, {}, [...affectingPaths, ...unrelatedPaths])).toEqual(
    affectingPaths,
  );
});

test("a chart depends on its values files, and on every file of a local dependency", async () => {
  const dependencies = [{ name: "db", version: "1.0.0", repository: "file://../charts/db" }];
  const files = { ...SHARED, ...chart("app", "shop", { dependencies }) };
  const config = { helm: { valuesFiles: ["/values/shop.yaml"] } };
  const affectingPaths = [
    "values/shop.yaml",
    "charts/db/values.yaml",
    "charts/db/templates/new/a.yaml",
  ];
  const unrelatedPaths = ["values/other.yaml", "values/new.yaml", "charts/other/values.yaml"];
  expect(await pathsAffectingRender(files, config, [...affectingPaths, ...unrelatedPaths])).toEqual(
    affectingPaths,
  );
});
