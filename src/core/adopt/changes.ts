import {
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type Step,
  valueAt,
} from "../object/json.ts";
import type { FieldPath, PathElement } from "../ownership/fields/path.ts";
import type { UnadoptedReason } from "./adoption.ts";
import { type FollowedPath, followPath, withoutControlKeys } from "./paths.ts";
import type { TextChange } from "./text/text-change.ts";

/** What Git is to say at a place of a manifest. */
export interface Wish {
  readonly path: FieldPath;
  /** `undefined`: nothing. */
  readonly live: Json | undefined;
  /** What Git said when the difference was found; `undefined` when that is not known, or it said nothing. */
  readonly desired: Json | undefined;
  /** Git said nothing there. */
  readonly isAddition: boolean;
}

/** A wish for one object of a file. */
export interface PlacedWish extends Wish {
  /** Which document of the file, from 0. */
  readonly document: number;
  /** Where in the document the manifest begins: not at its root in a `List`. */
  readonly at: readonly Step[];
}

/** What Git said is compared once: other wishes change the text meanwhile. */
export function freed<Each extends Wish>(wish: Each): Each {
  return { ...wish, desired: undefined, isAddition: false };
}

/** The change of a document that fulfils a wish, or why there is none. @param at - Where the manifest begins. */
export function findChange(
  document: Json,
  at: readonly Step[],
  wish: Wish,
): TextChange | UnadoptedReason {
  const found = followPath(valueAt(document, ...at) ?? null, wish.path);
  const [next] = found.left;
  if (next !== undefined && !isRoomFor(found.value, next)) return "unclear-path";
  const steps = [...at, ...found.steps];
  return found.left.length === 0
    ? changeThere(found.value, steps, wish)
    : changeBelow(found, steps, wish);
}

/** A key without a value has room for anything. */
function isRoomFor(container: Json, element: PathElement): boolean {
  if (container === null) return true;
  return element.kind === "field" ? isJsonObject(container) : isJsonList(container);
}

function changeThere(
  value: Json,
  steps: readonly Step[],
  wish: Wish,
): TextChange | UnadoptedReason {
  const { live, desired, isAddition } = wish;
  if (isJsonEqual(value, live)) return "already";
  if (isAddition || (desired !== undefined && !isSame(value, desired))) return "git-moved";
  if (live === undefined) {
    return isByIndex(wish.path, steps) ? "unclear-path" : { kind: "remove", steps };
  }
  const order = findOrder(value, live);
  return order === undefined
    ? { kind: "set", steps, value: live }
    : { kind: "reorder", steps, order };
}

/** Which item of a list is meant is lost once another one goes. */
function isByIndex(path: FieldPath, steps: readonly Step[]): boolean {
  const kind = path.at(-1)?.kind;
  return typeof steps.at(-1) === "number" && (kind === "index" || kind === "field");
}

function isSame(value: Json, desired: Json): boolean {
  return isJsonEqual(withoutControlKeys(value), withoutControlKeys(desired));
}

function changeBelow(
  { value, left }: FollowedPath,
  steps: readonly Step[],
  wish: Wish,
): TextChange | UnadoptedReason {
  const { live } = wish;
  if (live === undefined) return "not-in-file";
  const [element, ...rest] = left;
  if (element === undefined) return "unclear-path";
  const whole = nest(left, live);
  if (whole === undefined) return "unclear-path";
  if (value === null) return { kind: "set", steps, value: whole };
  if (isJsonList(whole) && isJsonList(value)) {
    const [item = null] = whole;
    return { kind: "set", steps: [...steps, value.length], value: item };
  }
  const member = nest(rest, live);
  return element.kind !== "field" || member === undefined
    ? "unclear-path"
    : { kind: "set", steps: [...steps, element.name], value: member };
}

/** The maps and lists that a path goes through, around a value at its end. */
export function nest(path: FieldPath, live: Json): Json | undefined {
  const [element, ...rest] = path;
  if (element === undefined) return live;
  const inner = nest(rest, live);
  if (inner === undefined) return undefined;
  switch (element.kind) {
    case "field":
      return { [element.name]: inner };
    case "value":
      return [element.value];
    case "index":
      return undefined;
    case "key": {
      if (rest.length === 0) return [inner];
      return isJsonObject(inner) ? [{ ...Object.fromEntries(element.keys), ...inner }] : undefined;
    }
  }
}

/** Items of a list that are compared with each other. */
const ITEMS_MAX = 200;

/**
 * The order of Git's items that a live list has, by their indexes in Git, when the two differ in nothing else: of each item the
 * cluster may have more members (defaults). `undefined` when they differ otherwise.
 */
function findOrder(git: Json, live: Json): readonly number[] | undefined {
  if (!isJsonList(git) || !isJsonList(live)) return undefined;
  if (git.length !== live.length || git.length > ITEMS_MAX) return undefined;
  const left = new Set(git.keys());
  const order = live.map((item) => {
    const index =
      [...left].find((each) => isJsonEqual(git[each], item)) ??
      [...left].find((each) => isWithin(git[each] ?? null, item)) ??
      -1;
    left.delete(index);
    return index;
  });
  const isOther = order.some((from, to) => from !== to);
  return isOther && !order.includes(-1) ? order : undefined;
}

/** All that the first says the second says too. */
function isWithin(part: Json, whole: Json): boolean {
  if (isJsonObject(part) && isJsonObject(whole)) {
    return Object.entries(part).every(
      ([key, value]) => Object.hasOwn(whole, key) && isWithin(value, whole[key] ?? null),
    );
  }
  if (isJsonList(part) && isJsonList(whole)) {
    return (
      part.length === whole.length &&
      part.every((item, index) => isWithin(item, whole[index] ?? null))
    );
  }
  return isJsonEqual(part, whole);
}

/** The wish for a value, whatever Git said before. */
export function wishFor(path: FieldPath, live: Json | undefined): Wish {
  return { path, live, desired: undefined, isAddition: false };
}
