import type { RenderedFile } from "../../../core/render/rendered-file.ts";

const SOURCE_HEADER = /^---\n# Source: (.*)\n/m;

/**
 * Splits the output of `helm template` into one file per template, so that messages name the template.
 *
 * @param pathOf Turns Helm's name of a template into a path of the repository.
 */
export function splitByTemplate(
  { secondText, ...whole }: RenderedFile,
  pathOf: (template: string) => string,
): readonly RenderedFile[] {
  const first = groupDocuments(whole.text);
  const second = secondText === undefined ? first : groupDocuments(secondText);
  return Array.from(first, ([template, text]) => {
    const again = second.get(template) ?? "";
    const path = template === "" ? whole.path : pathOf(template);
    return { ...whole, path, text, ...(again === text ? {} : { secondText: again }) };
  });
}

function groupDocuments(output: string): ReadonlyMap<string, string> {
  const [preamble = "", ...parts] = output.split(SOURCE_HEADER);
  const texts = new Map(preamble.trim() === "" ? [] : [["", preamble]]);
  for (let index = 0; index < parts.length; index += 2) {
    const [template = "", text = ""] = parts.slice(index, index + 2);
    const earlier = texts.get(template);
    texts.set(template, earlier === undefined ? text : `${earlier}---\n${text}`);
  }
  return texts;
}
