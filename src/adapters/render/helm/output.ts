import { type RenderedFile, withTexts } from "../../../core/manifests/render/rendered-file.ts";
import { intern } from "../../../core/model/base/text.ts";
import type { BuildOutput, FixedPart } from "../build/output.ts";

/** Matches Helm's name for a file in the `crds/` folder of a chart or of a dependency. */
const CRD_FILE = /^[^/]+\/(?:charts\/[^/]+\/)*crds\//;

const SOURCE_HEADER = /^---\n# Source: (.*)\n/m;
const HEADER_START = "---\n# Source: ";

export const CRDS_FLAG = "--include-crds";

/**
 * Helm prints `crds/` first. `undefined` if one of those files has a header of its own, which would be taken
 * for the first template's.
 *
 * Source: `renderResources` in pkg/action in github.com/helm/helm.
 */
export function findCrdPart(crdFiles: readonly Buffer[]): FixedPart | undefined {
  const isUnambiguous =
    crdFiles.length > 0 && !crdFiles.some((each) => each.includes("# Source: "));
  return isUnambiguous ? { flag: CRDS_FLAG, lengthIn: measureCrds } : undefined;
}

function measureCrds(output: Buffer): number {
  for (let at = output.indexOf(HEADER_START); at >= 0; at = output.indexOf(HEADER_START, at + 1)) {
    const name = output.toString("latin1", at + HEADER_START.length, output.indexOf("\n", at + 4));
    if (!CRD_FILE.test(name)) return at;
  }
  return output.length;
}

/**
 * Splits the output of `helm template` into one file per template, for messages to point to.
 *
 * @param pathOf Turns Helm's name of a template into a path of the repository.
 */
export function splitByTemplate(
  { fixedText = "", ...combinedOutput }: BuildOutput,
  pathOf: (template: string) => string,
): readonly RenderedFile[] {
  const outputs = [combinedOutput.text, ...(combinedOutput.pinnedTexts ?? [])].map(groupByTemplate);
  // A template that prints nothing in some renders has a random condition, and must not go unseen.
  const templates = new Set(outputs.flatMap((texts) => [...texts.keys()]));
  const parts = [
    ...Array.from(groupByTemplate(fixedText), ([template, text]) => ({ template, texts: [text] })),
    ...Array.from(templates, (template) => ({
      template,
      texts: outputs.map((texts) => texts.get(template) ?? ""),
    })),
  ];
  return parts.map(({ template, texts }) => ({
    ...withTexts(combinedOutput, texts),
    // A part of the output would keep all of it in memory.
    path: template === "" ? combinedOutput.path : intern(pathOf(template)),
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
