import type { ParsedManifest } from "../../manifests/manifest.ts";
import { canonicalText, isJsonEqual, type Json, valueAt } from "../../model/object/json.ts";
import type { UnadoptedReason } from "./adoption.ts";
import { editInBatch } from "./batch-edits.ts";
import { type DocumentEdit, findChange, withoutBaseline } from "./changes.ts";
import {
  haveSameIds,
  openWithBudget,
  type ParseBudget,
  type ParsedSource,
  readManifests,
} from "./parse-budget.ts";
import { hasValueAt } from "./paths.ts";
import { hasAnchor, type OpenText } from "./text/document.ts";
import { editText, findDisjointSplices } from "./text/edits.ts";
import { splitChange, type TextChange, withChange } from "./text/text-change.ts";
import { applySplices } from "./text/text-lines.ts";

/** The text with all possible edits applied, and the outcome of each edit in order. */
export interface EditedFile {
  readonly open: OpenText;
  readonly outcomes: readonly ("edited" | UnadoptedReason)[];
}

/**
 * Applies as many edits as possible. Each result is parsed again and must differ only at the edited
 * field, or at fields of other edits that share its anchor.
 */
export function editFile(
  first: ParsedSource,
  edits: readonly DocumentEdit[],
  budget: ParseBudget,
): EditedFile {
  const outcomes = edits.map((edit) => findInitialObstacle(first.open, edit));
  let state = editIndependent(first, { edits, outcomes, budget });
  // One edit can unblock another, for example by replacing the last other alias of an anchor.
  for (let hasChanged = true; hasChanged; ) {
    hasChanged = false;
    for (const [index, edit] of edits.entries()) {
      if (!isRetryable(outcomes[index])) continue;
      const others = edits.filter((_, other) => other !== index && isRetryable(outcomes[other]));
      const tried =
        budget.remaining < 0
          ? "too-large"
          : applyEdit(state, { edit: withoutBaseline(edit), others, budget });
      if (typeof tried === "string") {
        outcomes[index] = tried;
        continue;
      }
      for (const other of newlyApplied(state.open, tried.open, others)) {
        outcomes[edits.indexOf(other)] = "edited";
      }
      state = tried;
      hasChanged = true;
      outcomes[index] = "edited";
    }
  }
  return { open: state.open, outcomes: outcomes.map((outcome) => outcome ?? "no-safe-edit") };
}

/**
 * Applies the independent edits in one batch. Edits near YAML anchors are skipped, because one of
 * them may change the field of another.
 */
function editIndependent(
  state: ParsedSource,
  request: {
    readonly edits: readonly DocumentEdit[];
    readonly outcomes: (Outcome | undefined)[];
    readonly budget: ParseBudget;
  },
): ParsedSource {
  const { edits, outcomes, budget } = request;
  const fulfilled = new Set<DocumentEdit>();
  const possible = edits.filter((_, index) => isRetryable(outcomes[index]));
  const made = editInBatch(state, possible, { fulfilled, budget });
  for (const [index, edit] of edits.entries()) if (fulfilled.has(edit)) outcomes[index] = "edited";
  return made;
}

type Outcome = EditedFile["outcomes"][number];

/** Failures that another edit of the same file may resolve. */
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
function findInitialObstacle(open: OpenText, edit: DocumentEdit): Outcome | undefined {
  const value = open.documents[edit.document]?.value;
  const change = value === undefined ? "no-manifest" : findChange(value, edit.at, edit);
  return typeof change === "string" ? change : undefined;
}

function newlyApplied(
  before: OpenText,
  after: OpenText,
  edits: readonly DocumentEdit[],
): readonly DocumentEdit[] {
  return edits.filter((edit) => !isApplied(before, edit) && isApplied(after, edit));
}

function isApplied(open: OpenText, edit: DocumentEdit): boolean {
  const value = open.documents[edit.document]?.value ?? null;
  return (
    findChange(value, edit.at, withoutBaseline(edit)) ===
    (edit.live === undefined ? "not-in-file" : "already")
  );
}

interface EditAttempt {
  readonly edit: DocumentEdit;
  readonly others: readonly DocumentEdit[];
  readonly budget: ParseBudget;
}

function applyEdit(state: ParsedSource, request: EditAttempt): ParsedSource | UnadoptedReason {
  const { edit, budget } = request;
  const document = state.open.documents[edit.document];
  if (document === undefined) return "no-manifest";
  const change = findChange(document.value, edit.at, edit);
  if (typeof change === "string") return change;
  let reason: UnadoptedReason = "no-safe-edit";
  for (const { changes, open } of strategiesFor(state.open, document.value, change)) {
    const made = applyChanges(open, { index: edit.document, changes, budget });
    if (typeof made === "string") reason = made;
    else {
      const checked = verifyEdit(state, made, { ...request, change });
      if (typeof checked !== "string") return checked;
      reason = checked;
    }
  }
  return reason;
}

interface EditStrategy {
  readonly open: OpenText;
  readonly changes: readonly TextChange[];
}

/**
 * The strategies to try in order: the smallest changes, replacing the whole value, and then
 * replacing it without block scalars, which would absorb any blank lines that follow.
 */
function strategiesFor(
  open: OpenText,
  document: Json,
  change: TextChange,
): readonly EditStrategy[] {
  if (change.kind === "reorder") {
    // If the items cannot be moved as text, their values are replaced instead.
    const { steps } = change;
    const value = valueAt(withChange(document, change), ...steps) ?? null;
    return [
      { open, changes: [change] },
      ...strategiesFor(open, document, { kind: "set", steps, value }),
    ];
  }
  const small = splitChange(document, change);
  const whole = small.includes(change) ? [] : [{ open, changes: [change] }];
  const oneLine = { ...open, style: { ...open.style, hasBlockTexts: false } };
  const isMultiline = "value" in change && canonicalText(change.value).includes("\\n");
  const flat = isMultiline ? [{ open: oneLine, changes: [change] }] : [];
  return [{ open, changes: small }, ...whole, ...flat];
}

function verifyEdit(
  state: ParsedSource,
  made: OpenText,
  attempt: EditAttempt & { readonly change: TextChange },
): ParsedSource | UnadoptedReason {
  const { edit, change, budget } = attempt;
  const before = state.open.documents.map(({ value }) => value);
  const after = made.documents.map(({ value }) => value);
  const first = before.map((value, index) =>
    index === edit.document ? withChange(value, change) : value,
  );
  const expected = isJsonEqual(first, after) ? first : withOthers(first, made, attempt.others);
  if (!isJsonEqual(expected, after)) return hasAnchor(made) ? "shared-anchor" : "no-safe-edit";
  const manifests = readManifests(state.path, made.text, budget);
  if (manifests === undefined) return "no-safe-edit";
  const checksValue = change.kind !== "reorder";
  const error = findManifestError(state.manifests, manifests, checksValue ? edit : undefined);
  return error ?? { path: state.path, open: made, manifests };
}

/**
 * Updates the expected documents with other edits that the new text also performs, because they
 * share an anchor.
 */
function withOthers(
  first: readonly Json[],
  made: OpenText,
  others: readonly DocumentEdit[],
): readonly Json[] {
  return others.reduce((expected, other) => {
    const value = expected[other.document] ?? null;
    const change = findChange(value, other.at, withoutBaseline(other));
    return typeof change === "string" || !isApplied(made, other)
      ? expected
      : expected.with(other.document, withChange(value, change));
  }, first);
}

/**
 * Checks the parsed manifests: the file has the same objects, and the edited one has the live
 * value.
 */
function findManifestError(
  old: readonly ParsedManifest[],
  read: readonly ParsedManifest[],
  appliedEdit: DocumentEdit | undefined,
): UnadoptedReason | undefined {
  if (!haveSameIds(old, read)) return "no-safe-edit";
  const changed = read.filter(({ body }, index) => !isJsonEqual(body, old[index]?.body));
  // The parser strips some fields from manifests, so editing them would not reach the cluster.
  if (changed.length === 0) return "control-key";
  const hasValue =
    appliedEdit === undefined ||
    changed.some(({ body }) => hasValueAt(body, appliedEdit.path, appliedEdit.live));
  return hasValue ? undefined : "control-key";
}

/** The most characters to parse for changes that must be applied one at a time. */
const ONE_BY_ONE_MAX = 1024 * 1024;

/** Changes to one document of a text. */
interface ChangeBatch {
  /** The index of the document. */
  readonly index: number;
  readonly changes: readonly TextChange[];
  readonly budget: ParseBudget;
}

/**
 * Applies the changes all at once if possible, because parsing a large text after each one is slow.
 */
function applyChanges(first: OpenText, batch: ChangeBatch): OpenText | UnadoptedReason {
  const { length } = batch.changes;
  const isFew = length === 1 || length * first.text.length <= ONE_BY_ONE_MAX;
  const made = length === 1 ? undefined : applyAtOnce(first, batch);
  return made ?? (isFew ? applyOneByOne(first, batch) : "too-large");
}

function applyAtOnce(
  first: OpenText,
  { index, changes, budget }: ChangeBatch,
): OpenText | undefined {
  const document = first.documents[index];
  if (document === undefined) return undefined;
  const splices = findDisjointSplices(first, document, changes);
  if (splices === undefined) return undefined;
  const made = openWithBudget(applySplices(first.text, splices), budget);
  const wanted = changes.reduce(withChange, document.value);
  return isJsonEqual(made?.documents[index]?.value, wanted) ? made : undefined;
}

function applyOneByOne(
  first: OpenText,
  { index, changes, budget }: ChangeBatch,
): OpenText | UnadoptedReason {
  let open = first;
  for (const change of changes) {
    const document = open.documents[index];
    if (document === undefined) return "no-safe-edit";
    const edited = editText(open, document, change);
    if (typeof edited === "string") return edited;
    const read = openWithBudget(edited.text, budget);
    // An alias whose anchor was removed no longer parses.
    if (read === undefined) return hasAnchor(open) ? "shared-anchor" : "no-safe-edit";
    open = read;
  }
  return open;
}
