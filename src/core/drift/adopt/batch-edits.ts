import { isMap, isScalar, isSeq } from "yaml";
import { groupBy } from "../../model/base/group-by.ts";
import { isJsonEqual } from "../../model/object/json.ts";
import { type DocumentEdit, findChange, withoutBaseline } from "./changes.ts";
import {
  haveSameIds,
  openWithBudget,
  type ParseBudget,
  type ParsedSource,
  readManifests,
} from "./parse-budget.ts";
import { hasValueAt } from "./paths.ts";
import type { OpenDocument, OpenText } from "./text/document.ts";
import { findDisjointSplices } from "./text/edits.ts";
import { spanOf, traceNode } from "./text/nodes.ts";
import { splitChange, type TextChange, withChanges } from "./text/text-change.ts";
import { applySplices, type Splice } from "./text/text-lines.ts";

/**
 * Applies independent edits together and parses the result once. Verifying a hundred edits of a
 * large file one by one would block the agent for a minute. If the batch fails, each half is tried.
 * The caller handles single edits and edits near YAML anchors.
 *
 * @param progress.appliedEdits Receives the edits that were applied.
 */
export function editInBatch(
  state: ParsedSource,
  edits: readonly DocumentEdit[],
  progress: { readonly fulfilled: Set<DocumentEdit>; readonly budget: ParseBudget },
): ParsedSource {
  const changes = withoutOverlaps(edits.flatMap((edit) => splicedEditOf(state.open, edit) ?? []));
  if (changes.length < 2 || progress.budget.remaining < 0) return state;
  const made = tryBatch(state, changes, progress.budget);
  if (made !== undefined) {
    for (const { edit } of changes) progress.fulfilled.add(edit);
    return made;
  }
  const middle = changes.length >> 1;
  const tried = changes.map(({ edit }) => edit);
  const half = editInBatch(state, tried.slice(0, middle), progress);
  return editInBatch(half, tried.slice(middle), progress);
}

interface SplicedEdit {
  readonly edit: DocumentEdit;
  readonly changes: readonly TextChange[];
  readonly splices: readonly Splice[];
}

/**
 * Computes the text replacements for an edit. Returns `undefined` if they overlap, or touch text
 * that a YAML anchor shares.
 */
function splicedEditOf(open: OpenText, edit: DocumentEdit): SplicedEdit | undefined {
  const document = open.documents[edit.document];
  if (document === undefined) return undefined;
  const found = findChange(document.value, edit.at, withoutBaseline(edit));
  if (typeof found === "string" || isNearAnchor(open, document, found)) return undefined;
  const changes = splitChange(document.value, found);
  const splices = findDisjointSplices(open, document, changes);
  return splices === undefined ? undefined : { edit, changes, splices };
}

/** Whether there is an anchor, alias or merge key above or below the changed node. */
function isNearAnchor(open: OpenText, { root }: OpenDocument, { steps }: TextChange): boolean {
  const ancestors = [...steps.keys(), steps.length].map((depth) =>
    traceNode(root, steps.slice(0, depth)),
  );
  const isShared = ancestors.some(
    ({ kind, node }) => kind === "alias" || kind === "merged" || isAnchored(node),
  );
  const last = ancestors.at(-1);
  const span = last?.kind === "node" ? spanOf(open.text, last.node) : undefined;
  return isShared || (span !== undefined && /[&*]/.test(open.text.slice(span.start, span.end)));
}

function isAnchored(node: unknown): boolean {
  return (isMap(node) || isSeq(node) || isScalar(node)) && node.anchor !== undefined;
}

/** Drops each edit whose text overlaps that of an earlier one. */
function withoutOverlaps(changes: readonly SplicedEdit[]): readonly SplicedEdit[] {
  let nextFreeOffset = 0;
  return changes
    .map((change) => ({
      change,
      start: Math.min(...change.splices.map(({ start }) => start)),
      end: Math.max(...change.splices.map(({ end }) => end)),
    }))
    .toSorted((a, b) => a.start - b.start)
    .filter(({ start, end }) => {
      const isFree = start >= nextFreeOffset;
      if (isFree) nextFreeOffset = end;
      return isFree;
    })
    .map(({ change }) => change);
}

function tryBatch(
  { path, open, manifests }: ParsedSource,
  changes: readonly SplicedEdit[],
  budget: ParseBudget,
): ParsedSource | undefined {
  const text = applySplices(
    open.text,
    changes.flatMap(({ splices }) => splices),
  );
  const made = openWithBudget(text, budget);
  if (made === undefined) return undefined;
  const byDocument = groupBy(changes, ({ edit }) => edit.document);
  const expected = open.documents.map(({ value }, document) =>
    withChanges(
      value,
      (byDocument.get(document) ?? []).flatMap((each) => each.changes),
    ),
  );
  const actual = made.documents.map(({ value }) => value);
  if (!isJsonEqual(expected, actual)) return undefined;
  const read = readManifests(path, text, budget);
  const isValid = read !== undefined && hasLiveValues(manifests, read, changes);
  return isValid ? { path, open: made, manifests: read } : undefined;
}

/**
 * Whether the edited file has the same objects, only the targeted ones changed, and those have the
 * live values.
 */
function hasLiveValues(
  old: ParsedSource["manifests"],
  read: ParsedSource["manifests"],
  changes: readonly SplicedEdit[],
): boolean {
  const changed = read.filter(({ body }, index) => !isJsonEqual(body, old[index]?.body ?? null));
  const targets = new Set(
    changes.map(({ edit: { document, at } }) => JSON.stringify([document, at])),
  );
  return (
    haveSameIds(old, read) &&
    changed.length === targets.size &&
    changes.every(({ edit }) => changed.some(({ body }) => hasValueAt(body, edit.path, edit.live)))
  );
}
