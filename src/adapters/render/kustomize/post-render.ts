// Runs `helm.postRenderers` as Flux does: on everything but `crds/`, and in their order.
// Source: internal/postrender in github.com/fluxcd/helm-controller, and renderResources in Helm.

import type { HelmOptions, PostRenderer } from "../../../core/manifests/render/helm-options.ts";
import type { RenderedFile } from "../../../core/manifests/render/rendered-file.ts";
import { parseYaml } from "../../../core/manifests/yaml/parser.ts";
import { groupBy } from "../../../core/model/base/group-by.ts";
import { textAt } from "../../../core/model/object/json.ts";
import type { Builder } from "../build/builder.ts";
import { BuildInputs } from "../build/inputs.ts";
import { writeCanonical } from "./canonical.ts";
import { withSettings } from "./overlay.ts";
import { buildCommandOf, KUSTOMIZE } from "./program.ts";

const WHERE = "helm.postRenderers";
const SEPARATOR = /^---\n/m;
const HOOK = "helm.sh/hook";

/**
 * Matches the origin annotation, in which kustomize names the file that an object came from. If it
 * is the only annotation, the match includes the `annotations:` line.
 */
const ORIGIN =
  /^(?: {2}annotations:\n(?= {4}config\.kubernetes\.io\/origin: .*\n.*\n(?! {4})))? {4}config\.kubernetes\.io\/origin: \|\n {6}path: (?:\.\.\/0\/)?helm-template-(\d+)\.yaml\n/m;

/** One YAML document of a chart's output. */
interface Document {
  /** The index of its template's file. */
  readonly file: number;
  readonly text: string;
}

interface Run {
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
  const run = { settings, builder, holdsSecrets };
  const texts = await renderTexts(
    templates.map(({ text }) => text),
    run,
  );
  const secondTexts = templates.some(({ secondText }) => secondText !== undefined)
    ? await renderTexts(
        templates.map(({ text, secondText }) => secondText ?? text),
        run,
      )
    : texts;
  return [
    ...files.filter(({ isChartCrd }) => isChartCrd === true),
    ...templates.map((template, index) => {
      const { secondText: _, ...file } = template;
      const [text = "", secondText = ""] = [texts[index], secondTexts[index]];
      return { ...file, text, ...(secondText !== text && { secondText }) };
    }),
  ];
}

async function renderTexts(texts: readonly string[], run: Run): Promise<readonly string[]> {
  const documents = texts.flatMap((each, file) =>
    each.split(SEPARATOR).map((text) => ({ file, text })),
  );
  const results: (readonly Document[])[] = [];
  const documentsByRun = groupBy(documents, ({ text }) => kustomizeRunOf(text, run.settings));
  for (const [runName, runDocuments] of documentsByRun) {
    results.push(runName === "none" ? runDocuments : await runKustomize(runDocuments, run));
  }
  const joined = joinByFile(results.flat());
  return texts.map((_, file) => joined.get(file) ?? "");
}

/**
 * Which kustomize run a document goes into: `main`, a separate one for `hooks`, or `none`. Text
 * without an object is left out, because it would fail the run.
 */
function kustomizeRunOf(text: string, settings: HelmOptions): "main" | "hooks" | "none" {
  const { postRenderStrategy: strategy = "combined" } = settings;
  if (!/\bkind["']?\s*:/.test(text)) return "none";
  if (strategy === "combined" || !text.includes(HOOK)) return "main";
  const [document] = parseYaml(text);
  if (textAt(document?.value, "metadata", "annotations", HOOK) === undefined) return "main";
  return strategy === "separate" ? "hooks" : "none";
}

function joinByFile(documents: readonly Document[]): ReadonlyMap<number, string> {
  const texts = new Map<number, string>();
  for (const { file, text } of documents) {
    const earlier = texts.get(file);
    texts.set(file, earlier === undefined ? text : `${earlier}---\n${text}`);
  }
  return texts;
}

async function runKustomize(
  documents: readonly Document[],
  { settings: { postRenderers = [] }, builder, holdsSecrets }: Run,
): Promise<readonly Document[]> {
  const inputs = new BuildInputs(WHERE);
  const resources = Array.from(joinByFile(documents), ([file, text]) => {
    inputs.addText(`0/helm-template-${file}.yaml`, text);
    return `helm-template-${file}.yaml`;
  });
  const last = postRenderers.length - 1;
  for (const [index, renderer] of postRenderers.entries()) {
    const entries = index === 0 ? resources : [`../${index - 1}`];
    inputs.addText(
      `${index}/kustomization.yaml`,
      kustomizationOf(renderer, entries, index === last),
    );
  }
  const program = await builder.find(KUSTOMIZE, WHERE);
  const args = [buildCommandOf(program), `./${last}`];
  const build = { where: WHERE, program, args, inputs, hasTemplates: false, holdsSecrets };
  const { text: output } = await builder.build(build);
  return output
    .split(SEPARATOR)
    .filter((text) => text !== "")
    .map((text) => {
      const [, file] = ORIGIN.exec(text) ?? [];
      // A patch that replaces all annotations removes the origin too.
      return { file: Number(file ?? documents[0]?.file), text: text.replace(ORIGIN, "") };
    });
}

/**
 * Builds the kustomization of one post-renderer. Objects must keep their order, because a Job with
 * a random name is matched to its second render by position.
 */
function kustomizationOf(
  { patches = [], images = [] }: PostRenderer,
  resources: readonly string[],
  isLast: boolean,
): string {
  const output = { buildMetadata: ["originAnnotations"], sortOptions: { order: "fifo" } };
  const settings = { components: [], patches, images };
  return writeCanonical([withSettings({ resources, ...(isLast && output) }, { settings })]);
}
