import { compareUtf16 } from "../../../src/core/model/base/text.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  numberAt,
  textAt,
  valueAt,
} from "../../../src/core/model/object/json.ts";
import { marshalGoJson } from "../schema/scalars/go-format.ts";
import { ageCell, type Column, column, NAME_COLUMN } from "./cells/column.ts";
import { ageSince, humanDuration } from "./cells/human-duration.ts";

const RFC_3339 = /^\d{4}-\d\d-\d\d[Tt]\d\d:\d\d:\d\d(?:\.\d+)?(?:[Zz]|[-+]\d\d:\d\d)$/;

/** The columns of a CRD that declares none. */
const DEFAULT_COLUMNS: readonly Column[] = [
  NAME_COLUMN,
  column("Age", ageCell("metadata", "creationTimestamp"), { type: "date" }),
];

/**
 * All columns of `kubectl get` for one version of a CRD, from its `additionalPrinterColumns`.
 * @see https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definitions/#additional-printer-columns
 */
export function columnsOfCrd(versionEntry: JsonObject): readonly Column[] {
  const printerColumns = listAt(versionEntry, "additionalPrinterColumns");
  return printerColumns.length === 0
    ? DEFAULT_COLUMNS
    : [NAME_COLUMN, ...printerColumns.map(columnOf)];
}

function columnOf(printerColumn: Json): Column {
  const path = textAt(printerColumn, "jsonPath") ?? "";
  const type = textAt(printerColumn, "type") ?? "string";
  const pathSteps = parseJsonPath(path);
  const description = textAt(printerColumn, "description") ?? "";
  return {
    name: textAt(printerColumn, "name") ?? "",
    type,
    format: textAt(printerColumn, "format") ?? "",
    description:
      description === ""
        ? `Custom resource definition column (in JSONPath format): ${path}`
        : description,
    priority: numberAt(printerColumn, "priority") ?? 0,
    cell: (object, now) => {
      const [match] = pathSteps === undefined ? [] : findByPath(object, pathSteps);
      return match === undefined ? null : cellOf(match, { type, now });
    },
  };
}

function cellOf(value: Json, { type, now }: { type: string; now: number }): Json {
  switch (type) {
    case "string":
      return formatString(value);
    case "integer":
      return typeof value === "number" ? Math.trunc(value) : null;
    case "number":
      return typeof value === "number" ? value : null;
    case "boolean":
      return typeof value === "boolean" ? value : null;
    case "date":
      return typeof value === "string" ? formatAge(value, now) : null;
    default:
      return null;
  }
}

function formatString(value: Json): string {
  return typeof value === "string" ? value : marshalGoJson(value);
}

function formatAge(text: string, now: number): string {
  if (text === "") return ageSince(undefined, now);
  return RFC_3339.test(text) ? humanDuration(now - Date.parse(text)) : "<invalid>";
}

/** One step of a JSON path. */
type PathStep =
  | { readonly kind: "field"; readonly name: string }
  | { readonly kind: "wildcard" }
  /** As in Python: a negative bound counts from the end, and `to` is excluded. */
  | { readonly kind: "slice"; readonly from: number | undefined; readonly to: number | undefined }
  | { readonly kind: "index"; readonly index: number }
  | { readonly kind: "filter"; readonly filter: PathFilter };

interface PathFilter {
  readonly left: Operand;
  /** `exists` when the filter has no comparison. */
  readonly operator: "==" | "!=" | "<" | "<=" | ">" | ">=" | "exists";
  readonly right: Operand;
}

/** A path relative to the item, or a literal. */
type Operand =
  | { readonly kind: "path"; readonly steps: readonly PathStep[] }
  | { readonly kind: "literal"; readonly value: Json };

// The syntax of each kind of path step.
const FIELD = /^\.((?:[^.[\]\\ ]|\\.)+)/;
const WILDCARD = /^(?:\.\*|\[\*\])/;
const QUOTED = /^\[(?:'((?:[^'\\]|\\.)*)'|"((?:[^"\\]|\\.)*)")\]/;
const INDEX = /^\[(-?\d+)\]/;
const SLICE = /^\[(-?\d*):(-?\d*)\]/;
const FILTER = /^\[\?\(((?:[^"'()]|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*')*)\)\]/;
const OPERATOR = /==|!=|<=|>=|<|>/;

/**
 * Parses the JSONPath subset of CRD columns: `.spec.a`, `['x']`, `[0]`, `[-1:]`, `[*]`,
 * `[?(@.type=="Ready")].status`. Returns `undefined` for anything else, such as `..name`.
 *
 * @see https://kubernetes.io/docs/reference/kubectl/jsonpath/
 */
function parseJsonPath(text: string): readonly PathStep[] | undefined {
  const pathSteps: PathStep[] = [];
  let remaining = text.trim();
  while (remaining !== "") {
    const match = readStep(remaining);
    if (match === undefined) return undefined;
    pathSteps.push(match.step);
    remaining = remaining.slice(match.length);
  }
  return pathSteps;
}

interface ParsedStep {
  readonly step: PathStep;
  readonly length: number;
}

function readStep(text: string): ParsedStep | undefined {
  const wildcard = WILDCARD.exec(text);
  if (wildcard !== null) return { step: { kind: "wildcard" }, length: wildcard[0].length };
  const field = FIELD.exec(text);
  if (field !== null) return fieldStep(field[0], field[1] ?? "");
  const quoted = QUOTED.exec(text);
  if (quoted !== null) return fieldStep(quoted[0], quoted[1] ?? quoted[2] ?? "");
  return readSubscript(text);
}

function fieldStep(matchedText: string, name: string): ParsedStep {
  return { step: { kind: "field", name: unescapeText(name) }, length: matchedText.length };
}

/** Parses an index, slice or filter. */
function readSubscript(text: string): ParsedStep | undefined {
  const index = INDEX.exec(text);
  if (index !== null) {
    return { step: { kind: "index", index: Number(index[1]) }, length: index[0].length };
  }
  const slice = SLICE.exec(text);
  if (slice !== null) {
    const [matchedText, from = "", to = ""] = slice;
    return {
      step: { kind: "slice", from: parseBound(from), to: parseBound(to) },
      length: matchedText.length,
    };
  }
  const filterMatch = FILTER.exec(text);
  const filter = readFilter(filterMatch?.[1] ?? "");
  if (filterMatch === null || filter === undefined) return undefined;
  return { step: { kind: "filter", filter }, length: filterMatch[0].length };
}

function parseBound(text: string): number | undefined {
  return text === "" ? undefined : Number(text);
}

function readFilter(text: string): PathFilter | undefined {
  const match = OPERATOR.exec(text);
  const [operator = ""] = match ?? [];
  const operatorIndex = match?.index ?? text.length;
  const left = readOperand(text.slice(0, operatorIndex));
  // A filter without an operator ignores its right operand, so `true` is only a placeholder.
  const right = readOperand(match === null ? "true" : text.slice(operatorIndex + operator.length));
  if (left === undefined || right === undefined) return undefined;
  return { left, operator: operatorOf(operator), right };
}

function operatorOf(text: string): PathFilter["operator"] {
  switch (text) {
    case "==":
    case "!=":
    case "<":
    case "<=":
    case ">":
    case ">=":
      return text;
    default:
      return "exists";
  }
}

function readOperand(source: string): Operand | undefined {
  const text = source.trim();
  if (text.startsWith("@")) {
    const pathSteps = parseJsonPath(text.slice(1));
    return pathSteps === undefined ? undefined : { kind: "path", steps: pathSteps };
  }
  const value = readValue(text);
  return value === undefined ? undefined : { kind: "literal", value };
}

function readValue(text: string): Json | undefined {
  if (/^(?:"[^]*"|'[^]*')$/.test(text)) return unescapeText(text.slice(1, -1));
  if (/^-?\d+(?:\.\d+)?$/.test(text)) return Number(text);
  if (text === "true" || text === "false") return text === "true";
  return undefined;
}

function unescapeText(text: string): string {
  return text.replaceAll(/\\(.)/gs, "$1");
}

/** All values that a JSON path matches, in order. */
function findByPath(value: Json, pathSteps: readonly PathStep[]): readonly Json[] {
  let matches: readonly Json[] = [value];
  for (const step of pathSteps) matches = matches.flatMap((each) => applyStep(each, step));
  return matches;
}

function applyStep(value: Json, step: PathStep): readonly Json[] {
  if (step.kind === "field") {
    const child = valueAt(value, step.name);
    return child === null || child === undefined ? [] : [child];
  }
  if (step.kind === "wildcard" && isJsonObject(value)) return Object.values(value);
  return isJsonList(value) ? selectItems(value, step) : [];
}

function selectItems(
  list: readonly Json[],
  step: Exclude<PathStep, { kind: "field" }>,
): readonly Json[] {
  switch (step.kind) {
    case "wildcard":
      return list;
    case "index": {
      const item = list.at(step.index);
      return item === undefined ? [] : [item];
    }
    case "slice":
      return list.slice(step.from, step.to);
    case "filter":
      return list.filter((item) => matchesFilter(item, step.filter));
  }
}

function matchesFilter(item: Json, { left, operator, right }: PathFilter): boolean {
  const [a] = left.kind === "path" ? findByPath(item, left.steps) : [left.value];
  if (operator === "exists") return a !== undefined;
  const [b] = right.kind === "path" ? findByPath(item, right.steps) : [right.value];
  if (a === undefined || b === undefined) return false;
  return satisfies(operator, compareValues(a, b));
}

/** Returns the sort order, or `undefined` if the types differ. */
function compareValues(a: Json, b: Json): number | undefined {
  if (typeof a === "number" && typeof b === "number") return a - b;
  if (typeof a === "boolean" && typeof b === "boolean") return Number(a) - Number(b);
  if (typeof a !== "string" || typeof b !== "string") return undefined;
  return compareUtf16(a, b);
}

function satisfies(
  operator: Exclude<PathFilter["operator"], "exists">,
  order: number | undefined,
): boolean {
  if (order === undefined) return operator === "!=";
  switch (operator) {
    case "==":
      return order === 0;
    case "!=":
      return order !== 0;
    case "<":
      return order < 0;
    case "<=":
      return order <= 0;
    case ">":
      return order > 0;
    case ">=":
      return order >= 0;
  }
}
