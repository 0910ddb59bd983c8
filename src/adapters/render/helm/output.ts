import { type RenderedFile, withTexts } from "../../../core/manifests/render/rendered-file.ts";

/** Matches Helm's name for a file in the `crds/` folder of a chart or of a dependency. */
const CRD_FILE = /^[^/]+\/(?:charts\/[^/]+\/)*crds\//;

const SOURCE_HEADER = /^---\n# Source: (.*)\n/m;

/**
 * Splits the output of `helm template` into one file per template, for messages to point to.
 *
 * @param pathOf Turns Helm's name of a template into a path of the repository.
 */
export function splitByTemplate(
  combinedOutput: RenderedFile,
  pathOf: (template: string) => string,
): readonly RenderedFile[] {
  const outputs = [combinedOutput.text, ...(combinedOutput.pinnedTexts ?? [])].map(groupByTemplate);
  // A template that prints nothing in some renders has a random condition, and must not go unseen.
  const templates = new Set(outputs.flatMap((texts) => [...texts.keys()]));
  return Array.from(templates, (template) => ({
    ...withTexts(
      combinedOutput,
      outputs.map((texts) => texts.get(template) ?? ""),
    ),
    path: template === "" ? combinedOutput.path : pathOf(template),
    isInRelease: true,
    ...(CRD_FILE.test(template) && { isChartCrd: true }),
  }));
}

/** What follows each header of the output. Text before the first header has the name `""`. */
export function splitDocuments(
  output: string,
): readonly { readonly template: string; readonly text: string }[] {
  const [preamble = "", ...parts] = output.split(SOURCE_HEADER);
  const documents = preamble.trim() === "" ? [] : [{ template: "", text: preamble }];
  for (let index = 0; index < parts.length; index += 2) {
    const [template = "", text = ""] = parts.slice(index, index + 2);
    documents.push({ template, text });
  }
  return documents;
}

/** The output of each template, by its name. */
export function groupByTemplate(output: string): ReadonlyMap<string, string> {
  const texts = new Map<string, string>();
  for (const { template, text } of splitDocuments(output)) {
    const previousText = texts.get(template);
    texts.set(template, previousText === undefined ? text : `${previousText}---\n${text}`);
  }
  return texts;
}
