import {
  type Document,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  Lexer,
  LineCounter,
  type Pair,
  Parser,
  parseDocument,
  visit,
} from "yaml";
import { offsetOf, type YamlIssue } from "../../manifests/yaml/document.ts";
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

const INVALID_SYNTAX: YamlIssue = {
  what: "invalid YAML syntax",
  expected:
    "consistent indentation, closed quotes and brackets, and quotes around values with special characters",
};
const DUPLICATE_KEY: YamlIssue = { what: "duplicate key", expected: "unique keys" };

/** By the code of a YAML syntax error. The library's own messages are not used, because they quote the text. */
const SYNTAX_ERRORS: ReadonlyMap<string, YamlIssue> = new Map([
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
  const reader = new YamlReader(file, lines);
  for (const each of findPastedLines(text, document)) reader.report(each.offset, each);
  if (reader.problems.length > 0) return { ok: false, problems: reader.problems };

  const json = reader.read(document.contents, [], 0);
  for (const { code, pos } of [...document.errors, ...document.warnings]) {
    reader.report(pos[0], SYNTAX_ERRORS.get(code) ?? INVALID_SYNTAX);
  }
  reader.reportDuplicateKeys(document);
  const { problems } = reader;
  if (problems.length > 0) {
    return { ok: false, problems: firstPerLine(problems.toSorted(compareLocations)) };
  }
  if (!isJsonObject(json)) return rejectFile("the file contains no keys", "a YAML mapping");
  const value: LocatedYaml = {
    json,
    has: (path) => reader.has(path),
    keyLocation: (path) => reader.locate(path, "key"),
    valueLocation: (path) => reader.locate(path, "value"),
  };
  return { ok: true, value };
}

/** Converts YAML nodes to JSON, and collects their offsets and errors. */
class YamlReader {
  readonly problems: Problem[] = [];
  readonly #offsetsByPath = new Map<string, Offsets>();
  readonly #locationOf: (offset: number) => string;

  constructor(file: string, lines: LineCounter) {
    this.#locationOf = (offset) => {
      const { line, col } = lines.linePos(offset);
      return `${file}:${Math.max(1, line)}:${Math.max(1, col)}`;
    };
  }

  has(path: readonly PathSegment[]): boolean {
    return this.#offsetsByPath.has(JSON.stringify(path));
  }

  locate(path: readonly PathSegment[], part: keyof Offsets): string {
    const offset = path.length === 0 ? 0 : this.#offsetsByPath.get(JSON.stringify(path))?.[part];
    return offset === undefined ? this.locate(path.slice(0, -1), part) : this.#locationOf(offset);
  }

  report(offset: number, { what, expected }: YamlIssue): null {
    this.problems.push({ where: this.#locationOf(offset), what, expected });
    return null;
  }

  /** @param keyOffset The offset of the key, or of the list item. */
  read(node: unknown, path: readonly PathSegment[], keyOffset: number): Json {
    const offset = offsetOf(node) ?? keyOffset;
    this.#offsetsByPath.set(JSON.stringify(path), { key: keyOffset, value: offset });
    if (isHelmValuesPath(path)) return this.#readHelmValues(node, keyOffset);
    if (isMap(node)) {
      return Object.fromEntries(node.items.map((pair) => this.#readPair(pair, path, keyOffset)));
    }
    if (isSeq(node)) {
      return node.items.map((item, index) =>
        this.read(item, [...path, index], offsetOf(item) ?? keyOffset),
      );
    }
    if (isAlias(node)) {
      const what = "the value begins with *, which YAML reads as an alias";
      return this.report(offset, { what, expected: "quotes around it, or the value written out" });
    }
    const value = isScalar(node) ? node.value : null;
    if (value === null || typeof value === "string" || typeof value === "boolean") return value;
    if (typeof value === "number" && Number.isFinite(value)) return value;
    const what = "the value has an unsupported type";
    return this.report(offset, { what, expected: "a string, a number, true or false" });
  }

  #readHelmValues(node: unknown, keyOffset: number): Json {
    const { value, problems } = readHelmValues(node);
    for (const each of problems) this.report(each.offset, each);
    // Aliases can make the value deeper than the text.
    if (!isDeeperThan(DEPTH_MAX, value)) return value;
    const expected = `at most ${DEPTH_MAX} levels`;
    return this.report(keyOffset, { what: "the values are nested too deeply", expected });
  }

  #readPair(pair: Pair, path: readonly PathSegment[], parentOffset: number): [string, Json] {
    const offset = offsetOf(pair.key) ?? parentOffset;
    const name = isScalar(pair.key) ? pair.key.value : undefined;
    if (typeof name === "string") return [name, this.read(pair.value, [...path, name], offset)];
    const expected = "a string, quoted if necessary";
    return ["", this.report(offset, { what: "the key is not a string", expected })];
  }

  /** The `yaml` package's own check is off, because it takes quadratic time. */
  reportDuplicateKeys(document: Document): void {
    visit(document, {
      Map: (_, { items }) => {
        const names = new Set<unknown>();
        for (const key of items.map((pair) => pair.key).filter(isScalar)) {
          if (names.has(key.value)) this.report(offsetOf(key) ?? 0, DUPLICATE_KEY);
          names.add(key.value);
        }
      },
    });
  }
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
 * process without an exception (seen with 2,000 open brackets).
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
