import { CIPHERTEXT } from "../../../manifests/files/ciphertext.ts";
import { locateNode } from "../../../manifests/yaml/document.ts";
import { isJsonEqual, type Json, type PathSegment } from "../../../model/object/json.ts";
import { applyOneByOne } from "../file-edits.ts";
import { type EditableText, parseEditableText } from "../text/document.ts";
import { renderBlock } from "../text/rendering.ts";
import { splitChange, type ValueChange, withChange } from "../text/text-change.ts";

const TEXT_LENGTH_MAX = 1024 * 1024;
const DEFAULT_STYLE = { indent: 2, dashIndent: 2, quotes: "none", usesBlockScalars: true } as const;

/** An editable input of a build: a kustomization, a patch or a values file. */
export interface SourceText {
  readonly path: string;
  readonly text: string;
  readonly documents: readonly { readonly value: Json }[];
}

/**
 * A file's new text, and the location of the change in it. It is only a candidate until a trial
 * render confirms it.
 */
export interface SourceEdit {
  readonly path: string;
  readonly text: string;
  readonly document: number;
  readonly steps: readonly PathSegment[];
  /** The line of the change in a file that is not YAML. */
  readonly line?: number;
}

/**
 * Parses a build input. Returns `undefined` if it is missing, too large, encrypted or not valid
 * YAML.
 */
export function parseSourceText(path: string, text: string | undefined): SourceText | undefined {
  if (text === undefined || text.length > TEXT_LENGTH_MAX || CIPHERTEXT.test(text)) {
    return undefined;
  }
  const documents = parseEditableText(text)?.documents.map(({ value }) => ({ value }));
  return documents && { path, text, documents };
}

export type SourceEdits = Generator<SourceEdit, void, void>;

/**
 * Applies a change to a file. Yields one edit, or none if the text cannot be edited or other
 * values of the document would change too.
 */
export function* editSource(
  { path, text }: SourceText,
  change: ValueChange,
  document = 0,
): SourceEdits {
  const file = parseEditableText(text);
  if (file === undefined) return;
  const before = file.documents[document]?.value ?? null;
  const expected = withChange(before, change);
  const edited =
    before === null
      ? appendDocument(file, expected)
      : applyOneByOne(file, document, splitChange(before, change), { remaining: Infinity });
  if (typeof edited === "object" && isJsonEqual(edited.documents[document]?.value, expected)) {
    yield { path, text: edited.text, document, steps: change.steps };
  }
}

/** Appends a value to a file that is empty or has only comments, as a values file may. */
function appendDocument({ text, style }: EditableText, value: Json): EditableText | undefined {
  const separator = text === "" || text.endsWith("\n") ? "" : "\n";
  return parseEditableText(text + `${separator}${renderYaml(value)}`.replaceAll("\n", style.eol));
}

export function renderYaml(value: Json): string {
  return `${renderBlock(value, DEFAULT_STYLE).join("\n")}\n`;
}

/** The line of an edit in the file's final text, where later edits may have moved it. */
export function lineOfEdit(
  { document, steps, line }: SourceEdit,
  text: string | undefined,
): number {
  if (line !== undefined) return line;
  const file = text === undefined ? undefined : parseEditableText(text);
  return file?.lineAt(locateNode(file.documents[document]?.root, steps)) ?? 1;
}
