import { posix } from "node:path";
import type { SelectedFile } from "../../../core/manifests/files/selection.ts";
import { folderOf } from "../../../core/manifests/files/source-tree.ts";
import type { CrdPolicy } from "../../../core/manifests/manifest.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import {
  gitUrlOf,
  PUBLISHED_CHART_FOLDER,
} from "../../../core/manifests/render/published-chart.ts";
import type { RenderedFile } from "../../../core/manifests/render/rendered-file.ts";
import type { HelmSettings } from "../../../core/manifests/render/settings.ts";
import { textAt } from "../../../core/model/object/json.ts";
import type { Release, RenderContext, Renderer, RenderJob } from "../../../ports/renderer.ts";
import { sha256Hex } from "../../digest/digests.ts";
import type { Builder } from "../build/builder.ts";
import { BuildInputs, REPOSITORY_FOLDER } from "../build/inputs.ts";
import { CommitFileSystem, type TreeFile } from "../build/tree.ts";
import { RemoteInputs } from "../remote/remote-inputs.ts";
import type { Sops } from "../sops/sops.ts";
import { addChart } from "./chart.ts";
import { readChart } from "./chart-content.ts";
import { CRDS_FLAG } from "./output.ts";
import { assumeCapabilities, HELM, withCapabilityOverrides } from "./program.ts";
import { addPublishedChart, type ChartSources, resolveVersion } from "./published.ts";
import { checkStoreReferences } from "./store-references.ts";
import { type ChartBuild, TemplateRun } from "./template.ts";
import { withOnlyTestHooks } from "./test-hooks.ts";
import { addValues } from "./values.ts";
import { addVersionCounter, addVersionSuffix } from "./version-suffix.ts";

const TEMPLATE_LOCATION = /(?<![\w./-])([\w./-]+\/templates\/[\w./-]+)((?::\d+){0,2})/;

interface Tools extends ChartSources {
  readonly builder: Builder;
  readonly sops: Pick<Sops, "decrypt">;
  readonly postRender: (
    files: readonly RenderedFile[],
    settings: HelmSettings,
    builder: Builder,
  ) => Promise<readonly RenderedFile[]>;
}

/** Renders a chart with `helm template`. */
export function helmRenderer(tools: Tools): Renderer {
  return {
    markers: ["Chart.yaml"],
    prepare: async (file, context) => prepare(file, context, tools),
    // Helm gets no cluster, network or environment.
    async renderGeneratedChart(files, where) {
      const inputs = new BuildInputs(where);
      for (const [path, text] of files) inputs.addText(path, text);
      const program = await tools.builder.find(HELM, where);
      const args = ["template", "generated", "./chart", "--values=values.json"];
      return tools.builder.build({ where, program, args, inputs, hasTemplates: true });
    },
    resolveVersion: async (chart) => resolveVersion(chart, tools),
  };
}

async function prepare(
  { path: chartPath, published }: SelectedFile,
  context: RenderContext,
  tools: Tools,
): Promise<RenderJob> {
  const where = published === undefined ? chartPath : PUBLISHED_CHART_FOLDER;
  if (context.helm.needsReleaseName === true) {
    const what =
      "the stack was renamed, and a new Helm release name would replace the chart's objects";
    const expected = "helm.releaseName, set to the name of the installed Helm release";
    throw new RenderError({ where, what, expected });
  }
  const tree = new CommitFileSystem(await context.entries(), context.source);
  const inputs = new BuildInputs(where, context.secrets, context.isDeferrable);
  const folder = folderOf(chartPath);
  if (published === undefined) await tree.enter(folder, where);
  const chartBuildPath = posix.join(REPOSITORY_FOLDER, folder);
  const chartTools = { ...tools, tree, inputs, remotes: new RemoteInputs(tools, context) };
  // For a published chart this is a function, because reading its Chart.yaml may need a download.
  const chartYaml =
    published && context.helm.chart
      ? await addPublishedChart(
          chartTools,
          { ...context.helm.chart, ...published },
          chartBuildPath,
          context,
        )
      : await addChart(chartTools, { folder, buildPath: chartBuildPath });
  if (published === undefined) await addVersionSuffix(chartTools, chartBuildPath, folder, context);
  const values = await addValues(
    { tree, inputs, folder: published?.valuesFolder ?? folder, buildPath: chartBuildPath },
    context.helm,
  );
  const clusterCapabilities = await context.capabilities();
  const baseCapabilities =
    clusterCapabilities ??
    assumeCapabilities(
      context.assumedApiVersions,
      textAt(typeof chartYaml === "function" ? await chartYaml() : chartYaml, "kubeVersion"),
    );
  const capabilities = withCapabilityOverrides(baseCapabilities, context.helm);
  const args = argumentsOf(context, chartBuildPath, values.args);
  /**
   * The repository path of a template. Helm's name for it starts with the chart's name, not with
   * its folder.
   */
  function pathOf(template: string): string {
    const pathInChart = template.slice(template.indexOf("/") + 1);
    const file = inputs.fileAt(posix.join(chartBuildPath, pathInChart));
    return file?.path ?? posix.join(folder, pathInChart);
  }
  /** The template or values file that an error of Helm names, with the line if it has one. */
  function locate(message: string): string | undefined {
    const [, template, line = ""] = TEMPLATE_LOCATION.exec(message) ?? [];
    const path =
      template === undefined
        ? inputs.fileAt(values.paths.find((each) => message.includes(each)) ?? "")?.path
        : pathOf(template);
    return path !== undefined && inputs.repositoryPaths().has(path) ? path + line : undefined;
  }
  const chartYamlPath = inputs.fileAt(`${chartBuildPath}/Chart.yaml`)?.path;
  const build = {
    where,
    inputs,
    buildPath: chartBuildPath,
    valuesPaths: values.paths,
    valuesFiles: values.filesByEntry,
    args,
    capabilities,
    isOffline: clusterCapabilities === undefined,
    lacksLookup: context.helm.templateOnly === true,
    pathOf,
    locate,
  };
  const chartKey = inputs.digest([...args, ...serializeNonArgumentSettings(context.helm)]);
  const { kubeVersion, apiVersions } = capabilities;
  return {
    key: renderKeyOf(chartKey, kubeVersion, context.helm),
    apiVersions,
    chartKey,
    // The caller treats a Chart.yaml in `includedPaths` as part of this render, and skips that
    // chart. Omit this chart's own Chart.yaml: it may be a symlink into another chart, which must
    // still be rendered.
    includedPaths: new Set([...inputs.repositoryPaths()].filter((path) => path !== chartYamlPath)),
    // If the chart's version contains the commit, the output depends on the whole repository.
    accessedPaths: context.helm.versionSuffix === "commit" ? new Set(["."]) : tree.accessedPaths,
    run: async (release = { revision: 1 }) => renderChecked(build, release, context, tools),
    readChart: async (release) => readChart(build, release, context.helm, tools.sops),
  };
}

/** It includes the settings that only decide whether the render is refused. */
function renderKeyOf(chartKey: string, kubeVersion: string, helm: HelmSettings): string {
  const { allowStoreReferences, crds, secretFiles } = helm;
  return sha256Hex(
    JSON.stringify([chartKey, kubeVersion, crds, allowStoreReferences, secretFiles]),
  );
}

function argumentsOf(
  { helm, namespace }: RenderContext,
  buildPath: string,
  valueArgs: readonly string[],
): readonly string[] {
  return [
    "template",
    helm.releaseName,
    `./${buildPath}`,
    `--namespace=${namespace}`,
    ...(helm.skipCrds === true ? [] : [CRDS_FLAG]),
    ...valueArgs,
    ...(helm.skipHooks === true ? ["--no-hooks"] : []),
    ...(helm.skipSchemaValidation === true ? ["--skip-schema-validation"] : []),
  ];
}

/**
 * The settings that change the output without being arguments of `helm`, for the chart's key. Empty
 * if none is set, so that keys stored by earlier Lockstep releases stay valid.
 */
function serializeNonArgumentSettings(settings: HelmSettings): readonly string[] {
  const { postRenderers, postRenderStrategy, crds, templateOnly, versionCounter } = settings;
  const text = JSON.stringify({
    postRenderers,
    postRenderStrategy,
    // `serverSide` changes no object, so it starts no new revision.
    crds: crds && { ...crds, serverSide: undefined },
    templateOnly,
    versionCounter,
  });
  return text === "{}" ? [] : [text];
}

function chooseCrdPolicy(
  { revision }: Release,
  { crds }: HelmSettings,
  { profile }: Tools,
): CrdPolicy | undefined {
  const byDefault = profile.keepsExistingCrds ? "create" : undefined;
  return crds?.[revision > 1 ? "upgrade" : "install"] ?? byDefault;
}

async function renderChecked(
  build: ChartBuild & { readonly valuesFiles: ReadonlyMap<string, TreeFile> },
  release: Release,
  context: RenderContext,
  tools: Tools,
): Promise<readonly RenderedFile[]> {
  await checkStoreReferences(build.valuesFiles, context);
  return render(build, release, context.helm, tools);
}

async function render(
  build: ChartBuild,
  release: Release,
  settings: HelmSettings,
  tools: Tools,
): Promise<readonly RenderedFile[]> {
  // The counter is the 4 in `1.2.3+4`, kept from the last release that Flux made.
  addVersionCounter(build, release, settings);
  const crdPolicy = chooseCrdPolicy(release, settings, tools);
  // A HelmRelease without install and upgrade hooks still has its delete hooks. The parser leaves out the others.
  const { disabledHooks = [], tests } = tools.profile;
  const keepsHooks = disabledHooks.includes("install") && disabledHooks.includes("upgrade");
  const keepsOnlyTests = settings.skipHooks === true && tests !== undefined && !keepsHooks;
  const args = build.args
    .filter((each) => each !== CRDS_FLAG || crdPolicy !== "skip")
    .filter((each) => each !== "--no-hooks" || !(keepsOnlyTests || keepsHooks));
  // When Helm is connected to a server for `lookup`, it also takes the API versions from there. So
  // overriding `apiVersions` disables lookups.
  const lookups = settings.apiVersions === undefined ? release.lookups : undefined;
  // With `templateOnly`, the chart renders as in Argo CD: always as a first install, without
  // lookups.
  const releaseForTemplates =
    settings.templateOnly === true ? { revision: 1 } : { ...release, lookups };
  // A chart from a Helm repository may refer to schemas on that server, which may need the chart's
  // credentials.
  const { repository } = settings.chart ?? {};
  const isFromChartServer = repository !== undefined && gitUrlOf(repository) === undefined;
  const downloads = isFromChartServer ? tools.downloadsFrom(repository) : tools.downloads;
  const output = await new TemplateRun({ ...build, args }, releaseForTemplates, {
    ...tools,
    downloads,
  }).render();
  const files = keepsOnlyTests ? await withOnlyTestHooks(output) : output;
  const crdRules = {
    ...(crdPolicy && { crdPolicy }),
    ...(settings.crds?.skipOtherKinds === true && { skipsNonCrds: true }),
  };
  return (await tools.postRender(files, settings, tools.builder)).map((file) => ({
    ...file,
    ...(file.isChartCrd === true && crdRules),
  }));
}
