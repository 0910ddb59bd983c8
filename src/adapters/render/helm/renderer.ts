import { posix } from "node:path";
import { folderOf } from "../../../core/manifests/files/source-tree.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import type { RenderedFile } from "../../../core/manifests/render/rendered-file.ts";
import type { HelmSettings } from "../../../core/manifests/render/settings.ts";
import { textAt } from "../../../core/model/object/json.ts";
import type { RenderContext, Renderer, RenderJob } from "../../../ports/renderer.ts";
import type { Builder } from "../build/builder.ts";
import { BuildInputs, REPOSITORY_FOLDER } from "../build/inputs.ts";
import { Tree } from "../build/tree.ts";
import type { Downloads } from "../remote/downloads.ts";
import { addChart } from "./chart.ts";
import { assumeCapabilities, HELM } from "./program.ts";

interface Tools {
  readonly builder: Builder;
  readonly downloads: Downloads;
}

/** Renders a chart with `helm template`. */
export function helmRenderer(tools: Tools): Renderer {
  return {
    markers: ["Chart.yaml"],
    prepare: async ({ path }, context) => prepare(path, context, tools),
  };
}

async function prepare(
  where: string,
  context: RenderContext,
  { builder, downloads }: Tools,
): Promise<RenderJob> {
  if (context.helm.needsReleaseName === true) {
    const what = "the stack was renamed, and a new release name would replace the chart's objects";
    throw new RenderError({
      where,
      what,
      expected: "helm.releaseName, set to the name of the installed release",
    });
  }
  const tree = Tree.of(await context.entries(), context.source);
  const inputs = new BuildInputs(where);
  const folder = folderOf(where);
  const chartBuildPath = posix.join(REPOSITORY_FOLDER, folder);
  const chart = await addChart({ tree, inputs, downloads }, { folder, buildPath: chartBuildPath });
  const valuesPaths = await addValues(tree, inputs, folder, context.helm);
  const { kubeVersion, apiVersions } =
    (await context.capabilities()) ?? assumeCapabilities(textAt(chart, "kubeVersion"));
  const args = [
    "template",
    context.helm.releaseName,
    `./${chartBuildPath}`,
    `--namespace=${context.namespace}`,
    ...(context.helm.skipCrds === true ? [] : ["--include-crds"]),
    `--kube-version=${kubeVersion}`,
    ...apiVersions.map((each) => `--api-versions=${each}`),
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
  return {
    key: inputs.digest(args),
    // Omit Chart.yaml: two Helm releases may share it through a symlink, and neither is part of the
    // other.
    reads: new Set([...inputs.repositoryPaths()].filter((path) => path !== chartFile)),
    async run() {
      const program = await builder.find(HELM, where);
      const output = await builder.build({
        where,
        program,
        args,
        inputs,
        hasTemplates: true,
        locate,
      });
      // Published charts often have duplicate keys, mostly in labels, and Helm accepts them.
      return splitByTemplate({ ...output, allowsRepeatedKeys: true }, pathOf).map((file) => ({
        ...file,
        isEncrypted: inputs.wasDecrypted(file.path),
      }));
    },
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

/** Matches Helm's name for a file in the `crds/` folder of a chart or of a dependency. */
const CRD_FILE = /^[^/]+\/(?:charts\/[^/]+\/)*crds\//;

const SOURCE_HEADER = /^---\n# Source: (.*)\n/m;

/**
 * Splits the output of `helm template` into one file per template, so that messages name the template.
 *
 * @param pathOf Turns Helm's name of a template into a path of the repository.
 */
function splitByTemplate(
  { secondText, ...combinedOutput }: RenderedFile,
  pathOf: (template: string) => string,
): readonly RenderedFile[] {
  const firstTexts = groupByTemplate(combinedOutput.text);
  const secondTexts = secondText === undefined ? firstTexts : groupByTemplate(secondText);
  return Array.from(firstTexts, ([template, text]) => {
    const secondRender = secondTexts.get(template) ?? "";
    const path = template === "" ? combinedOutput.path : pathOf(template);
    return {
      ...combinedOutput,
      path,
      text,
      isInRelease: true,
      ...(CRD_FILE.test(template) && { isChartCrd: true }),
      ...(secondRender === text ? {} : { secondText: secondRender }),
    };
  });
}

function groupByTemplate(output: string): ReadonlyMap<string, string> {
  const [preamble = "", ...parts] = output.split(SOURCE_HEADER);
  const texts = new Map(preamble.trim() === "" ? [] : [["", preamble]]);
  for (let index = 0; index < parts.length; index += 2) {
    const [template = "", text = ""] = parts.slice(index, index + 2);
    const previousText = texts.get(template);
    texts.set(template, previousText === undefined ? text : `${previousText}---\n${text}`);
  }
  return texts;
}
