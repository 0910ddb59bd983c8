import { isMap, isScalar, isSeq } from "yaml";
import { groupBy } from "../base/group-by.ts";
import { isJsonEqual } from "../object/json.ts";
import { findChange, freed, type PlacedWish } from "./changes.ts";
import { says } from "./paths.ts";
import {
  haveSameIds,
  openAgain,
  type ReadingBudget,
  type ReadText,
  readManifests,
} from "./reading-budget.ts";
import type { OpenDocument, OpenText } from "./text/document.ts";
import { changesTogether } from "./text/edits.ts";
import { spanOf, traceNode } from "./text/nodes.ts";
import { piecesOf, type TextChange, withChanges } from "./text/text-change.ts";
import { type Splice, spliced } from "./text/text-lines.ts";

/**
 * Applies independent edits together and parses the result once. Verifying a hundred edits of a
 * large file one by one would block the agent for a minute.
 *
 * If the batch fails, each half is tried. Single edits and edits near anchors are left to the
 * caller.
 * @param progress.fulfilled Receives the edits that were applied.
 */
export function editTogether(
  state: ReadText,
  wishes: readonly PlacedWish[],
  told: { readonly fulfilled: Set<PlacedWish>; readonly budget: ReadingBudget },
): ReadText {
  const changes = apart(wishes.flatMap((wish) => changeOf(state.open, wish) ?? []));
  if (changes.length < 2 || told.budget.left < 0) return state;
  const made = tryTogether(state, changes, told.budget);
  if (made !== undefined) {
    for (const { wish } of changes) told.fulfilled.add(wish);
    return made;
  }
  const middle = changes.length >> 1;
  const tried = changes.map(({ wish }) => wish);
  const half = editTogether(state, tried.slice(0, middle), told);
  return editTogether(half, tried.slice(middle), told);
}

interface SplicedWish {
  readonly wish: PlacedWish;
  readonly changes: readonly TextChange[];
  readonly splices: readonly Splice[];
}

/**
 * Returns `undefined` if the edit needs several rounds of splices, or touches text that an anchor
 * shares.
 */
function changeOf(open: OpenText, wish: PlacedWish): SplicedWish | undefined {
  const document = open.documents[wish.document];
  if (document === undefined) return undefined;
  const found = findChange(document.value, wish.at, freed(wish));
  if (typeof found === "string" || isNearAnchor(open, document, found)) return undefined;
  const changes = piecesOf(document.value, found);
  const splices = changesTogether(open, document, changes);
  return splices === undefined ? undefined : { wish, changes, splices };
}

/** Whether there is an anchor, alias or merge key above or below the changed node. */
function isNearAnchor(open: OpenText, { root }: OpenDocument, { steps }: TextChange): boolean {
  const way = [...steps.keys(), steps.length].map((depth) =>
    traceNode(root, steps.slice(0, depth)),
  );
  const isRead = way.some(
    ({ kind, node }) => kind === "alias" || kind === "merged" || isAnchored(node),
  );
  const last = way.at(-1);
  const span = last?.kind === "node" ? spanOf(open.text, last.node) : undefined;
  return isRead || (span !== undefined && /[&*]/.test(open.text.slice(span.start, span.end)));
}

function isAnchored(node: unknown): boolean {
  return (isMap(node) || isSeq(node) || isScalar(node)) && node.anchor !== undefined;
}

/** Drops each edit whose text overlaps that of an earlier one. */
function apart(changes: readonly SplicedWish[]): readonly SplicedWish[] {
  let free = 0;
  return changes
    .map((change) => ({
      change,
      start: Math.min(...change.splices.map(({ start }) => start)),
      end: Math.max(...change.splices.map(({ end }) => end)),
    }))
    .toSorted((a, b) => a.start - b.start)
    .filter(({ start, end }) => {
      const isFree = start >= free;
      if (isFree) free = end;
      return isFree;
    })
    .map(({ change }) => change);
}

function tryTogether(
  { path, open, manifests }: ReadText,
  changes: readonly SplicedWish[],
  budget: ReadingBudget,
): ReadText | undefined {
  const text = spliced(
    open.text,
    changes.flatMap(({ splices }) => splices),
  );
  const made = openAgain(text, budget);
  if (made === undefined) return undefined;
  const byDocument = groupBy(changes, ({ wish }) => wish.document);
  const expected = open.documents.map(({ value }, document) =>
    withChanges(
      value,
      (byDocument.get(document) ?? []).flatMap((each) => each.changes),
    ),
  );
  const said = made.documents.map(({ value }) => value);
  if (!isJsonEqual(expected, said)) return undefined;
  const read = readManifests(path, text, budget);
  const isGood = read !== undefined && isSaid(manifests, read, changes);
  return isGood ? { path, open: made, manifests: read } : undefined;
}

/**
 * Whether the edited file has the same objects, only the targeted ones changed, and those have the
 * live values.
 */
function isSaid(
  old: ReadText["manifests"],
  read: ReadText["manifests"],
  changes: readonly SplicedWish[],
): boolean {
  const changed = read.filter(({ body }, index) => !isJsonEqual(body, old[index]?.body ?? null));
  const meant = new Set(
    changes.map(({ wish: { document, at } }) => JSON.stringify([document, at])),
  );
  return (
    haveSameIds(old, read) &&
    changed.length === meant.size &&
    changes.every(({ wish }) => changed.some(({ body }) => says(body, wish.path, wish.live)))
  );
}
