import type { ParsedManifest } from "../../manifests/manifest.ts";
import { canonicalText, isJsonEqual, type Json, valueAt } from "../../model/object/json.ts";
import type { UnadoptedReason } from "./adoption.ts";
import { editInBatch } from "./batch-edits.ts";
import { type DocumentEdit, planDocumentChange, withoutOldValueCheck } from "./changes.ts";
import {
  haveSameIds,
  type ParseBudget,
  type ParsedSource,
  parseManifestsWithBudget,
  parseWithBudget,
} from "./parse-budget.ts";
import { hasValueAt } from "./paths.ts";
import { type EditableText, mayHaveAnchor } from "./text/document.ts";
import { editText, findDisjointSplices } from "./text/edits.ts";
import { splitChange, type ValueChange, withChange } from "./text/text-change.ts";
import { applySplices } from "./text/text-lines.ts";

/** The text with all possible edits applied, and the outcome of each edit in order. */
export interface EditedFile {
  readonly editable: EditableText;
  readonly outcomes: readonly ("edited" | UnadoptedReason)[];
}

/**
 * Applies as many edits as possible. After each one, the text is parsed again and may differ only
 * at the edited field, and at the fields of other edits that share a YAML anchor with that field.
 */
export function editFile(
  original: ParsedSource,
  edits: readonly DocumentEdit[],
  budget: ParseBudget,
): EditedFile {
  const outcomes = edits.map((edit) => findInitialObstacle(original.editable, edit));
  let source = editIndependent(original, { edits, outcomes, budget });
  // One edit can unblock another, for example by replacing the last other alias of an anchor.
  for (let hasChanged = true; hasChanged; ) {
    hasChanged = false;
    for (const [index, edit] of edits.entries()) {
      if (!isRetryable(outcomes[index])) continue;
      const otherPendingEdits = edits.filter(
        (_, otherIndex) => otherIndex !== index && isRetryable(outcomes[otherIndex]),
      );
      const result =
        budget.remaining < 0
          ? "too-large"
          : applyEdit(source, { edit: withoutOldValueCheck(edit), otherPendingEdits, budget });
      if (typeof result === "string") {
        outcomes[index] = result;
        continue;
      }
      for (const other of newlyApplied(source.editable, result.editable, otherPendingEdits)) {
        outcomes[edits.indexOf(other)] = "edited";
      }
      source = result;
      hasChanged = true;
      outcomes[index] = "edited";
    }
  }
  return {
    editable: source.editable,
    outcomes: outcomes.map((outcome) => outcome ?? "no-safe-edit"),
  };
}

/**
 * Applies the independent edits in a batch, and marks them `edited` in `outcomes`. Edits near YAML
 * anchors are skipped, because one of them may change the field of another.
 */
function editIndependent(
  source: ParsedSource,
  request: {
    readonly edits: readonly DocumentEdit[];
    readonly outcomes: (Outcome | undefined)[];
    readonly budget: ParseBudget;
  },
): ParsedSource {
  const { edits, outcomes, budget } = request;
  const appliedEdits = new Set<DocumentEdit>();
  const pendingEdits = edits.filter((_, index) => isRetryable(outcomes[index]));
  const edited = editInBatch(source, pendingEdits, { appliedEdits, budget });
  for (const [index, edit] of edits.entries()) {
    if (appliedEdits.has(edit)) outcomes[index] = "edited";
  }
  return edited;
}

type Outcome = EditedFile["outcomes"][number];

/**
 * Outcomes that another edit of the same file may resolve: not tried yet (`undefined`), or failed
 * because of a YAML anchor, a merge key (`merged`) or the surrounding text.
 */
const RETRYABLE: ReadonlySet<Outcome | undefined> = new Set<Outcome | undefined>([
  undefined,
  "shared-anchor",
  "merged",
  "no-safe-edit",
]);

function isRetryable(outcome: Outcome | undefined): boolean {
  return RETRYABLE.has(outcome);
}

/** Why an edit cannot be applied to the original text, or `undefined` if it can be tried. */
function findInitialObstacle(editable: EditableText, edit: DocumentEdit): Outcome | undefined {
  const value = editable.documents[edit.document]?.value;
  const change =
    value === undefined ? "no-manifest" : planDocumentChange(value, edit.manifestPath, edit);
  return typeof change === "string" ? change : undefined;
}

function newlyApplied(
  before: EditableText,
  after: EditableText,
  edits: readonly DocumentEdit[],
): readonly DocumentEdit[] {
  return edits.filter((edit) => !isApplied(before, edit) && isApplied(after, edit));
}

/** Whether the text has the live value (`already`), or lacks a field that is to be removed. */
function isApplied(editable: EditableText, edit: DocumentEdit): boolean {
  const value = editable.documents[edit.document]?.value ?? null;
  return (
    planDocumentChange(value, edit.manifestPath, withoutOldValueCheck(edit)) ===
    (edit.live === undefined ? "not-in-file" : "already")
  );
}

interface EditAttempt {
  readonly edit: DocumentEdit;
  readonly otherPendingEdits: readonly DocumentEdit[];
  readonly budget: ParseBudget;
}

function applyEdit(source: ParsedSource, attempt: EditAttempt): ParsedSource | UnadoptedReason {
  const { edit, budget } = attempt;
  const document = source.editable.documents[edit.document];
  if (document === undefined) return "no-manifest";
  const change = planDocumentChange(document.value, edit.manifestPath, edit);
  if (typeof change === "string") return change;
  let reason: UnadoptedReason = "no-safe-edit";
  for (const { changes, editable } of strategiesFor(source.editable, document.value, change)) {
    const edited = applyChanges(editable, { documentIndex: edit.document, changes, budget });
    if (typeof edited === "string") reason = edited;
    else {
      const verified = verifyEdit(source, edited, { ...attempt, change });
      if (typeof verified !== "string") return verified;
      reason = verified;
    }
  }
  return reason;
}

interface EditStrategy {
  readonly editable: EditableText;
  readonly changes: readonly ValueChange[];
}

/**
 * The strategies to try, in order: make the smallest changes, replace the whole value, or replace
 * it without block scalars. A block scalar can absorb the blank lines that follow it.
 */
function strategiesFor(
  editable: EditableText,
  document: Json,
  change: ValueChange,
): readonly EditStrategy[] {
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

function verifyEdit(
  source: ParsedSource,
  edited: EditableText,
  attempt: EditAttempt & { readonly change: ValueChange },
): ParsedSource | UnadoptedReason {
  const { edit, change, budget } = attempt;
  const before = source.editable.documents.map(({ value }) => value);
  const after = edited.documents.map(({ value }) => value);
  // The original documents with only this change applied.
  const withOnlyThisChange = before.map((value, index) =>
    index === edit.document ? withChange(value, change) : value,
  );
  const expected = isJsonEqual(withOnlyThisChange, after)
    ? withOnlyThisChange
    : withSharedAnchorEdits(withOnlyThisChange, edited, attempt.otherPendingEdits);
  if (!isJsonEqual(expected, after)) {
    return mayHaveAnchor(edited) ? "shared-anchor" : "no-safe-edit";
  }
  const manifests = parseManifestsWithBudget(source.path, edited.text, budget);
  if (manifests === undefined) return "no-safe-edit";
  // The live items of a reordered list may have defaults that Git lacks, so skip the value check.
  const checksValue = change.kind !== "reorder";
  const error = findManifestError(source.manifests, manifests, checksValue ? edit : undefined);
  return error ?? { path: source.path, editable: edited, manifests };
}

/**
 * Adds to the expected documents each other edit that the new text also performs through a shared
 * anchor.
 */
function withSharedAnchorEdits(
  documents: readonly Json[],
  edited: EditableText,
  otherPendingEdits: readonly DocumentEdit[],
): readonly Json[] {
  return otherPendingEdits.reduce((expected, other) => {
    const value = expected[other.document] ?? null;
    const change = planDocumentChange(value, other.manifestPath, withoutOldValueCheck(other));
    return typeof change === "string" || !isApplied(edited, other)
      ? expected
      : expected.with(other.document, withChange(value, change));
  }, documents);
}

/** Checks that the file has the same objects, and that a changed one has the live value. */
function findManifestError(
  before: readonly ParsedManifest[],
  after: readonly ParsedManifest[],
  appliedEdit: DocumentEdit | undefined,
): UnadoptedReason | undefined {
  if (!haveSameIds(before, after)) return "no-safe-edit";
  const changed = after.filter(({ body }, index) => !isJsonEqual(body, before[index]?.body));
  // The parser strips fields such as server-set ones and Lockstep's labels. An edit of those
  // changes no manifest, so it would never reach the cluster.
  if (changed.length === 0) return "control-key";
  const hasValue =
    appliedEdit === undefined ||
    changed.some(({ body }) => hasValueAt(body, appliedEdit.path, appliedEdit.live));
  return hasValue ? undefined : "control-key";
}

/** The most characters to parse for changes that must be applied one at a time. */
const ONE_BY_ONE_LENGTH_MAX = 1024 * 1024;

/** Changes to one document of a text. */
interface ChangeBatch {
  readonly documentIndex: number;
  readonly changes: readonly ValueChange[];
  readonly budget: ParseBudget;
}

/**
 * Applies the changes all at once if possible, because parsing a large text after each one is slow.
 */
function applyChanges(original: EditableText, batch: ChangeBatch): EditableText | UnadoptedReason {
  const { length } = batch.changes;
  const allowsOneByOne = length === 1 || length * original.text.length <= ONE_BY_ONE_LENGTH_MAX;
  const edited = length === 1 ? undefined : applyAtOnce(original, batch);
  return edited ?? (allowsOneByOne ? applyOneByOne(original, batch) : "too-large");
}

function applyAtOnce(
  original: EditableText,
  { documentIndex, changes, budget }: ChangeBatch,
): EditableText | undefined {
  const document = original.documents[documentIndex];
  if (document === undefined) return undefined;
  const splices = findDisjointSplices(original, document, changes);
  if (splices === undefined) return undefined;
  const edited = parseWithBudget(applySplices(original.text, splices), budget);
  const expected = changes.reduce(withChange, document.value);
  return isJsonEqual(edited?.documents[documentIndex]?.value, expected) ? edited : undefined;
}

function applyOneByOne(
  original: EditableText,
  { documentIndex, changes, budget }: ChangeBatch,
): EditableText | UnadoptedReason {
  let editable = original;
  for (const change of changes) {
    const document = editable.documents[documentIndex];
    if (document === undefined) return "no-safe-edit";
    const edited = editText(editable, document, change);
    if (typeof edited === "string") return edited;
    const after = parseWithBudget(edited.text, budget);
    // An alias whose anchor was removed no longer parses.
    if (after === undefined) return mayHaveAnchor(editable) ? "shared-anchor" : "no-safe-edit";
    editable = after;
  }
  return editable;
}
