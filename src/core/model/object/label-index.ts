import {
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
  valueAt,
} from "./json.ts";

/** Indexes items by label, so that a selector need not scan all of them. */
export interface LabelIndex<Item> {
  readonly items: readonly Item[];
  readonly labelsOf: (item: Item) => JsonObject | undefined;
  /** The keys have the form `key=value`. */
  readonly byPair: ReadonlyMap<string, readonly Item[]>;
}

export function indexLabels<Item>(
  items: readonly Item[],
  labelsOf: (item: Item) => JsonObject | undefined,
): LabelIndex<Item> {
  const byPair = new Map<string, Item[]>();
  for (const item of items) {
    for (const [key, value] of Object.entries(labelsOf(item) ?? {})) {
      if (typeof value === "string") byPair.getOrInsert(pairText(key, value), []).push(item);
    }
  }
  return { items, labelsOf, byPair };
}

/** The items that a selector matches, in the order of the index. An empty selector matches all. */
export function selectByLabels<Item>(index: LabelIndex<Item>, selector: Json): readonly Item[] {
  return candidatesFor(index, selector).filter((item) =>
    matchesLabelSelector(index.labelsOf(item), selector),
  );
}

/**
 * Whether labels match a LabelSelector. A non-object or an unknown operator matches nothing.
 * @see
 * https://kubernetes.io/docs/concepts/overview/working-with-objects/labels/#resources-that-support-set-based-requirements
 */
export function matchesLabelSelector(labels: Json | undefined, selector: Json): boolean {
  return (
    isJsonObject(selector) &&
    pairsOf(selector).every(([key, value]) => valueAt(labels, key) === value) &&
    listAt(selector, "matchExpressions").every((expression) =>
      matchesExpression(labels, expression),
    )
  );
}

function matchesExpression(labels: Json | undefined, expression: Json): boolean {
  const value = textAt(labels, textAt(expression, "key") ?? "");
  const isListed = value !== undefined && listAt(expression, "values").includes(value);
  const operator = textAt(expression, "operator");
  if (operator === "In") return isListed;
  if (operator === "NotIn") return !isListed;
  return operator === (value === undefined ? "DoesNotExist" : "Exists");
}

function pairText(key: string, value: string): string {
  return `${key}=${value}`;
}

/** The shortest list of indexed items that includes every match of the selector. */
function candidatesFor<Item>(index: LabelIndex<Item>, selector: Json): readonly Item[] {
  const buckets = pairsOf(selector).map(([key, value]) =>
    typeof value === "string" ? (index.byPair.get(pairText(key, value)) ?? []) : [],
  );
  return buckets.reduce<readonly Item[]>(
    (smallest, bucket) => (bucket.length < smallest.length ? bucket : smallest),
    index.items,
  );
}

/**
 * The pairs of `matchLabels`, plus each `In` expression with a single value, which is equivalent.
 */
function pairsOf(selector: Json): readonly (readonly [string, Json])[] {
  const labelPairs = Object.entries(objectAt(selector, "matchLabels") ?? {});
  const expressionPairs = listAt(selector, "matchExpressions").flatMap((expression) => {
    const [value, ...otherValues] = listAt(expression, "values");
    const isSingle =
      textAt(expression, "operator") === "In" && value !== undefined && otherValues.length === 0;
    return isSingle ? [[textAt(expression, "key") ?? "", value] as const] : [];
  });
  return [...labelPairs, ...expressionPairs];
}
