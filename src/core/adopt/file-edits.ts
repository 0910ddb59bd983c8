import type { WrittenManifest } from "../manifest/manifest.ts";
import { canonicalText, isJsonEqual, type Json, valueAt } from "../object/json.ts";
import type { UnadoptedReason } from "./adoption.ts";
import { editTogether } from "./batch-edits.ts";
import { findChange, freed, type PlacedWish } from "./changes.ts";
import { says } from "./paths.ts";
import {
  haveSameIds,
  openAgain,
  type ReadingBudget,
  type ReadText,
  readManifests,
} from "./reading-budget.ts";
import { hasAnchor, type OpenText } from "./text/document.ts";
import { changesTogether, editText } from "./text/edits.ts";
import { piecesOf, type TextChange, withChange } from "./text/text-change.ts";
import { spliced } from "./text/text-lines.ts";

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
  first: ReadText,
  wishes: readonly PlacedWish[],
  budget: ReadingBudget,
): EditedFile {
  const outcomes = wishes.map((wish) => reasonBefore(first.open, wish));
  let state = editMost(first, { wishes, outcomes, budget });
  // One edit can unblock another, for example by replacing the last other alias of an anchor.
  for (let hasChanged = true; hasChanged; ) {
    hasChanged = false;
    for (const [index, wish] of wishes.entries()) {
      if (!isOpen(outcomes[index])) continue;
      const others = wishes.filter((_, other) => other !== index && isOpen(outcomes[other]));
      const tried =
        budget.left < 0 ? "too-large" : fulfil(state, { wish: freed(wish), others, budget });
      if (typeof tried === "string") {
        outcomes[index] = tried;
        continue;
      }
      for (const other of newlyFulfilled(state.open, tried.open, others)) {
        outcomes[wishes.indexOf(other)] = "edited";
      }
      state = tried;
      hasChanged = true;
      outcomes[index] = "edited";
    }
  }
  return { open: state.open, outcomes: outcomes.map((outcome) => outcome ?? "no-safe-edit") };
}

/**
 * Applies the independent edits in one batch. Edits near anchors are left, because one may also
 * perform another.
 */
function editMost(
  state: ReadText,
  asked: {
    readonly wishes: readonly PlacedWish[];
    readonly outcomes: (Outcome | undefined)[];
    readonly budget: ReadingBudget;
  },
): ReadText {
  const { wishes, outcomes, budget } = asked;
  const fulfilled = new Set<PlacedWish>();
  const possible = wishes.filter((_, index) => isOpen(outcomes[index]));
  const made = editTogether(state, possible, { fulfilled, budget });
  for (const [index, wish] of wishes.entries()) if (fulfilled.has(wish)) outcomes[index] = "edited";
  return made;
}

type Outcome = EditedFile["outcomes"][number];

/** Failures that another edit of the same file may resolve. */
const PASSING: ReadonlySet<Outcome | undefined> = new Set<Outcome | undefined>([
  undefined,
  "shared-anchor",
  "merged",
  "no-safe-edit",
]);

function isOpen(outcome: Outcome | undefined): boolean {
  return PASSING.has(outcome);
}

/** Why an edit cannot be applied to the original text. */
function reasonBefore(open: OpenText, wish: PlacedWish): Outcome | undefined {
  const value = open.documents[wish.document]?.value;
  const change = value === undefined ? "no-manifest" : findChange(value, wish.at, wish);
  return typeof change === "string" ? change : undefined;
}

function newlyFulfilled(
  before: OpenText,
  after: OpenText,
  wishes: readonly PlacedWish[],
): readonly PlacedWish[] {
  return wishes.filter((wish) => !isFulfilled(before, wish) && isFulfilled(after, wish));
}

function isFulfilled(open: OpenText, wish: PlacedWish): boolean {
  const value = open.documents[wish.document]?.value ?? null;
  return (
    findChange(value, wish.at, freed(wish)) ===
    (wish.live === undefined ? "not-in-file" : "already")
  );
}

interface Asked {
  readonly wish: PlacedWish;
  readonly others: readonly PlacedWish[];
  readonly budget: ReadingBudget;
}

function fulfil(state: ReadText, asked: Asked): ReadText | UnadoptedReason {
  const { wish, budget } = asked;
  const document = state.open.documents[wish.document];
  if (document === undefined) return "no-manifest";
  const change = findChange(document.value, wish.at, wish);
  if (typeof change === "string") return change;
  let reason: UnadoptedReason = "no-safe-edit";
  for (const { changes, open } of waysOf(state.open, document.value, change)) {
    const made = makeChanges(open, { index: wish.document, changes, budget });
    if (typeof made === "string") reason = made;
    else {
      const checked = check(state, made, { ...asked, change });
      if (typeof checked !== "string") return checked;
      reason = checked;
    }
  }
  return reason;
}

interface Way {
  readonly open: OpenText;
  readonly changes: readonly TextChange[];
}

/**
 * The strategies to try in order: the smallest changes, replacing the whole value, and then
 * replacing it without block scalars, which would absorb any blank lines that follow.
 */
function waysOf(open: OpenText, document: Json, change: TextChange): readonly Way[] {
  if (change.kind === "reorder") {
    // If the items cannot be moved as text, their values are replaced instead.
    const { steps } = change;
    const value = valueAt(withChange(document, change), ...steps) ?? null;
    return [{ open, changes: [change] }, ...waysOf(open, document, { kind: "set", steps, value })];
  }
  const small = piecesOf(document, change);
  const whole = small.includes(change) ? [] : [{ open, changes: [change] }];
  const oneLine = { ...open, style: { ...open.style, hasBlockTexts: false } };
  const isTall = "value" in change && canonicalText(change.value).includes("\\n");
  const flat = isTall ? [{ open: oneLine, changes: [change] }] : [];
  return [{ open, changes: small }, ...whole, ...flat];
}

function check(
  state: ReadText,
  made: OpenText,
  done: Asked & { readonly change: TextChange },
): ReadText | UnadoptedReason {
  const { wish, change, budget } = done;
  const before = state.open.documents.map(({ value }) => value);
  const after = made.documents.map(({ value }) => value);
  const first = before.map((value, index) =>
    index === wish.document ? withChange(value, change) : value,
  );
  const expected = isJsonEqual(first, after) ? first : withOthers(first, made, done.others);
  if (!isJsonEqual(expected, after)) return hasAnchor(made) ? "shared-anchor" : "no-safe-edit";
  const manifests = readManifests(state.path, made.text, budget);
  if (manifests === undefined) return "no-safe-edit";
  const isTold = change.kind !== "reorder";
  const fault = findManifestFault(state.manifests, manifests, isTold ? wish : undefined);
  return fault ?? { path: state.path, open: made, manifests };
}

/**
 * Updates the expected documents with other edits that the new text also performs, because they
 * share an anchor.
 */
function withOthers(
  first: readonly Json[],
  made: OpenText,
  others: readonly PlacedWish[],
): readonly Json[] {
  return others.reduce((expected, other) => {
    const value = expected[other.document] ?? null;
    const change = findChange(value, other.at, freed(other));
    return typeof change === "string" || !isFulfilled(made, other)
      ? expected
      : expected.with(other.document, withChange(value, change));
  }, first);
}

/**
 * Checks the parsed manifests: the file has the same objects, and the edited one has the live
 * value.
 */
function findManifestFault(
  old: readonly WrittenManifest[],
  read: readonly WrittenManifest[],
  told: PlacedWish | undefined,
): UnadoptedReason | undefined {
  if (!haveSameIds(old, read)) return "no-safe-edit";
  const changed = read.filter(({ body }, index) => !isJsonEqual(body, old[index]?.body));
  // The parser strips some fields from manifests, so editing them would not reach the cluster.
  if (changed.length === 0) return "control-key";
  const isSaid = told === undefined || changed.some(({ body }) => says(body, told.path, told.live));
  return isSaid ? undefined : "control-key";
}

/** The most characters to parse for changes that must be applied one at a time. */
const ONE_BY_ONE_MAX = 1024 * 1024;

/** Changes to one document of a text. */
interface Making {
  /** The index of the document. */
  readonly index: number;
  readonly changes: readonly TextChange[];
  readonly budget: ReadingBudget;
}

/**
 * Applies the changes all at once if possible, because parsing a large text after each one is slow.
 */
function makeChanges(first: OpenText, making: Making): OpenText | UnadoptedReason {
  const { length } = making.changes;
  const isFew = length === 1 || length * first.text.length <= ONE_BY_ONE_MAX;
  const made = length === 1 ? undefined : makeAtOnce(first, making);
  return made ?? (isFew ? makeOneByOne(first, making) : "too-large");
}

function makeAtOnce(first: OpenText, { index, changes, budget }: Making): OpenText | undefined {
  const document = first.documents[index];
  if (document === undefined) return undefined;
  const splices = changesTogether(first, document, changes);
  if (splices === undefined) return undefined;
  const made = openAgain(spliced(first.text, splices), budget);
  const wanted = changes.reduce(withChange, document.value);
  return isJsonEqual(made?.documents[index]?.value, wanted) ? made : undefined;
}

function makeOneByOne(
  first: OpenText,
  { index, changes, budget }: Making,
): OpenText | UnadoptedReason {
  let open = first;
  for (const change of changes) {
    const document = open.documents[index];
    if (document === undefined) return "no-safe-edit";
    const edited = editText(open, document, change);
    if (typeof edited === "string") return edited;
    const read = openAgain(edited.text, budget);
    // An alias whose anchor was removed no longer parses.
    if (read === undefined) return hasAnchor(open) ? "shared-anchor" : "no-safe-edit";
    open = read;
  }
  return open;
}
