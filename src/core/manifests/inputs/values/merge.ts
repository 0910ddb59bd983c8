// Merges `helm.valuesFrom` as Flux does, in `ChartValuesFromReferences`.
// See https://github.com/fluxcd/pkg/blob/main/chartutil/values.go

import type { Parsed, Problem } from "../../../model/base/problem.ts";
import { withoutTrailing } from "../../../model/base/text.ts";
import {
  isJsonObject,
  type Json,
  type JsonObject,
  type PathSegment,
} from "../../../model/object/json.ts";
import type { HelmSettings, ValuesReference } from "../../render/settings.ts";
import type { YamlDocument } from "../../yaml/document.ts";
import { listDocuments } from "../../yaml/parser.ts";
import { type Assignment, formatSetPath, parseAssignments } from "./set-syntax.ts";

/** The text that an entry of `helm.valuesFrom` refers to. */
export interface ReferencedText extends Pick<ValuesReference, "targetPath" | "literal"> {
  readonly where: string;
  readonly text: string;
  /** The real text is unknown, as may be those before it, so its path need not fit the values. */
  readonly isPlaceholder?: true;
  /** Called with each string and number of the text. Its result replaces the value. */
  readonly onValue?: ((value: string | number) => string | number) | undefined;
}

/**
 * A Helm value. It is mutable to give the same result as Flux. In Flux, merged maps share their
 * nested maps, and setting a `targetPath` changes those in place.
 */
type Node = string | number | bigint | boolean | null | Node[] | Mapping;
type Mapping = Map<string, Node>;

/**
 * The settings with the texts merged into `values`. Errors never quote a text, because it may be
 * secret.
 */
export function mergeReferencedValues(
  settings: HelmSettings,
  texts: readonly ReferencedText[],
): Parsed<HelmSettings> {
  const { valuesFrom: _, ...helm } = settings;
  const inlineValues = toMapping(helm.values);
  let result: Mapping = new Map();
  for (const referenced of texts) {
    const { where, text, targetPath, onValue } = referenced;
    if (targetPath === undefined) {
      const values = parseValues(text);
      if (values === undefined) return invalid(where, "is not valid", "a YAML mapping");
      result = merge(result, toMapping(values, onValue));
      continue;
    }
    result = merge(result, inlineValues);
    if (!assignAll(result, targetPath, referenced) && !referenced.isPlaceholder) {
      const expected = "literal: true, or the syntax of helm --set and a path through mappings";
      return invalid(where, `cannot be set at ${targetPath}`, expected);
    }
  }
  const integers: { readonly name: string; readonly value: string }[] = [];
  const values = toObject(merge(result, inlineValues), [], (path, integer) => {
    integers.push({ name: formatSetPath(path), value: String(integer) });
  });
  const parameters = [...integers, ...(helm.parameters ?? [])];
  return { ok: true, value: { ...helm, values, ...(integers.length > 0 && { parameters }) } };
}

/** Merges the documents of values files, and then assignments, as Helm does. `text` stands for `--set-file`. */
export function mergeValues(
  documents: readonly JsonObject[],
  parameters: readonly {
    readonly name: string;
    readonly value?: string;
    readonly text?: string;
    readonly forceString?: boolean | undefined;
  }[],
): JsonObject {
  const root = documents.map((each) => toMapping(each)).reduce(merge, new Map());
  for (const { name, value = "", text, forceString = false } of parameters) {
    for (const each of parseAssignments(`${name}=${value}`, forceString) ?? []) {
      const parsed = typeof each.value === "object" && each.value ? [...each.value] : each.value;
      assign(root, each.path, text ?? parsed);
    }
  }
  return toObject(root, [], () => undefined);
}

/**
 * Parses Helm values from the first YAML document only, as Flux does. Returns `undefined` unless
 * that document is empty or a valid mapping.
 */
export function parseValues(text: string): JsonObject | undefined {
  const [document] = listDocuments(text, 1, "go");
  return valuesOf(document);
}

/** The values in a document, or `undefined` unless it is empty or a valid mapping. */
export function valuesOf(
  document: Pick<YamlDocument, "value" | "problems"> | undefined,
): JsonObject | undefined {
  const isValid = (document?.problems ?? []).every(
    ({ isHarmless, repeatedKey }) => isHarmless === true || repeatedKey !== undefined,
  );
  const value = document?.value ?? {};
  return isValid && isJsonObject(value) ? value : undefined;
}

function invalid(where: string, what: string, expected: string): Parsed<never> {
  const problem: Problem = { where, what: `the text for helm.valuesFrom ${what}`, expected };
  return { ok: false, problems: [problem] };
}

function merge(base: Mapping, override: Mapping): Mapping {
  const merged = new Map(base);
  for (const [key, value] of override) {
    const baseValue = merged.get(key);
    const areMaps = value instanceof Map && baseValue instanceof Map;
    merged.set(key, areMaps ? merge(baseValue, value) : value);
  }
  return merged;
}

function assignAll(root: Mapping, path: string, referenced: ReferencedText): boolean {
  const { text, literal = false, onValue = (value: string | number) => value } = referenced;
  const isQuoted = /^(["']).*\1$|^["']$/s.test(text);
  const unquotedText = isQuoted ? withoutTrailing(text.replace(/^["']+/, ""), `"'`) : text;
  function toNode(value: Assignment["value"]): Node {
    if (typeof value === "string") return onValue(value);
    if (typeof value === "bigint") {
      const replaced = onValue(String(value));
      return replaced === String(value) ? value : replaced;
    }
    return typeof value === "object" && value !== null ? value.map(toNode) : value;
  }
  const assignments = literal
    ? parseAssignments(`${path}=`, true)?.map((each) => ({ ...each, value: text }))
    : parseAssignments(`${path}=${unquotedText}`, isQuoted);
  return assignments?.every((each) => assign(root, each.path, toNode(each.value))) ?? false;
}

/** Sets a value at a path. Returns false if Helm would fail on a parent of the wrong type. */
function assign(
  parent: Mapping | Node[],
  [step, ...rest]: readonly PathSegment[],
  value: Node,
): boolean {
  const [next] = rest;
  const emptyChild = typeof next === "number" ? [] : new Map<string, Node>();
  let child: Node | undefined;
  if (parent instanceof Map) {
    const key = String(step);
    child = parent.has(key) ? parent.get(key) : emptyChild;
    parent.set(key, next === undefined ? value : (child ?? null));
  } else {
    const index = Number(step);
    while (parent.length <= index) parent.push(null);
    child = parent[index] ?? emptyChild;
    if (typeof next === "string" && !(child instanceof Map)) child = emptyChild;
    parent[index] = next === undefined ? value : child;
  }
  if (typeof next === "number") return Array.isArray(child) && assign(child, rest, value);
  return next === undefined || (child instanceof Map && assign(child, rest, value));
}

function toMapping(values: JsonObject, onValue?: ReferencedText["onValue"]): Mapping {
  function toNode(value: Json): Node {
    if (isJsonObject(value)) return toMapping(value, onValue);
    if (value === null || typeof value === "boolean") return value;
    return typeof value === "object" ? value.map(toNode) : (onValue?.(value) ?? value);
  }
  return new Map(Object.entries(values).map(([key, value]) => [key, toNode(value)]));
}

/**
 * Converts back to JSON, and reports each integer set by `targetPath` to `onInteger`. Helm reads all
 * numbers in a values file as floats, so integers must also be passed with `--set`.
 */
function toObject(
  mapping: Mapping,
  parentPath: readonly PathSegment[],
  onInteger: (path: readonly PathSegment[], integer: bigint) => void,
): JsonObject {
  function toJson(node: Node, path: readonly PathSegment[]): Json {
    if (node instanceof Map) return toObject(node, path, onInteger);
    if (Array.isArray(node)) return node.map((item, index) => toJson(item, [...path, index]));
    if (typeof node !== "bigint") return node;
    onInteger(path, node);
    return Number(node);
  }
  return Object.fromEntries(
    [...mapping].map(([key, node]) => [key, toJson(node, [...parentPath, key])]),
  );
}
