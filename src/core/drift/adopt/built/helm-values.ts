import { scalarStringsOf } from "../../../manifests/inputs/secret-values.ts";
import {
  isEmptyValue,
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  listAt,
  membersOf,
  type PathSegment,
  valueAt,
} from "../../../model/object/json.ts";
import { formatPath } from "../../ownership/fields/path.ts";
import { planDocumentChange } from "../changes.ts";
import { followPath } from "../paths.ts";
import { splitChange, type ValueChange, withChange } from "../text/text-change.ts";
import { imageChangeOf, type RenderedField } from "./render-comparison.ts";
import { editSource, type SourceEdits, type SourceText } from "./source-edit.ts";

const DEPTH_MAX = 12;

/** The values that a chart's templates see. */
export interface ChartValues {
  /** The defaults of the chart and its dependencies, with all overrides applied. */
  readonly merged: Json;
  /** Some values are secret, so none may be copied into a file. */
  readonly hasSecrets: boolean;
}

interface ValueNode {
  readonly steps: readonly PathSegment[];
  readonly value: Json;
}

/**
 * Candidate edits of a Helm values file that would render the live value, the most likely first.
 */
export function* valuesEdits(
  driftedField: RenderedField,
  file: SourceText,
  values: ChartValues,
): SourceEdits {
  for (const change of valuesChanges(driftedField, file.documents[0]?.value ?? null, values)) {
    yield* editSource(file, change);
  }
}

/**
 * Candidate changes of `fileValues`, the content of the values file, best first. Each changes one
 * Helm value. A value scores 2 for each word that its path shares with the drifted field's path or
 * its object's kind and name, and -1 for each other word.
 */
export function* valuesChanges(
  driftedField: RenderedField,
  fileValues: Json,
  values: ChartValues,
): Generator<ValueChange> {
  const { id } = driftedField.object;
  const words = new Set(wordsOf(`${id.kind} ${id.name} ${formatPath(driftedField.path)}`));
  const candidates = [...nodesOf(values.merged, [])].flatMap((node) => {
    const score = wordsOf(node.steps.join(" ")).reduce(
      (sum, word) => sum + (words.has(word) ? 2 : -1),
      0,
    );
    return [
      // A value that appears in the rendered field is stronger evidence than a similar name.
      ...printedValueChanges(driftedField, node).map((change) => ({ change, score: score + 3 })),
      ...copiedBlockChanges(driftedField, node, values.merged).map((change) => ({ change, score })),
      ...rangedItemChanges(driftedField, node).map((change) => ({ change, score: score + 3 })),
    ];
  });
  for (const { change } of candidates.toSorted((a, b) => b.score - a.score)) {
    yield* toValuesFileChanges(change, fileValues, values);
  }
}

function* nodesOf(value: Json, steps: readonly PathSegment[]): Generator<ValueNode> {
  if (steps.length > 0) yield { steps, value };
  if (steps.length === DEPTH_MAX) return;
  for (const [step, member] of membersOf(value)) yield* nodesOf(member, [...steps, step]);
}

/** Splits a name into singular lower-case words: `podAnnotations` gives `pod` and `annotation`. */
function wordsOf(text: string): readonly string[] {
  return (text.match(/[A-Z]?[a-z]+|[A-Z]+/g) ?? []).map((word) =>
    word.toLowerCase().replace(/s$/, ""),
  );
}

/**
 * Candidate changes for the case that a template prints this Helm value as the whole drifted field,
 * or as part of it.
 */
function printedValueChanges(
  driftedField: RenderedField,
  { steps, value }: ValueNode,
): readonly ValueChange[] {
  const images = imageChangeOf(driftedField);
  if (value === "" || value === null) {
    // An empty tag defaults to the chart's appVersion.
    const isTag = images !== undefined && /tag$/i.test(String(steps.at(-1)));
    return isTag ? [{ kind: "set", steps, value: images.to.tag }] : [];
  }
  const [from, to] = firstDifferingLeaves(driftedField.rendered, driftedField.live);
  if (!isScalar(value) || !isScalar(from) || !isScalar(to)) return [];
  if (value === from) return [{ kind: "set", steps, value: to }];
  const text = findReplacementOf(String(from), String(to), String(value));
  if (text === undefined) return [];
  const parsedScalar = [Number(text), true, false].find(
    (each) => typeof each === typeof value && JSON.stringify(each) === text,
  );
  return [{ kind: "set", steps, value: parsedScalar ?? text }];
}

function isScalar(value: Json | undefined): value is string | number | boolean {
  return value !== undefined && typeof value !== "object";
}

/**
 * The first pair of scalars that differ. An atomic list such as `args` drifts as a whole, even if
 * only one item differs.
 */
function firstDifferingLeaves(
  from: Json | undefined,
  to: Json | undefined,
): readonly (Json | undefined)[] {
  if (typeof from !== "object" || from === null) return [from, to];
  const steps: readonly PathSegment[] = isJsonList(from) ? [...from.keys()] : Object.keys(from);
  const step = steps.find((each) => !isJsonEqual(valueAt(from, each), valueAt(to, each)));
  return step === undefined ? [] : firstDifferingLeaves(valueAt(from, step), valueAt(to, step));
}

/**
 * The substring that replaces `part` when `from` becomes `to`. For example, `app:1`, `app:2` and
 * `1` give `2`. Returns `undefined` if `from` and `to` differ elsewhere too.
 */
function findReplacementOf(from: string, to: string, part: string): string | undefined {
  for (let start = from.indexOf(part); start >= 0; start = from.indexOf(part, start + 1)) {
    const suffix = from.slice(start + part.length);
    if (!to.startsWith(from.slice(0, start))) return undefined;
    if (to.slice(start).endsWith(suffix)) return to.slice(start, to.length - suffix.length);
  }
  return undefined;
}

/**
 * Candidate changes for the case that a template copies this Helm value to the drifted field or one
 * of its parents, as with `toYaml .Values.resources`.
 */
function copiedBlockChanges(
  { object, path, live, next }: RenderedField,
  node: ValueNode,
  merged: Json,
): readonly ValueChange[] {
  const nameWords = wordsOf(String(node.steps.at(-1)));
  return path.flatMap((element, depth) => {
    if (element.kind !== "field") return [];
    const isNamedAlike = nameWords.includes(wordsOf(element.name).at(-1) ?? "");
    const isCopy =
      !isScalar(node.value) &&
      !isEmptyValue(node.value) &&
      isJsonEqual(node.value, followPath(object.body, path.slice(0, depth + 1)).value);
    if (!isNamedAlike && !isCopy) return [];
    const change = planDocumentChange(merged, node.steps, {
      path: path.slice(depth + 1),
      live,
      next,
    });
    if (typeof change === "string") return [];
    const changed = valueAt(withChange(merged, change), ...node.steps) ?? null;
    return isSameShape(node.value, changed) ? [change] : [];
  });
}

/**
 * Candidate changes for the case that a template ranges over this list of values, as for the hosts of
 * an Ingress, and the edit adds or removes one item. A new item is modelled on its neighbour.
 */
function rangedItemChanges(
  { object, change }: RenderedField,
  { steps, value: items }: ValueNode,
): readonly ValueChange[] {
  if (!isJsonList(items) || items.length === 0) return [];
  const [itemChange, ...others] = splitChange(object.body, change);
  const index = itemChange?.steps.at(-1);
  if (itemChange === undefined || others.length > 0 || typeof index !== "number") return [];
  const rendered = listAt(object.body, ...itemChange.steps.slice(0, -1));
  const neighbour = itemChange.kind === "remove" ? index : Math.max(index - 1, 0);
  const [source = null, printed = null] = [items[neighbour], rendered[neighbour]];
  const isPrinted = scalarStringsOf(source).some((each) => scalarStringsOf(printed).includes(each));
  if (rendered.length !== items.length || !isPrinted) return [];
  if (itemChange.kind === "remove") return [{ kind: "remove", steps: [...steps, index] }];
  if (itemChange.kind !== "insert") return [];
  const replacements = splitChange([printed], {
    kind: "set",
    steps: [0],
    value: itemChange.value,
  }).flatMap((each) =>
    each.kind === "set" ? [[valueAt([printed], ...each.steps), each.value] as const] : [],
  );
  const value = replaceScalars(source, new Map(replacements));
  return [{ kind: index === items.length ? "set" : "insert", steps: [...steps, index], value }];
}

function replaceScalars(value: Json, replacements: ReadonlyMap<Json | undefined, Json>): Json {
  if (isJsonList(value)) return value.map((item) => replaceScalars(item, replacements));
  if (!isJsonObject(value)) return replacements.get(value) ?? value;
  return Object.fromEntries(
    Object.entries(value).map(([key, member]) => [key, replaceScalars(member, replacements)]),
  );
}

function isSameShape(a: Json, b: Json): boolean {
  return (
    a === null ||
    b === null ||
    (isJsonObject(a) === isJsonObject(b) && isJsonList(a) === isJsonList(b))
  );
}

/**
 * Translates a change of the merged values into candidate changes of the values file. Helm merges
 * maps, replaces lists as a whole, and drops a default that is overridden with null.
 */
export function toValuesFileChanges(
  change: ValueChange,
  fileValues: Json,
  { merged, hasSecrets }: ChartValues,
): readonly ValueChange[] {
  const { steps } = change;
  const listDepth = steps.findIndex((step) => typeof step === "number");
  if (listDepth < 0 && change.kind !== "reorder") {
    if (change.kind !== "remove") return [change];
    return [
      ...(valueAt(fileValues, ...steps) === undefined ? [] : [change]),
      { kind: "set", steps, value: null },
    ];
  }
  const listSteps = listDepth < 0 ? steps : steps.slice(0, listDepth);
  const before = valueAt(merged, ...listSteps);
  if (isJsonEqual(valueAt(fileValues, ...listSteps), before)) return [change];
  if (hasSecrets && !isEmptyValue(before)) return [];
  const value = valueAt(withChange(merged, change), ...listSteps) ?? null;
  return [{ kind: "set", steps: listSteps, value }];
}
