import {
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
  Lexer,
  LineCounter,
  type Pair,
  Parser,
  parseDocument,
  type YAMLError,
} from "yaml";
import type { Parsed, Problem } from "../../base/problem.ts";
import { findPastedLines } from "../../manifest/yaml/pasted-text.ts";
import { isJsonObject, type Json, type Step } from "../../object/json.ts";

/** A YAML document as JSON, with the location of each value. */
export interface LocatedYaml {
  readonly json: Json;
  /** Whether the text has a value at this path. */
  has(path: readonly Step[]): boolean;
  /** `file:line:column` of the key at the path, or of its nearest existing parent. */
  keyPlace(path: readonly Step[]): string;
  /** The location of the value, or of the key if there is no value. */
  valuePlace(path: readonly Step[]): string;
}

interface Place {
  readonly key: number;
  readonly value: number;
}

interface Walk {
  readonly at: (offset: number) => string;
  readonly places: Map<string, Place>;
  readonly problems: Problem[];
}

const FAULTS: ReadonlyMap<string, { readonly what: string; readonly expected: string }> = new Map([
  ["DUPLICATE_KEY", { what: "duplicate key", expected: "unique keys" }],
  ["TAB_AS_INDENT", { what: "the line is indented with a tab", expected: "spaces" }],
  [
    "MULTIPLE_DOCS",
    { what: "a second document begins here", expected: "one document in the file" },
  ],
  [
    "TAG_RESOLVE_FAILED",
    { what: "the value has a YAML tag", expected: "a plain value, in quotes if it begins with !" },
  ],
]);

const SIZE_MAX = 1024 * 1024;
const DEPTH_MAX = 64;

/**
 * Parses one YAML 1.2 document, in which `off` and `yes` are strings. Errors never quote the text,
 * which may contain a secret. Aliases are rejected so that each stack's settings can be read in one
 * place.
 */
export function locateYaml(written: string, file: string): Parsed<LocatedYaml> {
  // A lone CR ends a line in YAML, but not for the library.
  const text = written.replaceAll(/\r(?!\n)/g, "\n");
  function refuseFile(what: string, expected: string): Parsed<never> {
    return { ok: false, problems: [{ where: `${file}:1:1`, what, expected }] };
  }
  if (text.length > SIZE_MAX) return refuseFile("the file is too large", "at most 1 MiB");
  if (isNestedTooDeep(text, DEPTH_MAX)) {
    return refuseFile("the file is nested too deeply", `at most ${DEPTH_MAX} levels`);
  }
  const lines = new LineCounter();
  const document = parseDocument(text, { lineCounter: lines, prettyErrors: false, schema: "core" });
  const walk: Walk = {
    at: (offset) => {
      const { line, col } = lines.linePos(offset);
      return `${file}:${Math.max(1, line)}:${Math.max(1, col)}`;
    },
    places: new Map(),
    problems: [],
  };
  const faults = [...document.errors, ...document.warnings];
  const pasted = findPastedLines(text, document).map(({ offset, what, expected }) => ({
    where: walk.at(offset),
    what,
    expected,
  }));
  if (pasted.length > 0) return { ok: false, problems: pasted };
  const json = readNode(document.contents, { path: [], key: 0 }, walk);
  const problems = [...walk.problems, ...faults.map((fault) => describeFault(fault, walk))];
  if (problems.length > 0) {
    return { ok: false, problems: firstPerLine(problems.toSorted(comparePlaces)) };
  }
  if (!isJsonObject(json)) return refuseFile("the file contains no keys", "a YAML mapping");
  return { ok: true, value: located(json, walk) };
}

function located(json: Json, walk: Walk): LocatedYaml {
  function placeOf(path: readonly Step[]): Place {
    for (let length = path.length; length > 0; length -= 1) {
      const place = walk.places.get(pathKey(path.slice(0, length)));
      if (place !== undefined) return place;
    }
    return { key: 0, value: 0 };
  }
  return {
    json,
    has: (path) => walk.places.has(pathKey(path)),
    keyPlace: (path) => walk.at(placeOf(path).key),
    valuePlace: (path) => walk.at(placeOf(path).value),
  };
}

interface Spot {
  readonly path: readonly Step[];
  /** Offset of the key, or of the list item. */
  readonly key: number;
}

function readNode(node: unknown, spot: Spot, walk: Walk): Json {
  walk.places.set(pathKey(spot.path), { key: spot.key, value: offsetOf(node) ?? spot.key });
  if (isMap(node)) {
    return Object.fromEntries(node.items.map((pair) => readPair(pair, spot, walk)));
  }
  if (isSeq(node)) {
    return node.items.map((item, index) =>
      readNode(item, { path: [...spot.path, index], key: offsetOf(item) ?? spot.key }, walk),
    );
  }
  if (isAlias(node)) {
    return refuse(
      offsetOf(node) ?? spot.key,
      "the value begins with *, which YAML reads as an alias",
      "quotes around it, or the value written out",
      walk,
    );
  }
  return isScalar(node) ? readScalar(node.value, offsetOf(node) ?? spot.key, walk) : null;
}

function readScalar(value: unknown, offset: number, walk: Walk): Json {
  if (value === null || typeof value === "string" || typeof value === "boolean") return value;
  if (typeof value === "number" && Number.isFinite(value)) return value;
  return refuse(
    offset,
    "the value has an unsupported type",
    "a string, a number, true or false",
    walk,
  );
}

function readPair(pair: Pair, spot: Spot, walk: Walk): readonly [string, Json] {
  const offset = offsetOf(pair.key) ?? spot.key;
  const name = isScalar(pair.key) ? pair.key.value : undefined;
  if (typeof name !== "string") {
    refuse(offset, "the key is not a string", "a string, quoted if necessary", walk);
    return ["", null];
  }
  return [name, readNode(pair.value, { path: [...spot.path, name], key: offset }, walk)];
}

function refuse(offset: number, what: string, expected: string, walk: Walk): null {
  walk.problems.push({ where: walk.at(offset), what, expected });
  return null;
}

/** The library's own messages quote the text, so they are not used. */
function describeFault(fault: YAMLError, walk: Walk): Problem {
  const words = FAULTS.get(fault.code) ?? {
    what: "invalid YAML syntax",
    expected:
      "consistent indentation, closed quotes and brackets, and quotes around values with special characters",
  };
  return { where: walk.at(fault.pos[0]), ...words };
}

/** One typo often causes several parser errors on the same line. */
function firstPerLine(problems: readonly Problem[]): readonly Problem[] {
  const seen = new Map<string, Problem>();
  for (const problem of problems) {
    const line = problem.where.replace(/:\d+$/, "");
    if (!seen.has(line)) seen.set(line, problem);
  }
  return [...seen.values()];
}

function offsetOf(node: unknown): number | undefined {
  return isNode(node) ? node.range?.[0] : undefined;
}

function pathKey(path: readonly Step[]): string {
  return JSON.stringify(path);
}

/** Sorts the errors of one file by line and column. */
export function comparePlaces(a: Problem, b: Problem): number {
  return orderOf(a.where) - orderOf(b.where);
}

function orderOf(where: string): number {
  const [, line, column] = /:(\d+):(\d+)$/.exec(where) ?? [];
  // A line has at most as many columns as the file has characters: 2^20.
  return Number(line ?? 0) * 2 ** 21 + Number(column ?? 0);
}

/**
 * Whether YAML text nests deeper than `depthMax` collections. Call this before `parseDocument`,
 * which recurses: if V8 runs out of stack while compiling a regular expression, it aborts the
 * process without an exception (seen with 2,000 open brackets on Node 20).
 */
function isNestedTooDeep(text: string, depthMax: number): boolean {
  const parser = new Parser();
  for (const lexeme of new Lexer().lex(text)) {
    // The parser advances only while its generator is consumed.
    Array.from(parser.next(lexeme));
    if (parser.stack.length > depthMax) return true;
  }
  return false;
}
