import {
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  type PathSegment,
  valueAt,
} from "../../../model/object/json.ts";

/** One change to a document's value, at the path given by the keys and indexes in `steps`. */
export type ValueChange =
  /**
   * Sets a member or item, and creates any missing parent maps. An index equal to the list's length
   * appends.
   */
  | { readonly kind: "set"; readonly steps: readonly PathSegment[]; readonly value: Json }
  /** Inserts an item before the one at the index. */
  | { readonly kind: "insert"; readonly steps: readonly PathSegment[]; readonly value: Json }
  | { readonly kind: "remove"; readonly steps: readonly PathSegment[] }
  /** Reorders a list. `order` has the old index of each item. */
  | {
      readonly kind: "reorder";
      readonly steps: readonly PathSegment[];
      readonly order: readonly number[];
    };

export function withChange(value: Json, change: ValueChange): Json {
  return applyAt(value, change.steps, change);
}

function applyAt(
  value: Json | undefined,
  steps: readonly PathSegment[],
  change: ValueChange,
): Json {
  const [step, ...remainingSteps] = steps;
  if (step === undefined) return applyToValue(value, change);
  if (typeof step === "string") {
    const map = isJsonObject(value) ? value : {};
    if (remainingSteps.length === 0 && change.kind === "remove") {
      return Object.fromEntries(Object.entries(map).filter(([key]) => key !== step));
    }
    return { ...map, [step]: applyAt(valueAt(map, step), remainingSteps, change) };
  }
  const list = isJsonList(value) ? value : [];
  if (remainingSteps.length > 0) {
    return list.with(step, applyAt(list[step], remainingSteps, change));
  }
  if (change.kind === "remove") return list.toSpliced(step, 1);
  if (change.kind === "insert") return list.toSpliced(step, 0, change.value);
  return list.toSpliced(step, 1, applyToValue(list[step], change));
}

function applyToValue(value: Json | undefined, change: ValueChange): Json {
  if (change.kind === "remove") return null;
  if (change.kind !== "reorder") return change.value;
  return isJsonList(value) ? change.order.map((index) => value[index] ?? null) : (value ?? null);
}

/** Applies changes whose indexes all refer to the original value. */
export function withChanges(value: Json, changes: readonly ValueChange[]): Json {
  const removals = changes.filter(({ kind }) => kind === "remove");
  const others = changes.filter(({ kind }) => kind !== "remove");
  const changed = others.reduce(
    (current, change) => withChange(current, withAppendIndex(change, value, current)),
    value,
  );
  // Remove the last items and the deepest paths first, so that the remaining indexes stay valid.
  return removals.toSorted((a, b) => compareSteps(b.steps, a.steps)).reduce(withChange, changed);
}

/**
 * Adjusts the index of an append, so that several appends to one list do not overwrite each other.
 */
function withAppendIndex(change: ValueChange, original: Json, current: Json): ValueChange {
  const parentSteps = change.steps.slice(0, -1);
  const step = change.steps.at(-1);
  const oldList = typeof step === "number" ? valueAt(original, ...parentSteps) : undefined;
  const list = valueAt(current, ...parentSteps);
  return isJsonList(oldList) && isJsonList(list) && step === oldList.length
    ? { ...change, steps: [...parentSteps, list.length] }
    : change;
}

function compareSteps(a: readonly PathSegment[], b: readonly PathSegment[]): number {
  const firstDifference = a.findIndex((step, index) => step !== b[index]);
  if (firstDifference < 0 || firstDifference >= b.length) return a.length - b.length;
  return Number(a[firstDifference]) - Number(b[firstDifference]) || 0;
}

/** The most parts that a change is split into. Beyond that, the whole value is replaced. */
const SPLIT_CHANGES_MAX = 64;

/** Splits a change into the smallest changes with the same effect. */
export function splitChange(document: Json, change: ValueChange): readonly ValueChange[] {
  const oldValue = valueAt(document, ...change.steps);
  if (change.kind !== "set" || oldValue === undefined) return [change];
  const minimalChanges = diffValues(oldValue, change.value, change.steps);
  const [firstChange] = minimalChanges;
  const replacesWholeValue =
    firstChange === undefined || firstChange.steps.length === change.steps.length;
  return replacesWholeValue || minimalChanges.length > SPLIT_CHANGES_MAX
    ? [change]
    : minimalChanges;
}

/** The changes that turn `before` into `after`, each as deep in the value as possible. */
function diffValues(
  before: Json,
  after: Json,
  steps: readonly PathSegment[],
): readonly ValueChange[] {
  if (isJsonEqual(before, after)) return [];
  if (isJsonObject(before) && isJsonObject(after) && Object.keys(after).length > 0) {
    return diffMaps(before, after, steps);
  }
  if (isJsonList(before) && isJsonList(after) && after.length > 0 && before.length > 0) {
    return diffLists(before, after, steps);
  }
  return [{ kind: "set", steps, value: after }];
}

function diffMaps(
  before: JsonObject,
  after: JsonObject,
  steps: readonly PathSegment[],
): readonly ValueChange[] {
  const changed = Object.entries(after).flatMap(([key, value]) => {
    const oldValue = valueAt(before, key);
    const memberSteps = [...steps, key];
    return oldValue === undefined
      ? [{ kind: "set" as const, steps: memberSteps, value }]
      : diffValues(oldValue, value, memberSteps);
  });
  const removed = Object.keys(before)
    .filter((key) => !Object.hasOwn(after, key))
    .map((key) => ({ kind: "remove" as const, steps: [...steps, key] }));
  return [...changed, ...removed];
}

/** Diffs two lists by position, after skipping their common prefix and suffix. */
function diffLists(
  before: readonly Json[],
  after: readonly Json[],
  steps: readonly PathSegment[],
): readonly ValueChange[] {
  const shorterLength = Math.min(before.length, after.length);
  const firstDifference = before.findIndex((item, index) => !isJsonEqual(item, after[index]));
  const prefixLength =
    firstDifference < 0 ? shorterLength : Math.min(firstDifference, shorterLength);
  let suffixLength = 0;
  while (
    suffixLength < shorterLength - prefixLength &&
    isJsonEqual(before[before.length - 1 - suffixLength], after[after.length - 1 - suffixLength])
  ) {
    suffixLength += 1;
  }
  const oldItems = before.slice(prefixLength, before.length - suffixLength);
  const newItems = after.slice(prefixLength, after.length - suffixLength);
  const changedOrAdded = newItems.flatMap((value, index): readonly ValueChange[] => {
    const [oldItem, itemSteps] = [oldItems[index], [...steps, prefixLength + index]];
    return oldItem === undefined
      ? [{ kind: "insert", steps: itemSteps, value }]
      : diffValues(oldItem, value, itemSteps);
  });
  const removed = oldItems
    .map((_, index): ValueChange => ({ kind: "remove", steps: [...steps, prefixLength + index] }))
    .slice(newItems.length);
  return [...changedOrAdded, ...removed.toReversed()];
}
