import { isMap, isNode, isScalar, isSeq } from "yaml";
import type { ManifestLocation, ParsedManifest } from "../../manifests/manifest.ts";
import { locateNode } from "../../manifests/yaml/document.ts";
import { groupBy } from "../../model/base/group-by.ts";
import { isJsonEqual, type PathSegment, valueAt } from "../../model/object/json.ts";
import type { DocumentEdit, FieldEdit } from "./changes.ts";
import { type EditedFile, editFile } from "./file-edits.ts";
import {
  haveSameIds,
  type ParseBudget,
  parseManifestsWithBudget,
  parseWithBudget,
} from "./parse-budget.ts";
import { followPath } from "./paths.ts";
import {
  countLineBreaks,
  type EditableText,
  splitDocuments,
  type TextPart,
} from "./text/document.ts";

/** A file's text with its parsed manifests. */
export interface ParsedTextFile {
  readonly text: string;
  readonly manifests: readonly ParsedManifest[];
}

/** A field edit with the location of its manifest in the file. */
interface LocatedEdit {
  readonly edit: FieldEdit;
  readonly location: ManifestLocation;
}

/** The outcome of an edit, and the line that it affects in the new text. */
interface EditOutcome {
  readonly outcome: EditedFile["outcomes"][number];
  /** The 1-based line number. */
  readonly line: number;
}

/** A file's new text, and the outcomes in the order of the edits. */
export interface EditedParts {
  readonly text: string;
  readonly outcomes: readonly EditOutcome[];
}

/**
 * Edits each YAML document of a file (a "part") separately, so that a large file is parsed whole
 * only twice: before the edits, and to verify them.
 */
export function editByDocument(
  path: string,
  file: ParsedTextFile,
  { edits, budget }: FileEditRequest,
): EditedParts {
  const parts = editEachPart(path, file, { edits, budget });
  const text = parts.map((part) => part.text).join("");
  const byEdit = new Map(parts.flatMap(({ outcomes }) => [...outcomes]));
  const outcomes = edits.map(
    (edit): EditOutcome => byEdit.get(edit) ?? { outcome: "no-manifest", line: edit.location.line },
  );
  if (text === file.text || parts.length === 1) return { text, outcomes };
  const appliedEdits = edits.filter((_, index) => outcomes[index]?.outcome === "edited");
  const editedLocations = new Set(appliedEdits.map(({ location }) => location));
  return areOthersUnchanged(
    file.manifests,
    parseManifestsWithBudget(path, text, budget),
    editedLocations,
  )
    ? { text, outcomes }
    : { text: file.text, outcomes: outcomes.map(asDiscarded) };
}

interface FileEditRequest {
  readonly edits: readonly LocatedEdit[];
  readonly budget: ParseBudget;
}

interface EditedPart {
  readonly text: string;
  readonly outcomes: ReadonlyMap<LocatedEdit, EditOutcome>;
}

function editEachPart(
  path: string,
  file: ParsedTextFile,
  { edits, budget }: FileEditRequest,
): readonly EditedPart[] {
  const parts = splitDocuments(file.text);
  const byPart = groupBy(edits, ({ location }) =>
    parts.findLast(({ linesBefore }) => linesBefore < location.line),
  );
  let linesBefore = 0;
  return parts.map((part) => {
    const partEdits = byPart.get(part) ?? [];
    const manifests = parts.length === 1 ? file.manifests : undefined;
    const edited = editPart(path, { ...part, manifests }, { edits: partEdits, budget });
    const linesBeforePart = linesBefore;
    linesBefore += countLineBreaks(edited.text);
    const outcomes = [...edited.outcomes].map(
      ([edit, { outcome, line }]) => [edit, { outcome, line: linesBeforePart + line }] as const,
    );
    return { text: edited.text, outcomes: new Map(outcomes) };
  });
}

/** Applies edits to one part of a file. Line numbers in the result are relative to the part. */
function editPart(
  path: string,
  part: TextPart & { readonly manifests: ParsedTextFile["manifests"] | undefined },
  { edits, budget }: FileEditRequest,
): EditedPart {
  const { text, linesBefore } = part;
  if (edits.length === 0) return { text, outcomes: new Map() };
  const editable = parseWithBudget(text, budget);
  const manifests = part.manifests ?? parseManifestsWithBudget(path, text, budget);
  if (editable === undefined || manifests === undefined) {
    return { text, outcomes: new Map(edits.map((edit) => [edit, NO_SAFE_EDIT])) };
  }
  const located = edits.flatMap((request) => {
    const { line, column } = request.location;
    const position = locateManifest(editable, { line: line - linesBefore, column });
    return position === undefined ? [] : [{ ...request.edit, ...position, request }];
  });
  const edited = editFile({ path, editable, manifests }, located, budget);
  const outcomes = located.map((edit, index): [LocatedEdit, EditOutcome] => [
    edit.request,
    {
      outcome: edited.outcomes[index] ?? "no-safe-edit",
      line: edited.editable.lineAt(offsetOfEdit(edited.editable, edit)),
    },
  ]);
  return { text: edited.editable.text, outcomes: new Map(outcomes) };
}

const NO_SAFE_EDIT: EditOutcome = { outcome: "no-safe-edit", line: 1 };

/** Turns the outcome `edited` into `no-safe-edit`. Other outcomes are kept. */
function asDiscarded(result: EditOutcome): EditOutcome {
  return result.outcome === "edited" ? NO_SAFE_EDIT : result;
}

/** Whether the file still has the same objects, and all but the edited ones are unchanged. */
function areOthersUnchanged(
  before: readonly ParsedManifest[],
  after: readonly ParsedManifest[] | undefined,
  editedLocations: ReadonlySet<ManifestLocation>,
): boolean {
  return (
    after !== undefined &&
    haveSameIds(before, after) &&
    before.every(
      ({ body, location }, index) =>
        editedLocations.has(location) || isJsonEqual(after[index]?.body, body),
    )
  );
}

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
  if (node.range?.[0] === offset) return [];
  if (!isMap(node) || !containsOffset(node.range, offset)) return undefined;
  const items = node.items.find(({ key }) => isScalar(key) && key.value === "items")?.value;
  if (!isSeq(items)) return undefined;
  for (const [index, item] of items.items.entries()) {
    const itemSteps = stepsToOffset(item, offset);
    if (itemSteps !== undefined) return ["items", index, ...itemSteps];
  }
  return undefined;
}

function containsOffset(range: readonly number[] | null | undefined, offset: number): boolean {
  const [start = 0, , end = 0] = range ?? [];
  return start <= offset && offset < end;
}

/** The offset of the edited field in the text, or of its nearest parent that is written there. */
function offsetOfEdit(
  { documents }: EditableText,
  { document, manifestPath, path }: DocumentEdit,
): number {
  const editableDocument = documents[document];
  if (editableDocument === undefined) return 0;
  const resolved = followPath(valueAt(editableDocument.value, ...manifestPath) ?? null, path);
  return locateNode(editableDocument.root, [...manifestPath, ...resolved.steps]);
}
