// Generates inputs from a parser's valid samples. Every input is a string: bytes are its Latin-1 characters.

import * as fc from "fast-check";
import {
  isJsonList,
  isJsonObject,
  type Json,
  parseJson,
} from "../../../src/core/model/object/json.ts";

const INHERITED_NAMES = ["__proto__", "constructor", "prototype", "toString", "valueOf"];

const FRAGMENTS = [
  ...Array.from("\0\t\n\r !\"#$%&'()*+,-./01:;<=>?@[\\]^_`{|}~aZ\u0080\u00a0\u00ff\u2028\ufeff"),
  "",
  "\ud800",
  "😀",
  "60",
  "-1",
  "1e999",
  "99999999999999999999",
  "null",
  "..",
  "%zz",
  "\n---\n",
  "&a ",
  "*a",
  "<<: ",
  "!!binary ",
  "${",
  "{{",
  "}}",
  "\u00ff\u00ff\u00ff\u00ff",
  ...INHERITED_NAMES,
];

const VALUES: readonly Json[] = [
  null,
  true,
  false,
  0,
  -1,
  0.5,
  1e308,
  "",
  [],
  [null],
  [[]],
  [{}],
  {},
  ...INHERITED_NAMES.flatMap((name) => [name, Object.fromEntries([[name, { isPolluted: true }]])]),
];

const fragment = fc.constantFrom(...FRAGMENTS);
// Without this, fast-check prefers small numbers, and so the start of each sample.
const position = fc.noBias(fc.nat(1_000_000));

const edit = fc.record({
  kind: fc.constantFrom("splice", "splice", "word", "repeat", "value", "value", "key", "remove"),
  at: position,
  length: fc.nat(3),
  text: fragment,
  value: fc.constantFrom(...VALUES),
});

type Edit = typeof edit extends fc.Arbitrary<infer Value> ? Value : never;

function editText(sample: string, { kind, at, length, text }: Edit): string {
  const words = [...sample.matchAll(/\w+/g)];
  const word = words[at % words.length];
  if (word !== undefined && (kind === "word" || kind === "key")) {
    return sample.slice(0, word.index) + text + sample.slice(word.index + word[0].length);
  }
  const start = at % (sample.length + 1);
  const [before, after] = [sample.slice(0, start), sample.slice(start + length)];
  if (kind === "repeat") return before + sample.slice(start, start + length).repeat(2) + after;
  if (kind === "remove") return length === 0 ? before : before + after;
  return before + text + after;
}

/** Edits one member of a JSON document, so that the input gets past the syntax check. */
function editJson(document: Json, change: Edit): Json {
  let remaining = change.at % Math.max(1, countMembers(document));
  function visit(value: Json): Json {
    if (!isJsonObject(value) && !isJsonList(value)) return value;
    const entries = Object.entries(value).flatMap(([key, member]): (readonly [string, Json])[] => {
      remaining -= 1;
      if (remaining !== -1) return [[key, visit(member)]];
      if (change.kind === "remove") return [];
      if (change.kind === "key") return [[INHERITED_NAMES[change.length] ?? "", member]];
      const isTextEdit = typeof member === "string" && change.kind !== "value";
      return [[key, isTextEdit ? editText(member, change) : change.value]];
    });
    return isJsonList(value) ? entries.map(([, item]) => item) : Object.fromEntries(entries);
  }
  return visit(document);
}

function countMembers(value: Json): number {
  if (typeof value !== "object" || value === null) return 0;
  return Object.values(value).reduce<number>((sum, each) => sum + 1 + countMembers(each), 0);
}

function applyEdit(sample: string, change: Edit): string {
  // One edit in seven treats JSON as plain text, so that its syntax gets damaged too.
  const document = /^[[{]/.test(sample) && change.at % 7 > 0 ? parseJson(sample) : undefined;
  return document === undefined
    ? editText(sample, change)
    : JSON.stringify(editJson(document, change));
}

/** Arbitrary text, and samples with up to three edits, which get further into a parser. */
export function damagedInputs(samples: readonly string[]): fc.Arbitrary<string> {
  const edited = fc
    .tuple(fc.constantFrom(...samples), fc.array(edit, { minLength: 1, maxLength: 3 }))
    .map(([sample, edits]) => edits.reduce(applyEdit, sample));
  return fc.oneof(
    { weight: 12, arbitrary: edited },
    fc.string({ unit: "binary-ascii" }),
    fc.string({ unit: fragment }),
    fc.json({ maxDepth: 2 }),
  );
}

/** A long input in short form: `unit` is repeated between `start` and `end`. */
export type Repetition = readonly [start: string, unit: string, end?: string];

/** Samples with a repeated piece, which can make a regular expression backtrack or a parser recurse. */
export function repetitions(samples: readonly string[]): fc.Arbitrary<Repetition> {
  return fc
    .tuple(
      fc.constantFrom(...samples),
      position,
      fc.nat(6),
      fragment,
      fc.constantFrom("", "\0", "!"),
    )
    .map(([sample, at, length, text, stop]) => {
      const start = at % sample.length;
      const unit = sample.slice(start, start + length) || text || " ";
      return [sample.slice(0, start), unit, stop + sample.slice(start)];
    });
}

export function expandRepetition([start, unit, end = ""]: Repetition, length: number): string {
  return start + unit.repeat(Math.max(0, length - start.length - end.length) / unit.length) + end;
}

/** Lists that are nested deeper than the call stack allows. */
export const DEEP_LISTS = "[".repeat(20_000) + "]".repeat(20_000);

/**
 * YAML that has billions of values once its aliases are expanded. The alias limit of the `yaml`
 * package does not catch it, because the values are empty lists.
 */
export const ALIAS_BOMB = Array.from(
  { length: 10 },
  (_, level) =>
    `a${level}: &a${level} [${(level === 0 ? "[]," : `*a${level - 1} ,`).repeat(10)}]\n`,
).join("");

export function lines(count: number, lineAt: (index: number) => string): string {
  return Array.from({ length: count }, (_, index) => `${lineAt(index)}\n`).join("");
}

/** A glob on which a backtracking matcher needs years to reject `LONG_NAME`. */
export const MANY_STARS = `${"a*".repeat(20)}b`;
export const LONG_NAME = "a".repeat(200);
