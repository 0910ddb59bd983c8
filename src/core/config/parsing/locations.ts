import {
  type Document,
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
  visit,
  type YAMLError,
} from "yaml";
import { findPastedLines } from "../../manifests/yaml/pasted-text.ts";
import type { Parsed, Problem } from "../../model/base/problem.ts";
import {
  isDeeperThan,
  isJsonObject,
  type Json,
  type PathSegment,
} from "../../model/object/json.ts";
import { isHelmValuesPath, readHelmValues } from "./helm-values.ts";

/** A YAML document as JSON, with the location of each value. */
export interface LocatedYaml {
  readonly json: Json;
  /** Whether the text has a value at this path. Paths inside `helm.values` are not tracked. */
  has(path: readonly PathSegment[]): boolean;
  /** `file:line:column` of the key at the path, or of its nearest existing parent. */
  keyLocation(path: readonly PathSegment[]): string;
  /** Like `keyLocation`, but of the key's value if it has one. */
  valueLocation(path: readonly PathSegment[]): string;
}

interface Offsets {
  readonly key: number;
  readonly value: number;
}

interface WalkState {
  readonly locate: (offset: number) => string;
  readonly offsetsByPath: Map<string, Offsets>;
  readonly problems: Problem[];
}

const SYNTAX_ERRORS: ReadonlyMap<string, { readonly what: string; readonly expected: string }> =
  new Map([
    ["TAB_AS_INDENT", { what: "the line is indented with a tab", expected: "spaces" }],
    [
      "MULTIPLE_DOCS",
      { what: "a second document begins here", expected: "one document in the file" },
    ],
    [
      "TAG_RESOLVE_FAILED",
      {
        what: "the value has a YAML tag",
        expected: "a plain value, in quotes if it begins with !",
      },
    ],
  ]);

const SIZE_MAX = 1024 * 1024;
const DEPTH_MAX = 64;

/**
 * Parses one YAML 1.2 document, in which `off` and `yes` are strings. Errors never quote the text,
 * which may contain a secret. Aliases are rejected, so that each stack's settings are all in one
 * place. The exception is `helm.values`: it is read by Helm's rules, and may have aliases of
 * anchors that are defined inside it.
 */
export function parseLocatedYaml(rawText: string, file: string): Parsed<LocatedYaml> {
  // YAML treats a lone CR as a line break, but the `yaml` package does not.
  const text = rawText.replaceAll(/\r(?!\n)/g, "\n");
  function rejectFile(what: string, expected: string): Parsed<never> {
    return { ok: false, problems: [{ where: `${file}:1:1`, what, expected }] };
  }
  if (text.length > SIZE_MAX) return rejectFile("the file is too large", "at most 1 MiB");
  if (isNestedTooDeep(text, DEPTH_MAX)) {
    return rejectFile("the file is nested too deeply", `at most ${DEPTH_MAX} levels`);
  }
  const lines = new LineCounter();
  const document = parseDocument(text, {
    lineCounter: lines,
    prettyErrors: false,
    schema: "core",
    uniqueKeys: false,
  });
  const walk: WalkState = {
    locate: (offset) => {
      const { line, col } = lines.linePos(offset);
      return `${file}:${Math.max(1, line)}:${Math.max(1, col)}`;
    },
    offsetsByPath: new Map(),
    problems: [],
  };
  const syntaxErrors = [...document.errors, ...document.warnings];
  const pasteErrors = findPastedLines(text, document).map(({ offset, what, expected }) => ({
    where: walk.locate(offset),
    what,
    expected,
  }));
  if (pasteErrors.length > 0) return { ok: false, problems: pasteErrors };
  const json = readNode(document.contents, { path: [], keyOffset: 0 }, walk);
  const problems = [
    ...walk.problems,
    ...syntaxErrors.map((error) => describeSyntaxError(error, walk)),
    ...findDuplicateKeys(document, walk),
  ];
  if (problems.length > 0) {
    return { ok: false, problems: firstPerLine(problems.toSorted(compareLocations)) };
  }
  if (!isJsonObject(json)) return rejectFile("the file contains no keys", "a YAML mapping");
  return { ok: true, value: toLocatedYaml(json, walk) };
}

/** Finds duplicate keys. The `yaml` package's own check is off, because it takes quadratic time. */
function findDuplicateKeys(document: Document, { locate }: WalkState): readonly Problem[] {
  const problems: Problem[] = [];
  visit(document, {
    Map(_, { items }) {
      const names = new Set<unknown>();
      for (const { key } of items) {
        if (!isScalar(key)) continue;
        if (names.has(key.value)) {
          problems.push({
            where: locate(offsetOf(key) ?? 0),
            what: "duplicate key",
            expected: "unique keys",
          });
        }
        names.add(key.value);
      }
    },
  });
  return problems;
}

function toLocatedYaml(json: Json, walk: WalkState): LocatedYaml {
  function offsetsOf(path: readonly PathSegment[]): Offsets {
    for (let length = path.length; length > 0; length -= 1) {
      const offsets = walk.offsetsByPath.get(pathKey(path.slice(0, length)));
      if (offsets !== undefined) return offsets;
    }
    return { key: 0, value: 0 };
  }
  return {
    json,
    has: (path) => walk.offsetsByPath.has(pathKey(path)),
    keyLocation: (path) => walk.locate(offsetsOf(path).key),
    valueLocation: (path) => walk.locate(offsetsOf(path).value),
  };
}

interface Position {
  readonly path: readonly PathSegment[];
  /** Offset of the key, or of the list item. */
  readonly keyOffset: number;
}

function readNode(node: unknown, position: Position, walk: WalkState): Json {
  walk.offsetsByPath.set(pathKey(position.path), {
    key: position.keyOffset,
    value: offsetOf(node) ?? position.keyOffset,
  });
  if (isHelmValuesPath(position.path)) return readHelmValuesNode(node, position, walk);
  if (isMap(node)) {
    return Object.fromEntries(node.items.map((pair) => readPair(pair, position, walk)));
  }
  if (isSeq(node)) {
    return node.items.map((item, index) =>
      readNode(
        item,
        { path: [...position.path, index], keyOffset: offsetOf(item) ?? position.keyOffset },
        walk,
      ),
    );
  }
  if (isAlias(node)) {
    return reportError(
      offsetOf(node) ?? position.keyOffset,
      "the value begins with *, which YAML reads as an alias",
      "quotes around it, or the value written out",
      walk,
    );
  }
  return isScalar(node) ? readScalar(node.value, offsetOf(node) ?? position.keyOffset, walk) : null;
}

function readHelmValuesNode(node: unknown, position: Position, walk: WalkState): Json {
  const { value, problems } = readHelmValues(node);
  for (const { offset, what, expected } of problems) reportError(offset, what, expected, walk);
  // Aliases can make the value deeper than the text.
  if (!isDeeperThan(DEPTH_MAX, value)) return value;
  const expected = `at most ${DEPTH_MAX} levels`;
  return reportError(position.keyOffset, "the values are nested too deeply", expected, walk);
}

function readScalar(value: unknown, offset: number, walk: WalkState): Json {
  if (value === null || typeof value === "string" || typeof value === "boolean") return value;
  if (typeof value === "number" && Number.isFinite(value)) return value;
  return reportError(
    offset,
    "the value has an unsupported type",
    "a string, a number, true or false",
    walk,
  );
}

function readPair(pair: Pair, position: Position, walk: WalkState): readonly [string, Json] {
  const offset = offsetOf(pair.key) ?? position.keyOffset;
  const name = isScalar(pair.key) ? pair.key.value : undefined;
  if (typeof name !== "string") {
    reportError(offset, "the key is not a string", "a string, quoted if necessary", walk);
    return ["", null];
  }
  return [name, readNode(pair.value, { path: [...position.path, name], keyOffset: offset }, walk)];
}

function reportError(offset: number, what: string, expected: string, walk: WalkState): null {
  walk.problems.push({ where: walk.locate(offset), what, expected });
  return null;
}

/**
 * Describes a YAML syntax error. The library's own messages are not used, because they quote the
 * text.
 */
function describeSyntaxError(error: YAMLError, walk: WalkState): Problem {
  const message = SYNTAX_ERRORS.get(error.code) ?? {
    what: "invalid YAML syntax",
    expected:
      "consistent indentation, closed quotes and brackets, and quotes around values with special characters",
  };
  return { where: walk.locate(error.pos[0]), ...message };
}

/** Keeps the first error of each line, because one typo often causes several. */
function firstPerLine(problems: readonly Problem[]): readonly Problem[] {
  const firstByLine = new Map<string, Problem>();
  for (const problem of problems) {
    const line = problem.where.replace(/:\d+$/, "");
    if (!firstByLine.has(line)) firstByLine.set(line, problem);
  }
  return [...firstByLine.values()];
}

function offsetOf(node: unknown): number | undefined {
  return isNode(node) ? node.range?.[0] : undefined;
}

function pathKey(path: readonly PathSegment[]): string {
  return JSON.stringify(path);
}

/** Compares two errors of one file by line and column. */
export function compareLocations(a: Problem, b: Problem): number {
  return sortKeyOf(a.where) - sortKeyOf(b.where);
}

function sortKeyOf(where: string): number {
  const [, line, column] = /:(\d+):(\d+)$/.exec(where) ?? [];
  // 2^21 exceeds any column, because the file has at most 2^20 characters.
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
