// Source: text/template/parse in Go.

import { ACTIONS } from "../build/random-calls.ts";

const KEYWORD = /^\{\{(?:-\s)?\s*(if|range|with|block|define|end)\b/;
/** Other spellings of a name are rare, and two of them could mean the same name. */
const DEFINED_NAME = /^\{\{(?:-\s)?\s*define\s*"([^"\\]*)"/;

export interface TemplateFile {
  /** The named templates, each from its `define` to its `end`. */
  readonly definitions: readonly { readonly name: string; readonly text: string }[];
  /** The rest, which prints the same as the whole file. */
  readonly body: string;
}

/** Takes the named templates out of a file. `undefined` if it has a `block`, or cannot be read. */
export function splitDefinitions(text: string): TemplateFile | undefined {
  const definitions: TemplateFile["definitions"][number][] = [];
  let [body, bodyOffset, depth] = ["", 0, 0];
  let open: { readonly name: string; readonly offset: number } | undefined;
  for (const { 0: action, index } of text.matchAll(ACTIONS)) {
    const [, keyword] = KEYWORD.exec(action) ?? [];
    if (keyword === undefined) continue;
    if (keyword === "block") return undefined;
    if (keyword === "define") {
      const [, name] = DEFINED_NAME.exec(action) ?? [];
      if (name === undefined || depth > 0) return undefined;
      open = { name, offset: index };
    }
    depth += keyword === "end" ? -1 : 1;
    if (open === undefined || depth > 0) continue;
    const definition = text.slice(open.offset, index + action.length);
    definitions.push({ name: open.name, text: definition });
    body += text.slice(bodyOffset, open.offset) + commentInPlaceOf(definition);
    bodyOffset = index + action.length;
    open = undefined;
  }
  return depth === 0 ? { definitions, body: body + text.slice(bodyOffset) } : undefined;
}

/** A comment that trims the same white space around it. */
function commentInPlaceOf(definition: string): string {
  const trimsBefore = /^\{\{-\s/.test(definition);
  const trimsAfter = /\s-\}\}$/.test(definition.slice(-4));
  return `{{${trimsBefore ? "- " : ""}/**/${trimsAfter ? " -" : ""}}}`;
}
