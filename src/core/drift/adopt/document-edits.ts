import { isMap, isNode, isScalar, isSeq } from "yaml";
import type { ManifestLocation, ParsedManifest } from "../../manifests/manifest.ts";
import { locateNode } from "../../manifests/yaml/document.ts";
import { isJsonEqual, type PathSegment, valueAt } from "../../model/object/json.ts";
import type { DocumentEdit, FieldEdit } from "./changes.ts";
import { type EditOutcome, editFile } from "./file-edits.ts";
import {
  type ParseBudget,
  parseManifestsWithBudget,
  parseWithBudget,
  reparseManifests,
} from "./parse-budget.ts";
import { followPath } from "./paths.ts";
import {
  countLineBreaks,
  type EditableText,
  splitDocuments,
  type TextPart,
} from "./text/document.ts";

/** A file's text with its parsed manifests. */
interface ParsedTextFile {
  readonly text: string;
  readonly manifests: readonly ParsedManifest[];
}

/** A field edit with the location of its manifest in the file. */
interface LocatedEdit {
  readonly edit: FieldEdit;
  readonly location: ManifestLocation;
}

/** The outcome of an edit, and the line that it affects in the new text. */
interface EditResult {
  readonly outcome: EditOutcome;
  /** The 1-based line number. */
  readonly line: number;
}

/**
 * Edits each YAML document of a file (a "part") separately, so that a large file is parsed whole
 * only twice: before the edits, and to verify them.
 * @returns The file's new text, and the outcomes in the order of the edits.
 */
export function editByDocument(
  path: string,
  file: ParsedTextFile,
  { edits, budget }: { readonly edits: readonly LocatedEdit[]; readonly budget: ParseBudget },
): { readonly text: string; readonly outcomes: readonly EditResult[] } {
  const parts = splitDocuments(file.text);
  const byPart = Map.groupBy(edits, ({ location }) =>
    parts.findLast(({ linesBefore }) => linesBefore < location.line),
  );
  const manifests = parts.length === 1 ? file.manifests : undefined;
  const results = new Map<LocatedEdit, EditResult>();
  let text = "";
  let linesBefore = 0;
  for (const part of parts) {
    const edited = editPart(path, { ...part, manifests }, byPart.get(part) ?? [], budget);
    for (const [edit, { outcome, line }] of edited.results) {
      results.set(edit, { outcome, line: linesBefore + line });
    }
    text += edited.text;
    linesBefore += countLineBreaks(edited.text);
  }
  const outcomes = edits.map(
    (edit): EditResult => results.get(edit) ?? { outcome: "no-manifest", line: edit.location.line },
  );
  if (text === file.text || parts.length === 1) return { text, outcomes };
  const appliedEdits = edits.filter((edit) => results.get(edit)?.outcome === "edited");
  const editedLocations = new Set(appliedEdits.map(({ location }) => location));
  const after = reparseManifests({ path, ...file }, text, budget);
  const areOthersUnchanged =
    after !== undefined &&
    file.manifests.every(
      ({ body, location }, index) =>
        editedLocations.has(location) || isJsonEqual(after.manifests[index]?.body, body),
    );
  if (areOthersUnchanged) return { text, outcomes };
  const discarded = outcomes.map((each) => (each.outcome === "edited" ? NO_SAFE_EDIT : each));
  return { text: file.text, outcomes: discarded };
}

/** Applies edits to one part of a file. Line numbers in the result are relative to the part. */
function editPart(
  path: string,
  part: TextPart & { readonly manifests: ParsedTextFile["manifests"] | undefined },
  edits: readonly LocatedEdit[],
  budget: ParseBudget,
): {
  readonly text: string;
  readonly results: readonly (readonly [LocatedEdit, EditResult])[];
} {
  const { text, linesBefore } = part;
  if (edits.length === 0) return { text, results: [] };
  const editable = parseWithBudget(text, budget);
  const manifests = part.manifests ?? parseManifestsWithBudget(path, text, budget);
  if (editable === undefined || manifests === undefined) {
    return { text, results: edits.map((edit) => [edit, NO_SAFE_EDIT]) };
  }
  const located = edits.flatMap((request) => {
    const { line, column } = request.location;
    const position = locateManifest(editable, { line: line - linesBefore, column });
    return position === undefined ? [] : [{ ...request.edit, ...position, request }];
  });
  const edited = editFile({ path, editable, manifests }, located, budget);
  const results = located.map((edit) => {
    const line = edited.editable.lineAt(offsetOfEdit(edited.editable, edit));
    return [edit.request, { outcome: edited.outcomes.get(edit) ?? "no-safe-edit", line }] as const;
  });
  return { text: edited.editable.text, results };
}

const NO_SAFE_EDIT: EditResult = { outcome: "no-safe-edit", line: 1 };

/**
 * Finds the manifest that starts at a line and column. Returns `undefined` if the text has none
 * there.
 */
function locateManifest(
  editable: EditableText,
  location: Pick<ManifestLocation, "line" | "column">,
): Pick<DocumentEdit, "document" | "manifestPath"> | undefined {
  const offset = editable.offsetOfLine(location.line) + location.column - 1;
  for (const [document, { root }] of editable.documents.entries()) {
    const manifestPath = stepsToOffset(root, offset);
    if (manifestPath !== undefined) return { document, manifestPath };
  }
  return undefined;
}

/** The path to the manifest that starts at `offset`: the node itself, or an item of a `List`. */
function stepsToOffset(node: unknown, offset: number): readonly PathSegment[] | undefined {
  if (!isNode(node)) return undefined;
  const [start, , end = 0] = node.range ?? [];
  if (start === offset) return [];
  if (!isMap(node) || offset < (start ?? 0) || offset >= end) return undefined;
  const items = node.items.find(({ key }) => isScalar(key) && key.value === "items")?.value;
  if (!isSeq(items)) return undefined;
  for (const [index, item] of items.items.entries()) {
    const itemSteps = stepsToOffset(item, offset);
    if (itemSteps !== undefined) return ["items", index, ...itemSteps];
  }
  return undefined;
}

/** The offset of the edited field in the text, or of its nearest parent that is written there. */
function offsetOfEdit(
  { documents }: EditableText,
  { document, manifestPath, path }: DocumentEdit,
): number {
  const { root, value } = documents[document] ?? {};
  const { steps } = followPath(valueAt(value, ...manifestPath) ?? null, path);
  return locateNode(root, [...manifestPath, ...steps]);
}
