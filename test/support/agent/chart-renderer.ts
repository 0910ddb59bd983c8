import { parse } from "yaml";
import { valuesPath } from "../../../src/agent/source/render/published-chart.ts";
import { folderOf } from "../../../src/core/manifests/files/source-tree.ts";
import type { Renderer } from "../../../src/ports/renderer.ts";
import { configMapText } from "./fake-stack.ts";

/**
 * A fake of Helm for a chart from a registry. It renders one ConfigMap, named after the release, that
 * holds the Helm value `x`. If `x` is `{{version}}` or `{{repository}}`, the ConfigMap holds the
 * chart's version or repository instead.
 */
export const CHART_RENDERER: Renderer = {
  markers: ["Chart.yaml"],
  resolveVersion: async ({ version }) => `${version}@sha256:${"0".repeat(64)}`,
  async prepare({ path, published }, { entries, helm, source }) {
    const { addedTemplate, valuesFolder = "." } = published ?? {};
    const valuesPaths = helm.valuesFiles.map((each) => valuesPath(valuesFolder, each));
    const values = { x: "default" };
    for (const { oid } of (await entries()).filter((each) => valuesPaths.includes(each.path))) {
      Object.assign(values, parse(Buffer.from(await source.readBytes(oid)).toString()));
    }
    Object.assign(values, helm.values);
    const x = values.x.replace(/^\{\{(\w+)\}\}$/, (_, key) => helm.chart?.[key].split("@")[0]);
    const templates = [
      { path: "templates/a.yaml", text: configMapText(helm.releaseName, x) },
      ...(addedTemplate
        ? [{ ...addedTemplate, text: `values: ${btoa(JSON.stringify(values))}` }]
        : []),
    ];
    return {
      key: JSON.stringify(templates),
      accessedPaths: new Set(valuesPaths),
      run: async () =>
        templates.map((each) => ({
          ...each,
          path: `${folderOf(path)}/${each.path}`,
          isBuilt: true,
          hasExternalInputs: true,
        })),
    };
  },
};

export const CHART = { repository: "oci://registry.example/charts", name: "db", version: "1.0.0" };

/** The `source` of a parent whose children may use `CHART`. */
export const SOURCE_WITH_CHARTS = {
  url: "https://git.example/team/prod",
  path: "clusters/prod",
  allowHosts: ["registry.example"],
};
