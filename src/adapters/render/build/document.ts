import { type Document, LineCounter } from "yaml";
import { RenderError } from "../../../core/manifests/render/error.ts";
import { SHORT_LEXEMES_MAX } from "../../../core/manifests/yaml/document.ts";
import { parseSyntaxTrees } from "../../../core/manifests/yaml/syntax-trees.ts";
import { isJsonObject, type JsonObject } from "../../../core/model/object/json.ts";

/**
 * Parses a file that configures a build, such as Chart.yaml, and returns the YAML documents that
 * are mappings. Scalars stay text, so that version `1.10` keeps its zero.
 */
export function readMappings(path: string, text: string): readonly JsonObject[] {
  return readMappingDocuments(path, text, SHORT_LEXEMES_MAX).map(({ value }) => value);
}

/** Like `readMappings`, but also returns the syntax tree of each mapping. */
export function readMappingDocuments(
  path: string,
  text: string,
  lexemesMax: number,
): readonly { readonly value: JsonObject; readonly document: Document }[] {
  const lineCounter = new LineCounter();
  const documents = parseSyntaxTrees(
    text,
    { dialect: "go", customTags: ["null"], merge: true, lineCounter },
    lexemesMax,
  );
  return documents.flatMap((document) => {
    const [syntaxError] = document.errors;
    try {
      if (syntaxError !== undefined) throw syntaxError;
      const value: unknown = document.toJS();
      return isJsonObject(value) ? [{ value, document }] : [];
    } catch (error) {
      const reason = error instanceof Error ? error.message : "";
      const where = `${path}:${lineCounter.linePos(syntaxError?.pos[0] ?? 0).line}`;
      throw new RenderError({ where, what: `invalid YAML: ${reason}`, expected: "valid YAML" });
    }
  });
}

/** The `path:line` where `value` first occurs outside a comment, or else just `path`. */
export function locateText(path: string, text: string, value: string): string {
  if (value === "") return path;
  for (let offset = text.indexOf(value); offset >= 0; offset = text.indexOf(value, offset + 1)) {
    const lines = text.slice(0, offset).split("\n");
    if (lines.at(-1)?.includes("#") === false) return `${path}:${lines.length}`;
  }
  return path;
}
