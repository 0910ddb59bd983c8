import { type Document, parseAllDocuments } from "yaml";
import { RenderError } from "../../../core/manifests/render/error.ts";
import { isJsonObject, type JsonObject } from "../../../core/model/object/json.ts";

/** The mappings in a file that configures a build. Scalars stay text, so that version `1.10` keeps its zero. */
export function readMappings(path: string, text: string): readonly JsonObject[] {
  return readMappingDocuments(path, text).map(({ value }) => value);
}

/** As `readMappings`, with the syntax tree of each mapping. */
export function readMappingDocuments(
  path: string,
  text: string,
): readonly { readonly value: JsonObject; readonly document: Document }[] {
  const documents = parseAllDocuments(text, {
    schema: "failsafe",
    customTags: ["null"],
    merge: true,
    uniqueKeys: false,
    logLevel: "silent",
  });
  return documents.flatMap((document) => {
    const [syntaxError] = document.errors;
    try {
      if (syntaxError !== undefined) throw syntaxError;
      const value: unknown = document.toJS();
      return isJsonObject(value) ? [{ value, document }] : [];
    } catch (error) {
      const reason = error instanceof Error ? error.message.replace(/ at line \d.*/s, "") : "";
      const where = `${path}:${syntaxError?.linePos?.[0].line ?? 1}`;
      throw new RenderError({ where, what: `invalid YAML: ${reason}`, expected: "valid YAML" });
    }
  });
}

/** `path:line` of the first line outside a comment that contains `value`. */
export function locateText(path: string, text: string, value: string): string {
  if (value === "") return path;
  for (let offset = text.indexOf(value); offset >= 0; offset = text.indexOf(value, offset + 1)) {
    const lines = text.slice(0, offset).split("\n");
    if (lines.at(-1)?.includes("#") === false) return `${path}:${lines.length}`;
  }
  return path;
}
