import { posix } from "node:path";
import type { SelectedFile } from "../../../core/manifests/files/selection.ts";
import { folderOf } from "../../../core/manifests/files/source-tree.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import { PUBLISHED_CHART_FOLDER } from "../../../core/manifests/render/published-chart.ts";
import type { HelmSettings } from "../../../core/manifests/render/settings.ts";
import { textAt } from "../../../core/model/object/json.ts";
import type { RenderContext, Renderer, RenderJob } from "../../../ports/renderer.ts";
import { sha256Hex } from "../../digest/digests.ts";
import type { Builder } from "../build/builder.ts";
import { BuildInputs, REPOSITORY_FOLDER } from "../build/inputs.ts";
import { Tree } from "../build/tree.ts";
import type { Downloads } from "../remote/downloads.ts";
import { addChart } from "./chart.ts";
import { CrdApis } from "./crds.ts";
import { assumeCapabilities } from "./program.ts";
import { addPublishedChart, type DownloadsFrom, resolveVersion } from "./published.ts";
import { TemplateRun, type TemplateTools } from "./template.ts";

interface Tools {
  readonly builder: Builder;
  readonly downloads: Downloads;
  readonly downloadsFrom: DownloadsFrom;
}

/** Renders a chart with `helm template`. */
export function helmRenderer(tools: Tools): Renderer {
  const crdApis = new CrdApis();
  return {
    markers: ["Chart.yaml"],
    prepare: async (file, context) => prepare(file, context, { ...tools, crdApis }),
    resolveVersion: async (chart) => resolveVersion(chart, tools.downloadsFrom),
  };
}

async function prepare(
  { path: chartPath, published }: SelectedFile,
  context: RenderContext,
  tools: Tools & TemplateTools,
): Promise<RenderJob> {
  const where = published === undefined ? chartPath : PUBLISHED_CHART_FOLDER;
  if (context.helm.needsReleaseName === true) {
    const what = "the stack was renamed, and a new release name would replace the chart's objects";
    throw new RenderError({
      where,
      what,
      expected: "helm.releaseName, set to the name of the installed release",
    });
  }
  const tree = new Tree(await context.entries(), context.source);
  const inputs = new BuildInputs(where);
  const folder = folderOf(chartPath);
  const chartBuildPath = posix.join(REPOSITORY_FOLDER, folder);
  const collector = { ...tools, tree, inputs };
  const chart =
    published && context.helm.chart
      ? await addPublishedChart(collector, { ...context.helm.chart, ...published }, chartBuildPath)
      : await addChart(collector, { folder, buildPath: chartBuildPath });
  const valuesPaths = await addValues(
    tree,
    inputs,
    published?.valuesFolder ?? folder,
    context.helm,
  );
  const clusterCapabilities = await context.capabilities();
  const capabilities =
    clusterCapabilities ??
    assumeCapabilities(
      context.assumedApiVersions,
      textAt(typeof chart === "function" ? await chart() : chart, "kubeVersion"),
    );
  const args = [
    "template",
    context.helm.releaseName,
    `./${chartBuildPath}`,
    `--namespace=${context.namespace}`,
    ...(context.helm.skipCrds === true ? [] : ["--include-crds"]),
    ...valuesPaths.map((each) => `--values=${each}`),
  ];
  /**
   * The repository path of a template. Helm's name for it starts with the chart's name, not with
   * its folder.
   */
  function pathOf(template: string): string {
    const inChart = template.slice(template.indexOf("/") + 1);
    return (
      inputs.repositoryPathOf(posix.join(chartBuildPath, inChart)) ?? posix.join(folder, inChart)
    );
  }
  function locate(message: string): string | undefined {
    const [, template, line = ""] =
      /([\w./-]+\/templates\/[\w./-]+)((?::\d+){0,2})/.exec(message) ?? [];
    const path =
      template === undefined
        ? inputs.repositoryPathOf(valuesPaths.find((each) => message.includes(each)) ?? "")
        : pathOf(template);
    return path !== undefined && inputs.repositoryPaths().has(path) ? path + line : undefined;
  }
  const chartFile = inputs.repositoryPathOf(`${chartBuildPath}/Chart.yaml`);
  const isOffline = clusterCapabilities === undefined;
  const build = {
    where,
    inputs,
    buildPath: chartBuildPath,
    args,
    capabilities,
    isOffline,
    pathOf,
    locate,
  };
  const chartKey = inputs.digest(args);
  return {
    key: sha256Hex(JSON.stringify([chartKey, capabilities.kubeVersion, capabilities.apiVersions])),
    chartKey,
    // Omit Chart.yaml: two Helm releases may share it through a symlink, and neither is part of the
    // other.
    reads: new Set([...inputs.repositoryPaths()].filter((path) => path !== chartFile)),
    accessedPaths: tree.accessedPaths,
    run: async (release = { revision: 1 }) => new TemplateRun(build, release, tools).render(),
  };
}

/**
 * Adds the values files to the inputs, and returns their paths in the build. They are numbered,
 * because Helm splits `--values` at commas.
 */
async function addValues(
  tree: Tree,
  inputs: BuildInputs,
  folder: string,
  settings: HelmSettings,
): Promise<readonly string[]> {
  const paths: string[] = [];
  for (const [index, configuredPath] of settings.valuesFiles.entries()) {
    const base = configuredPath.startsWith("/") ? "." : folder;
    const file = await tree.getFile(
      base,
      configuredPath.replace(/^\//, ""),
      `helm.valuesFiles[${index}]`,
    );
    const path = `values/${index}.yaml`;
    inputs.add(path, file, "decrypt");
    paths.push(path);
  }
  inputs.addText("values/inline.yaml", JSON.stringify(settings.values));
  return [...paths, "values/inline.yaml"];
}
