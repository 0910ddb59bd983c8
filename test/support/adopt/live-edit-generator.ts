import * as fc from "fast-check";
import type { FieldPath, PathElement } from "../../../src/core/drift/ownership/fields/path.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type PathSegment,
  valueAt,
} from "../../../src/core/model/object/json.ts";
import type { Draw } from "./yaml-generator.ts";

const STRING_VALUES: readonly string[] =
  "web yes no on 0644 1e3 ~ null 2001-01-01 12:30 << = - # a:b {x [y &z *q !t"
    .split(" ")
    .concat(
      "",
      " lead",
      "trail ",
      "a: b",
      "a #b",
      "it's",
      'say "x"',
      "ü€😀",
      "\u2028",
      "tab\there",
      "-- x",
    )
    .concat(
      "two\nlines",
      "two\nlines\n",
      "\nfirst empty",
      "  deeper\nless",
      "end\n\n",
      "cr\r\nlf",
      "x\n y\n",
    );
const NON_STRING_VALUES: readonly Json[] = [
  0,
  1,
  -3,
  2.5,
  1e21,
  9007199254740991,
  true,
  false,
  {},
  [],
  { a: 1 },
  { yes: "no", "a b": { c: ["x"] } },
  ["x", 1],
  [{ name: "z", v: [1] }],
  [[1], []],
];

/** A live edit of one field of a document. */
export interface LiveEdit {
  /** The document's index in the file. */
  readonly document: number;
  /** The keys and list indexes that lead to the field. */
  readonly steps: readonly PathSegment[];
  /** The same location as a field path, which identifies list items by name. */
  readonly path: FieldPath;
  /** The live value, or `undefined` if the field was removed. */
  readonly live: Json | undefined;
}

/** Draws a field below `spec` of a random object, and its live value. */
export function drawLiveEdit(draw: Draw, documents: readonly Json[]): LiveEdit {
  const document = draw(fc.nat, { max: documents.length - 1 });
  const value = documents[document] ?? null;
  const isList = valueAt(value, "kind") === "List";
  let position: Position = {
    steps: isList ? ["items", 0, "spec"] : ["spec"],
    path: [{ kind: "field", name: "spec" }],
    isKeyedItem: false,
    depth: 0,
  };
  for (;;) {
    const current = valueAt(value, ...position.steps) ?? null;
    const edit = drawAddition(draw, current, position) ?? drawChange(draw, current, position);
    if (edit !== undefined) return { document, ...edit };
    const step = draw(() => fc.constantFrom(...childSteps(current, position)));
    position = {
      steps: [...position.steps, step],
      path: [
        ...position.path,
        typeof step === "string" ? fieldElement(step) : itemElement(current, step),
      ],
      isKeyedItem: typeof step === "number",
      depth: position.depth + 1,
    };
  }
}

interface Position extends Pick<LiveEdit, "steps" | "path"> {
  /** Whether this is an item of a list that is keyed by name. */
  readonly isKeyedItem: boolean;
  readonly depth: number;
}

type Edit = Omit<LiveEdit, "document">;

/** Adds a field or a list item at this position, or returns `undefined` to add nothing. */
function drawAddition(draw: Draw, current: Json, { steps, path }: Position): Edit | undefined {
  if (draw(fc.nat, { max: 9 }) > 0) return undefined;
  if (isJsonObject(current)) {
    const name = draw(() => fc.constantFrom("new", "other name", "true", "1.5", "x.y/z"));
    if (Object.hasOwn(current, name)) return undefined;
    return {
      steps: [...steps, name],
      path: [...path, fieldElement(name)],
      live: drawLiveValue(draw),
    };
  }
  if (!isJsonList(current) || namedItemIndexes(current).length === 0) return undefined;
  const keys = new Map([["name", "added"]]);
  const live = { name: "added", v: drawLiveValue(draw) };
  return { steps: [...steps, current.length], path: [...path, { kind: "key", keys }], live };
}

/** Replaces or removes the value at this position, or returns `undefined` to descend further. */
function drawChange(draw: Draw, current: Json, position: Position): Edit | undefined {
  const { steps, path, isKeyedItem, depth } = position;
  const roll = draw(fc.nat, { max: 9 });
  if (depth === 0 || (childSteps(current, position).length > 0 && roll > 2)) return undefined;
  if (roll === 2) return { steps, path, live: undefined };
  const live = isKeyedItem
    ? { name: valueAt(current, "name") ?? "", v: drawLiveValue(draw) }
    : drawLiveValue(draw);
  return { steps, path, live };
}

/**
 * The keys or indexes below a value that can be edited. A list item's name is excluded, because it
 * identifies the item.
 */
function childSteps(current: Json, { isKeyedItem }: Position): readonly PathSegment[] {
  if (!isJsonObject(current)) return namedItemIndexes(current);
  return Object.keys(current).filter((key) => !isKeyedItem || key !== "name");
}

function fieldElement(name: string): PathElement {
  return { kind: "field", name };
}

function itemElement(list: Json, index: number): PathElement {
  return { kind: "key", keys: new Map([["name", valueAt(list, index, "name") ?? ""]]) };
}

/** The indexes of a list, if all its items have a name. */
function namedItemIndexes(value: Json): readonly number[] {
  const names = isJsonList(value) ? value.map((item) => valueAt(item, "name")) : [];
  return names.every((name) => typeof name === "string") ? [...names.keys()] : [];
}

function drawLiveValue(draw: Draw): Json {
  return draw(() =>
    fc.oneof(fc.constantFrom(...STRING_VALUES), fc.constantFrom(...NON_STRING_VALUES)),
  );
}
