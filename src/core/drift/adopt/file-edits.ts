import { canonicalText, isJsonEqual, type Json, valueAt } from "../../model/object/json.ts";
import type { UnadoptedReason } from "./adoption.ts";
import { editInBatch } from "./batch-edits.ts";
import { type DocumentEdit, planDocumentChange, planRemainingChange } from "./changes.ts";
import {
  type ParseBudget,
  type ParsedSource,
  parseWithBudget,
  reparseManifests,
} from "./parse-budget.ts";
import { hasValueAt } from "./paths.ts";
import type { EditableText } from "./text/document.ts";
import { findDisjointSplices, findSplices } from "./text/edits.ts";
import { splitChange, type ValueChange, withChange } from "./text/text-change.ts";
import { applySplices } from "./text/text-lines.ts";

/** The text with all possible edits applied, and the outcome of each edit in order. */
export type EditOutcome = "edited" | UnadoptedReason;

/**
 * Applies as many edits as possible. After each one, the text is parsed again and may differ only
 * at the edited field, and at the fields of other edits that share a YAML anchor with that field.
 */
export function editFile(
  original: ParsedSource,
  edits: readonly DocumentEdit[],
  budget: ParseBudget,
): {
  readonly editable: EditableText;
  readonly outcomes: ReadonlyMap<DocumentEdit, EditOutcome>;
} {
  const outcomes = new Map<DocumentEdit, EditOutcome>();
  for (const edit of edits) {
    const document = original.editable.documents[edit.document]?.value ?? null;
    const change = planDocumentChange(document, edit.manifestPath, edit);
    outcomes.set(edit, typeof change === "string" ? change : "no-safe-edit");
  }
  function isPending(edit: DocumentEdit): boolean {
    return RETRYABLE.has(outcomes.get(edit));
  }
  const batch = editInBatch(original, edits.filter(isPending), budget);
  let { source } = batch;
  for (const edit of batch.applied) outcomes.set(edit, "edited");
  // One edit can unblock another, for example by replacing the last other alias of an anchor.
  for (let previous: ParsedSource | undefined; source !== previous;) {
    previous = source;
    for (const edit of edits) {
      if (!isPending(edit)) continue;
      const otherPendingEdits = edits.filter((other) => other !== edit && isPending(other));
      const result =
        budget.remaining < 0 ? "too-large" : applyEdit(source, { edit, otherPendingEdits, budget });
      outcomes.set(edit, typeof result === "string" ? result : "edited");
      if (typeof result === "string") continue;
      for (const other of otherPendingEdits) {
        const isNowApplied =
          !isApplied(source.editable, other) && isApplied(result.editable, other);
        if (isNowApplied) outcomes.set(other, "edited");
      }
      source = result;
    }
  }
  return { editable: source.editable, outcomes };
}

/**
 * Outcomes that another edit of the same file may resolve: the edit failed because of a YAML anchor,
 * a merge key (`merged`) or the surrounding text. An edit that was not tried yet is `no-safe-edit`.
 */
const RETRYABLE: ReadonlySet<unknown> = new Set(["shared-anchor", "merged", "no-safe-edit"]);

/** Whether the text has the live value (`already`), or lacks a field that is to be removed. */
function isApplied({ documents }: EditableText, edit: DocumentEdit): boolean {
  const change = planRemainingChange(documents[edit.document]?.value, edit);
  return change === (edit.live === undefined ? "not-in-file" : "already");
}

interface EditAttempt {
  readonly edit: DocumentEdit;
  readonly otherPendingEdits: readonly DocumentEdit[];
  readonly budget: ParseBudget;
}

function applyEdit(source: ParsedSource, attempt: EditAttempt): ParsedSource | UnadoptedReason {
  const { edit, budget } = attempt;
  const document = source.editable.documents[edit.document]?.value ?? null;
  const change = planRemainingChange(document, edit);
  if (typeof change === "string") return change;
  let result: ParsedSource | UnadoptedReason = "no-safe-edit";
  for (const { changes, editable } of strategiesFor(source.editable, document, change)) {
    const edited = applyChanges(editable, edit.document, changes, budget);
    result = typeof edited === "string" ? edited : verifyEdit(source, edited, change, attempt);
    if (typeof result !== "string") break;
  }
  return result;
}

/**
 * The strategies to try, in order: make the smallest changes, replace the whole value, or replace
 * it without block scalars. A block scalar can absorb the blank lines that follow it.
 */
function strategiesFor(
  editable: EditableText,
  document: Json,
  change: ValueChange,
): readonly { readonly editable: EditableText; readonly changes: readonly ValueChange[] }[] {
  if (change.kind === "reorder") {
    // If the items cannot be moved as text, their values are replaced instead.
    const { steps } = change;
    const value = valueAt(withChange(document, change), ...steps) ?? null;
    return [
      { editable, changes: [change] },
      ...strategiesFor(editable, document, { kind: "set", steps, value }),
    ];
  }
  const minimalChanges = splitChange(document, change);
  const wholeValueStrategy = minimalChanges.includes(change)
    ? []
    : [{ editable, changes: [change] }];
  const withoutBlockScalars = {
    ...editable,
    style: { ...editable.style, usesBlockScalars: false },
  };
  const isMultiline = "value" in change && canonicalText(change.value).includes("\\n");
  const oneLineStrategy = isMultiline ? [{ editable: withoutBlockScalars, changes: [change] }] : [];
  return [{ editable, changes: minimalChanges }, ...wholeValueStrategy, ...oneLineStrategy];
}

/** Checks that the file has the same objects, and that only the edited fields have changed. */
function verifyEdit(
  source: ParsedSource,
  edited: EditableText,
  change: ValueChange,
  { edit, otherPendingEdits, budget }: EditAttempt,
): ParsedSource | UnadoptedReason {
  const after = edited.documents.map(({ value }) => value);
  const expected = source.editable.documents.map(({ value }, index) =>
    index === edit.document ? withChange(value, change) : value,
  );
  // The new text may also perform other edits, through a shared anchor.
  for (const other of isJsonEqual(expected, after) ? [] : otherPendingEdits) {
    const value = expected[other.document] ?? null;
    const otherChange = planRemainingChange(value, other);
    if (typeof otherChange !== "string" && isApplied(edited, other)) {
      expected[other.document] = withChange(value, otherChange);
    }
  }
  if (!isJsonEqual(expected, after)) return explainFailure(edited);
  const reparsed = reparseManifests(source, edited.text, budget);
  if (reparsed === undefined) return "no-safe-edit";
  // The parser strips fields such as server-set ones and Lockstep's labels. An edit of those
  // changes no manifest, so it would never reach the cluster. The live items of a reordered list
  // may have defaults that Git lacks, so their values are not checked.
  const hasValue = reparsed.changed.some(
    ({ body }) => change.kind === "reorder" || hasValueAt(body, edit.path, edit.live),
  );
  return hasValue ? { ...source, editable: edited, manifests: reparsed.manifests } : "control-key";
}

/** Blames an anchor if the raw text has `&name`, which may also be inside a string or comment. */
function explainFailure({ text }: EditableText): UnadoptedReason {
  return /(?:^|[\s,[{])&\S/.test(text) ? "shared-anchor" : "no-safe-edit";
}

/** The most characters to parse for changes that must be applied one at a time. */
const ONE_BY_ONE_LENGTH_MAX = 1024 * 1024;

/**
 * Applies the changes all at once if possible, because parsing a large text after each one is slow.
 */
function applyChanges(
  original: EditableText,
  document: number,
  changes: readonly ValueChange[],
  budget: ParseBudget,
): EditableText | UnadoptedReason {
  if (changes.length === 1) return applyOneByOne(original, document, changes, budget);
  const splices = findDisjointSplices(original, document, changes);
  const edited = splices && parseWithBudget(applySplices(original.text, splices), budget);
  if (edited !== undefined) {
    const expected = changes.reduce(withChange, original.documents[document]?.value ?? null);
    if (isJsonEqual(edited.documents[document]?.value, expected)) return edited;
  }
  const allowsOneByOne = changes.length * original.text.length <= ONE_BY_ONE_LENGTH_MAX;
  return allowsOneByOne ? applyOneByOne(original, document, changes, budget) : "too-large";
}

/** Applies changes to one document of a text, which is parsed again after each. */
export function applyOneByOne(
  original: EditableText,
  document: number,
  changes: readonly ValueChange[],
  budget: ParseBudget,
): EditableText | UnadoptedReason {
  let editable = original;
  for (const change of changes) {
    const splices = findSplices(editable, document, change);
    if (typeof splices === "string") return splices;
    if (splices.length === 0) return "no-safe-edit";
    const after = parseWithBudget(applySplices(editable.text, splices), budget);
    // An alias whose anchor was removed no longer parses.
    if (after === undefined) return explainFailure(editable);
    editable = after;
  }
  return editable;
}
