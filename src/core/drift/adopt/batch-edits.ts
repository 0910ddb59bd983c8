import { isMap, isScalar, isSeq } from "yaml";
import { groupBy } from "../../model/base/group-by.ts";
import { isJsonEqual } from "../../model/object/json.ts";
import { type DocumentEdit, planDocumentChange, withoutOldValueCheck } from "./changes.ts";
import {
  haveSameIds,
  type ParseBudget,
  type ParsedSource,
  parseManifestsWithBudget,
  parseWithBudget,
} from "./parse-budget.ts";
import { hasValueAt } from "./paths.ts";
import type { EditableDocument, EditableText } from "./text/document.ts";
import { findDisjointSplices } from "./text/edits.ts";
import { spanOf, traceNode } from "./text/nodes.ts";
import { splitChange, type ValueChange, withChanges } from "./text/text-change.ts";
import { applySplices, type Splice } from "./text/text-lines.ts";

/**
 * Applies independent edits together and parses the result once. Verifying a hundred edits of a
 * large file one by one would block the agent for a minute. If the batch fails, each half is tried.
 * Edits near YAML anchors, and any edit that ends up alone in a batch, are left to the caller.
 *
 * @param progress.appliedEdits Receives the edits that were applied.
 */
export function editInBatch(
  source: ParsedSource,
  edits: readonly DocumentEdit[],
  progress: { readonly appliedEdits: Set<DocumentEdit>; readonly budget: ParseBudget },
): ParsedSource {
  const splicedEdits = withoutOverlaps(
    edits.flatMap((edit) => splicedEditOf(source.editable, edit) ?? []),
  );
  if (splicedEdits.length < 2 || progress.budget.remaining < 0) return source;
  const edited = tryBatch(source, splicedEdits, progress.budget);
  if (edited !== undefined) {
    for (const { edit } of splicedEdits) progress.appliedEdits.add(edit);
    return edited;
  }
  const middle = splicedEdits.length >> 1;
  const batch = splicedEdits.map(({ edit }) => edit);
  const afterFirstHalf = editInBatch(source, batch.slice(0, middle), progress);
  return editInBatch(afterFirstHalf, batch.slice(middle), progress);
}

/** An edit with the text replacements (splices) that perform it. */
interface SplicedEdit {
  readonly edit: DocumentEdit;
  readonly changes: readonly ValueChange[];
  readonly splices: readonly Splice[];
}

/**
 * Computes the text replacements for an edit. Returns `undefined` if there are none, they overlap,
 * or the edit is near a YAML anchor.
 */
function splicedEditOf(editable: EditableText, edit: DocumentEdit): SplicedEdit | undefined {
  const document = editable.documents[edit.document];
  if (document === undefined) return undefined;
  const change = planDocumentChange(document.value, edit.manifestPath, withoutOldValueCheck(edit));
  if (typeof change === "string" || isNearAnchor(editable, document, change)) return undefined;
  const changes = splitChange(document.value, change);
  const splices = findDisjointSplices(editable, document, changes);
  return splices === undefined ? undefined : { edit, changes, splices };
}

/** Whether there may be an anchor, alias or merge key above or below the changed node. */
function isNearAnchor(
  editable: EditableText,
  { root }: EditableDocument,
  { steps }: ValueChange,
): boolean {
  const nodesOnPath = [...steps.keys(), steps.length].map((depth) =>
    traceNode(root, steps.slice(0, depth)),
  );
  const isShared = nodesOnPath.some(
    ({ kind, node }) => kind === "alias" || kind === "merged" || isAnchored(node),
  );
  const last = nodesOnPath.at(-1);
  const span = last?.kind === "node" ? spanOf(editable.text, last.node) : undefined;
  return isShared || (span !== undefined && /[&*]/.test(editable.text.slice(span.start, span.end)));
}

function isAnchored(node: unknown): boolean {
  return (isMap(node) || isSeq(node) || isScalar(node)) && node.anchor !== undefined;
}

/** Drops each edit whose text overlaps that of an earlier one. */
function withoutOverlaps(splicedEdits: readonly SplicedEdit[]): readonly SplicedEdit[] {
  let nextFreeOffset = 0;
  return splicedEdits
    .map((splicedEdit) => ({
      splicedEdit,
      start: Math.min(...splicedEdit.splices.map(({ start }) => start)),
      end: Math.max(...splicedEdit.splices.map(({ end }) => end)),
    }))
    .toSorted((a, b) => a.start - b.start)
    .filter(({ start, end }) => {
      const isFree = start >= nextFreeOffset;
      if (isFree) nextFreeOffset = end;
      return isFree;
    })
    .map(({ splicedEdit }) => splicedEdit);
}

function tryBatch(
  { path, editable, manifests }: ParsedSource,
  splicedEdits: readonly SplicedEdit[],
  budget: ParseBudget,
): ParsedSource | undefined {
  const text = applySplices(
    editable.text,
    splicedEdits.flatMap(({ splices }) => splices),
  );
  const edited = parseWithBudget(text, budget);
  if (edited === undefined) return undefined;
  const byDocument = groupBy(splicedEdits, ({ edit }) => edit.document);
  const expected = editable.documents.map(({ value }, document) =>
    withChanges(
      value,
      (byDocument.get(document) ?? []).flatMap((each) => each.changes),
    ),
  );
  const actual = edited.documents.map(({ value }) => value);
  if (!isJsonEqual(expected, actual)) return undefined;
  const after = parseManifestsWithBudget(path, text, budget);
  const isValid = after !== undefined && hasLiveValues(manifests, after, splicedEdits);
  return isValid ? { path, editable: edited, manifests: after } : undefined;
}

/**
 * Whether the edited file has the same objects, as many changed as were edited, and each live value
 * is in a changed object.
 */
function hasLiveValues(
  before: ParsedSource["manifests"],
  after: ParsedSource["manifests"],
  splicedEdits: readonly SplicedEdit[],
): boolean {
  const changed = after.filter(
    ({ body }, index) => !isJsonEqual(body, before[index]?.body ?? null),
  );
  const editedObjects = new Set(
    splicedEdits.map(({ edit: { document, manifestPath } }) =>
      JSON.stringify([document, manifestPath]),
    ),
  );
  return (
    haveSameIds(before, after) &&
    changed.length === editedObjects.size &&
    splicedEdits.every(({ edit }) =>
      changed.some(({ body }) => hasValueAt(body, edit.path, edit.live)),
    )
  );
}
