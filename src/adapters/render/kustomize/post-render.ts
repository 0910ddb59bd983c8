// Runs `helm.postRenderers` as Flux does: in the order listed, on everything but `crds/`.
// Source: internal/postrender in github.com/fluxcd/helm-controller, and renderResources in Helm.

import type { HelmOptions, PostRenderer } from "../../../core/manifests/render/helm-options.ts";
import { type RenderedFile, withTexts } from "../../../core/manifests/render/rendered-file.ts";
import { listDocuments } from "../../../core/manifests/yaml/parser.ts";
import { textAt } from "../../../core/model/object/json.ts";
import { offload } from "../../../workers/pool.ts";
import { takeTurn } from "../../clock/system-clock.ts";
import type { Builder } from "../build/builder.ts";
import { BuildInputs } from "../build/inputs.ts";
import { serializeCanonical } from "./canonical.ts";
import { withStackOverlay } from "./overlay.ts";
import { buildCommandOf, KUSTOMIZE } from "./program.ts";

const CONFIG_KEY = "helm.postRenderers";
const SEPARATOR = /^---\n/m;
const HOOK_ANNOTATION = "helm.sh/hook";

/**
 * Matches the origin annotation, in which kustomize names the file that an object came from. If it
 * is the only annotation, the match includes the `annotations:` line.
 */
const ORIGIN =
  /^(?: {2}annotations:\n(?= {4}config\.kubernetes\.io\/origin: .*\n.*\n(?! {4})))? {4}config\.kubernetes\.io\/origin: \|\n {6}path: (?:\.\.\/0\/)?helm-template-(\d+)\.yaml\n/m;

/** One YAML document of a chart's output. */
interface Document {
  /** The position of its template among the chart's rendered files. */
  readonly fileIndex: number;
  readonly text: string;
}

interface PostRenderContext {
  readonly settings: HelmOptions;
  readonly builder: Builder;
  readonly holdsSecrets: boolean;
}

/** Post-renders the output of a chart. Each object stays in the file of its template. */
export async function postRender(
  files: readonly RenderedFile[],
  settings: HelmOptions,
  builder: Builder,
): Promise<readonly RenderedFile[]> {
  if ((settings.postRenderers ?? []).length === 0) return files;
  const templates = files.filter(({ isChartCrd }) => isChartCrd !== true);
  const holdsSecrets = files.some(({ secrets }) => secrets !== undefined);
  const context = { settings, builder, holdsSecrets };
  const renders = [templates.map(({ text }) => text)];
  if (templates.some(({ pinnedTexts }) => pinnedTexts !== undefined)) {
    renders.push(
      templates.map(({ text, pinnedTexts }) => pinnedTexts?.[0] ?? text),
      templates.map(({ text, pinnedTexts }) => pinnedTexts?.[1] ?? text),
    );
  }
  const outputs: (readonly string[])[] = [];
  for (const texts of renders) outputs.push(await postRenderTexts(texts, context));
  return [
    ...files.filter(({ isChartCrd }) => isChartCrd === true),
    ...templates.map((template, index) =>
      withTexts(
        template,
        outputs.map((texts) => texts[index] ?? ""),
      ),
    ),
  ];
}

type RunName = "main" | "hooks" | "none";

async function postRenderTexts(
  texts: readonly string[],
  context: PostRenderContext,
): Promise<readonly string[]> {
  const documents = texts.flatMap((each, fileIndex) =>
    each.split(SEPARATOR).map((text) => ({ fileIndex, text })),
  );
  const results: (readonly Document[])[] = [];
  const runNames = new Map<Document, RunName>();
  for (const each of documents) {
    runNames.set(each, await kustomizeRunOf(each.text, context.settings));
  }
  const documentsByRun = Map.groupBy(documents, (each) => runNames.get(each));
  for (const [runName, runDocuments] of documentsByRun) {
    results.push(runName === "none" ? runDocuments : await runKustomize(runDocuments, context));
  }
  const textsByFile = joinByFile(results.flat());
  return texts.map((_, fileIndex) => textsByFile.get(fileIndex) ?? "");
}

/**
 * Chooses the kustomize run for a document. With `none`, the document is kept unchanged. Text
 * without an object gets `none`, because it would fail the run.
 */
async function kustomizeRunOf(text: string, settings: HelmOptions): Promise<RunName> {
  const { postRenderStrategy: strategy = "combined" } = settings;
  if (!/\bkind["']?\s*:/.test(text)) return "none";
  if (strategy === "combined" || !text.includes(HOOK_ANNOTATION)) return "main";
  await takeTurn();
  const [document] = await offload(text.length, listDocuments, text, 1);
  if (textAt(document?.value, "metadata", "annotations", HOOK_ANNOTATION) === undefined) {
    return "main";
  }
  return strategy === "separate" ? "hooks" : "none";
}

function joinByFile(documents: readonly Document[]): ReadonlyMap<number, string> {
  const texts = new Map<number, string>();
  for (const { fileIndex, text } of documents) {
    const earlierText = texts.get(fileIndex);
    texts.set(fileIndex, earlierText === undefined ? text : `${earlierText}---\n${text}`);
  }
  return texts;
}

async function runKustomize(
  documents: readonly Document[],
  { settings: { postRenderers = [] }, builder, holdsSecrets }: PostRenderContext,
): Promise<readonly Document[]> {
  const inputs = new BuildInputs(CONFIG_KEY);
  const resources = Array.from(joinByFile(documents), ([fileIndex, text]) => {
    inputs.addText(`0/helm-template-${fileIndex}.yaml`, text);
    return `helm-template-${fileIndex}.yaml`;
  });
  // Each post-renderer gets a numbered folder, whose kustomization builds on the previous folder.
  const lastIndex = postRenderers.length - 1;
  for (const [index, renderer] of postRenderers.entries()) {
    const entries = index === 0 ? resources : [`../${index - 1}`];
    inputs.addText(
      `${index}/kustomization.yaml`,
      kustomizationOf(renderer, entries, index === lastIndex),
    );
  }
  const program = await builder.find(KUSTOMIZE, CONFIG_KEY);
  const args = [buildCommandOf(program), `./${lastIndex}`];
  const build = { where: CONFIG_KEY, program, args, inputs, hasTemplates: false, holdsSecrets };
  const { text: output } = await builder.build(build);
  return output
    .split(SEPARATOR)
    .filter((text) => text !== "")
    .map((text) => {
      const [, fileIndex] = ORIGIN.exec(text) ?? [];
      // A patch that replaces all annotations removes the origin too. Such an object is assigned to
      // the first template.
      return {
        fileIndex: Number(fileIndex ?? documents[0]?.fileIndex),
        text: text.replace(ORIGIN, ""),
      };
    });
}

/**
 * Builds the kustomization of one post-renderer. Objects must keep their order, because a Job with
 * a random name is paired with its pinned renders by position.
 */
function kustomizationOf(
  { patches = [], images = [] }: PostRenderer,
  resources: readonly string[],
  isLast: boolean,
): string {
  const outputOptions = { buildMetadata: ["originAnnotations"], sortOptions: { order: "fifo" } };
  const settings = { components: [], patches, images };
  return serializeCanonical([
    withStackOverlay({ resources, ...(isLast && outputOptions) }, { settings }),
  ]);
}
