import { isCollection, isScalar } from "yaml";
import { isJsonEqual } from "../../model/object/json.ts";
import { type DocumentEdit, planRemainingChange } from "./changes.ts";
import {
  type ParseBudget,
  type ParsedSource,
  parseWithBudget,
  reparseManifests,
} from "./parse-budget.ts";
import { hasValueAt } from "./paths.ts";
import type { EditableText } from "./text/document.ts";
import { findDisjointSplices } from "./text/edits.ts";
import { spanOf, traceNode } from "./text/nodes.ts";
import { splitChange, type ValueChange, withChanges } from "./text/text-change.ts";
import { applySplices, type Splice } from "./text/text-lines.ts";

/**
 * Applies independent edits together and parses the result once. Verifying a hundred edits of a
 * large file one by one would take a minute. If the batch fails, each half is tried.
 * Edits near YAML anchors, and any edit that ends up alone in a batch, are left to the caller.
 */
export function editInBatch(
  source: ParsedSource,
  edits: readonly DocumentEdit[],
  budget: ParseBudget,
): { readonly source: ParsedSource; readonly applied: readonly DocumentEdit[] } {
  const candidates: SplicedEdit[] = [];
  for (const edit of edits) {
    const candidate = splicedEditOf(source.editable, edit);
    if (candidate !== undefined) candidates.push(candidate);
  }
  const splicedEdits = withoutOverlaps(candidates);
  if (splicedEdits.length < 2 || budget.remaining < 0) return { source, applied: [] };
  const batch = splicedEdits.map(({ edit }) => edit);
  const edited = tryBatch(source, splicedEdits, budget);
  if (edited !== undefined) return { source: edited, applied: batch };
  const first = editInBatch(source, batch.slice(0, batch.length >> 1), budget);
  const second = editInBatch(first.source, batch.slice(batch.length >> 1), budget);
  return { source: second.source, applied: [...first.applied, ...second.applied] };
}

/** An edit with the text replacements (splices) that perform it. */
interface SplicedEdit {
  readonly edit: DocumentEdit;
  readonly changes: readonly ValueChange[];
  /** Sorted and disjoint. */
  readonly splices: readonly Splice[];
}

/**
 * Computes the text replacements for an edit. Returns `undefined` if there are none, they overlap,
 * or the edit is near a YAML anchor.
 */
function splicedEditOf(editable: EditableText, edit: DocumentEdit): SplicedEdit | undefined {
  const { root, value = null } = editable.documents[edit.document] ?? {};
  const change = planRemainingChange(value, edit);
  if (typeof change === "string" || isNearAnchor(editable.text, root, change)) return undefined;
  const changes = splitChange(value, change);
  const splices = findDisjointSplices(editable, edit.document, changes);
  return splices === undefined ? undefined : { edit, changes, splices };
}

/** Whether there may be an anchor, alias or merge key above or below the changed node. */
function isNearAnchor(text: string, root: unknown, { steps }: ValueChange): boolean {
  const { kind, node, parent } = traceNode(root, steps);
  if (kind === "alias" || kind === "merged" || isAnchored(node)) return true;
  for (let each = parent; each !== undefined; each = each.parent) {
    if (isAnchored(each.node)) return true;
  }
  const span = kind === "node" ? spanOf(text, node) : undefined;
  return span !== undefined && /[&*]/.test(text.slice(span.start, span.end));
}

function isAnchored(node: unknown): boolean {
  return (isCollection(node) || isScalar(node)) && node.anchor !== undefined;
}

/** Drops each edit whose text overlaps that of an earlier one. */
function withoutOverlaps(splicedEdits: readonly SplicedEdit[]): readonly SplicedEdit[] {
  let nextFreeOffset = 0;
  return splicedEdits
    .toSorted((a, b) => (a.splices[0]?.start ?? 0) - (b.splices[0]?.start ?? 0))
    .filter(({ splices }) => {
      const isFree = (splices[0]?.start ?? 0) >= nextFreeOffset;
      if (isFree) nextFreeOffset = splices.at(-1)?.end ?? 0;
      return isFree;
    });
}

function tryBatch(
  source: ParsedSource,
  splicedEdits: readonly SplicedEdit[],
  budget: ParseBudget,
): ParsedSource | undefined {
  const { editable } = source;
  const text = applySplices(
    editable.text,
    splicedEdits.flatMap(({ splices }) => splices),
  );
  const edited = parseWithBudget(text, budget);
  if (edited === undefined) return undefined;
  const byDocument = Map.groupBy(splicedEdits, ({ edit }) => edit.document);
  const expected = editable.documents.map(({ value }, document) =>
    withChanges(
      value,
      (byDocument.get(document) ?? []).flatMap((each) => each.changes),
    ),
  );
  const actual = edited.documents.map(({ value }) => value);
  if (!isJsonEqual(expected, actual)) return undefined;
  const after = reparseManifests(source, text, budget);
  const editedObjects = new Set(
    splicedEdits.map(({ edit }) => JSON.stringify([edit.document, edit.manifestPath])),
  );
  // As many objects must have changed as were edited, and each live value must be in one of them.
  const isValid =
    after?.changed.length === editedObjects.size &&
    splicedEdits.every(({ edit }) =>
      after.changed.some(({ body }) => hasValueAt(body, edit.path, edit.live)),
    );
  return isValid ? { ...source, editable: edited, manifests: after.manifests } : undefined;
}
