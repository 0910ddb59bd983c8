import { findLiveValue } from "../generated/generated-fields.ts";
import {
  extractGeneratedValues,
  fillPattern,
  generatedValues,
} from "../generated/generated-text.ts";
import {
  decodeField,
  type FixedTextsOf,
  type GeneratedText,
  type ObjectText,
} from "./rendered-strings.ts";

/** Matches a name or a generated item in a list. The `=` padding of base64 counts as a separator. */
const WORD = /[\w+/.@-]{2,}|\w/g;
const ONLY_SEPARATORS = /^[\s,;:=|"'[\]{}-]*$/;

/**
 * Shorter random items are too often equal in both renders, or confused with the parts of a date.
 */
const ITEM_LENGTH_MIN = 4;

/** One text in the first render, the second render (`other`) and the cluster. */
interface Versions {
  readonly rendered: string;
  readonly other: string;
  readonly live: string;
}

/**
 * The result of matching a rendered list with the live one. `items` has the text to apply for each
 * rendered word, or `undefined` to keep the rendered word. Otherwise `holdReason` says why the lists
 * cannot be matched.
 */
type Match =
  | { readonly items: readonly (string | undefined)[] }
  | Pick<GeneratedText, "holdReason" | "evidence">;

/**
 * Keeps the live items of a list of generated values, such as one password per user, when Git adds,
 * removes or reorders entries. The field is held if it is unclear which item belongs to which name.
 * The list may be the whole field, or the value of one line.
 */
export function keepListItems(
  generatedText: GeneratedText,
  fixedTexts: FixedTextsOf,
): GeneratedText {
  const { live, field } = generatedText;
  if (live === undefined || field.pattern === undefined) return generatedText;
  function resolve(versions: Versions): Partial<GeneratedText> | undefined {
    const match = matchNamedItems(versions) ?? matchBareItems(versions, generatedText, fixedTexts);
    if (match === undefined || !("items" in match)) return match;
    const words = [...match.items];
    const text = versions.rendered.replace(WORD, (word) => words.shift() ?? word);
    return { text, holdReason: undefined };
  }
  const wholeFieldResult = resolve({ ...generatedText, live });
  if (wholeFieldResult !== undefined) return { ...generatedText, ...wholeFieldResult };
  const [liveValues, otherValues] = [live, generatedText.other].map((text) =>
    extractGeneratedValues(field.pattern ?? [], text),
  );
  if (liveValues === undefined || otherValues === undefined) return generatedText;
  const lines = generatedValues(field.pattern).map((rendered, index) => {
    const liveValue = liveValues[index] ?? "";
    const versions = { rendered, other: otherValues[index] ?? "", live: liveValue };
    return { text: liveValue, ...resolve(versions) };
  });
  const heldLine = lines.find(({ holdReason }) => holdReason !== undefined);
  if (heldLine !== undefined) return { ...generatedText, ...heldLine, text: generatedText.text };
  const values = lines.map(({ text }) => text);
  return { ...generatedText, text: fillPattern(field.pattern, values) };
}

/**
 * Pairs each generated item of a rendered list with the item to apply, from `text`. Empty if the
 * rendered text is not a list.
 */
export function pairItems(
  renders: Omit<Versions, "live">,
  text: string,
): readonly (readonly [string, string])[] {
  const wordsPerEntry = [1, 2].find((count) => findItemLength(renders, count) !== undefined);
  const [words, keptWords] = [wordsOf(renders.rendered), wordsOf(text)];
  if (wordsPerEntry === undefined || words.length !== keptWords.length) return [];
  return words
    .map((word, index) => [word, keptWords[index] ?? word] as const)
    .filter((_, index) => (index + 1) % wordsPerEntry === 0);
}

/** The words of a text; none if it has anything but words and separators. */
function wordsOf(text: string): readonly string[] {
  return ONLY_SEPARATORS.test(text.replace(WORD, "")) ? (text.match(WORD) ?? []) : [];
}

/**
 * The common length of the generated items, or `undefined` if the text is not a list of them. A single
 * random string with punctuation in it almost never looks like such a list in two renders. `wordsPerEntry`
 * is 1 for `item,item`, and 2 for `name:item,name:item`.
 */
function findItemLength(
  { rendered, other }: Omit<Versions, "live">,
  wordsPerEntry: number,
): number | undefined {
  const [words, otherWords] = [wordsOf(rendered), wordsOf(other)];
  const length = words.at(-1)?.length ?? 0;
  const isList =
    length >= ITEM_LENGTH_MIN &&
    words.length % wordsPerEntry === 0 &&
    rendered.replace(WORD, "x") === other.replace(WORD, "x") &&
    words.every((word, index) =>
      (index + 1) % wordsPerEntry === 0
        ? word !== otherWords[index] &&
          word.length === length &&
          otherWords[index]?.length === length
        : word === otherWords[index],
    );
  return isList ? length : undefined;
}

/** Matches a list such as `ann:…,bob:…` whose names changed. */
function matchNamedItems(versions: Versions): Match | undefined {
  const length = findItemLength(versions, 2);
  const [words, liveWords] = [wordsOf(versions.rendered), wordsOf(versions.live)];
  const [names = [], liveNames = []] = [words, liveWords].map((each) =>
    each.filter((_, index) => index % 2 === 0),
  );
  const liveItems = liveWords.filter((_, index) => index % 2 === 1);
  const isChangedList =
    length !== undefined &&
    liveItems.length === liveNames.length &&
    liveItems.every((item) => item.length === length) &&
    canMatchByName(names, liveNames) &&
    names.join() !== liveNames.join();
  if (!isChangedList) return undefined;
  const mayBeRenamed =
    names.some((name) => !liveNames.includes(name)) &&
    liveNames.some((name) => !names.includes(name));
  if (mayBeRenamed) return { holdReason: "list-order" };
  return { items: names.flatMap((name) => [name, liveItems[liveNames.indexOf(name)]]) };
}

/** Whether neither list repeats a name, and they have a name in common. */
function canMatchByName(names: readonly string[], liveNames: readonly string[]): boolean {
  return (
    [names, liveNames].every((each) => new Set(each).size === each.length) &&
    names.some((name) => liveNames.includes(name))
  );
}

/** Matches a list without names. Another field may hold the names, as `users` does for `passwords`. */
function matchBareItems(
  versions: Versions,
  generatedText: GeneratedText,
  fixedTexts: FixedTextsOf,
): Match | undefined {
  const length = findItemLength(versions, 1);
  if (length === undefined) return undefined;
  const count = wordsOf(versions.rendered).length;
  const liveItems = wordsOf(versions.live);
  // Items of another length were set by hand, and may contain what looks like a separator.
  const lookGenerated = liveItems.length > 0 && liveItems.every((item) => item.length === length);
  if (count === 1 && (!lookGenerated || liveItems.length === 1)) return undefined;
  if (!lookGenerated && liveItems.length !== count) return matchEditedItems(versions);
  const nameLists = findNameLists(fixedTexts, count, liveItems.length);
  const listsInSameObject = nameLists.filter(({ object }) => object === generatedText.object);
  if (count !== liveItems.length && listsInSameObject.length > 0) {
    return matchByNames(listsInSameObject, liveItems);
  }
  const evidence = nameLists.filter(({ positions }) =>
    positions.some((position, index) => position >= 0 && position !== index),
  );
  if (evidence.length > 0) return { holdReason: "list-order", evidence };
  if (count === liveItems.length) return undefined;
  const isEndRemoved = nameLists.some(({ positions }) => !positions.includes(-1));
  return count > liveItems.length || isEndRemoved
    ? { items: liveItems }
    : { holdReason: "list-order" };
}

/** Holds a hand-edited list unless it has as many separators as the render. */
function matchEditedItems({ rendered, live }: Versions): Match | undefined {
  const [separator = ","] = /[,;|\n]/.exec(rendered) ?? /[ :]/.exec(rendered) ?? [];
  const [count, liveCount] = [rendered, live].map((text) => text.trim().split(separator).length);
  return count === liveCount ? undefined : { holdReason: "list-order" };
}

/**
 * Reorders the live items to follow their names. That is safe only if the names are in the same object,
 * so that one write changes both.
 */
function matchByNames(nameLists: readonly NameList[], liveItems: readonly string[]): Match {
  const positions = nameLists[0]?.positions ?? [];
  const isUnambiguous =
    positions.some((position) => position >= 0) &&
    nameLists.every((each) => each.positions.join() === positions.join());
  return isUnambiguous
    ? { items: positions.map((position) => liveItems[position]) }
    : { holdReason: "list-order" };
}

interface NameList extends ObjectText {
  /** For each rendered name, its index in the live list, or -1. */
  readonly positions: readonly number[];
}

/**
 * The non-generated fields that may hold the list's names. Such a field has `count` distinct words
 * in the render, and `liveCount` words in the cluster.
 */
function findNameLists(
  fixedTexts: FixedTextsOf,
  count: number,
  liveCount: number,
): readonly NameList[] {
  return fixedTexts().flatMap(({ object, short }) =>
    short.flatMap(({ path, rendered }) => {
      const names = wordsOf(rendered);
      if (names.length !== count || new Set(names).size < count) return [];
      const { body } = object.manifest;
      const live = findLiveValue(body, object.live[0], path);
      const liveNames = typeof live === "string" ? wordsOf(decodeField(body, path, live)) : [];
      if (liveNames.length !== liveCount) return [];
      return { object, path, rendered, positions: names.map((name) => liveNames.indexOf(name)) };
    }),
  );
}
