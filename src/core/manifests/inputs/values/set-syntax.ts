// The syntax of Helm's `--set`. We cannot leave the parsing to Helm, because Flux applies each
// `targetPath` between the merges of `valuesFrom`, whereas Helm applies `--set` last. See
// https://github.com/helm/helm/blob/v4.2.0/pkg/strvals/parser.go

import type { PathSegment } from "../../../model/object/json.ts";

/** An integer is a `bigint`, because templates print Helm's `int64` and `float64` differently. */
type SetScalar = string | boolean | bigint | null;

export interface Assignment {
  readonly path: readonly PathSegment[];
  readonly value: SetScalar | readonly SetScalar[];
}

const INDEX_MAX = 65_536;
/** The limit for all indexes together, because an index of N may add N empty items to a list. */
const INDEX_SUM_MAX = 16 * INDEX_MAX;
const STEPS_MAX = 64;

const NAME = String.raw`(?:[^\\=[,.]|\\.)+`;
const STEP = new RegExp(String.raw`\[(\d+)\]|${NAME}`, "gs");
const KEY = String.raw`${NAME}(?:\[\d+\]|\.${NAME})*`;
const LIST = String.raw`\{((?:[^\\}]|\\.)*)\},?`;
const SCALAR = String.raw`(?!\{)((?:[^\\,]|\\.)*)(?:,|\\?$)`;
const ASSIGNMENT = new RegExp(`(${KEY})=(?:${LIST}|${SCALAR})`, "gsy");

/**
 * Parses text such as `a.b[0]=x,c={1,2}`. Returns `undefined` if it is invalid.
 *
 * @param isString Whether all values are strings, as with `--set-string`.
 */
export function parseAssignments(
  text: string,
  isString: boolean,
): readonly Assignment[] | undefined {
  const matches = [...text.matchAll(ASSIGNMENT)];
  if (matches.reduce((sum, [match]) => sum + match.length, 0) < text.length) return undefined;
  function read(escaped: string): SetScalar {
    return isString ? unescaped(escaped) : parseSetScalar(unescaped(escaped));
  }
  const assignments = matches.map(([, key = "", list, scalar = ""]) => ({
    path: Array.from(key.matchAll(STEP), ([name, index]) =>
      index === undefined ? unescaped(name) : Number(index),
    ),
    value: list === undefined ? read(scalar) : itemsOf(list).map(read),
  }));
  const indexes = assignments.flatMap(({ path }) =>
    path.filter((step) => typeof step === "number"),
  );
  const isTooLarge =
    assignments.some(({ path }) => path.length > STEPS_MAX) ||
    indexes.some((index) => index > INDEX_MAX) ||
    indexes.reduce((sum, index) => sum + index, 0) > INDEX_SUM_MAX;
  return isTooLarge ? undefined : assignments;
}

/** Writes a path as the key of `--set`. */
export function formatSetPath(path: readonly PathSegment[]): string {
  return path
    .map((step) => (typeof step === "number" ? `[${step}]` : `.${escapeSetText(step)}`))
    .join("")
    .slice(1);
}

function escapeSetText(text: string): string {
  return text.replaceAll(/[\\,.=[\]{}]/g, String.raw`\$&`);
}

function itemsOf(list: string): readonly string[] {
  return Array.from(`${list},`.matchAll(/((?:[^\\,]|\\.)*),/gs), ([, item = ""]) => item);
}

function unescaped(text: string): string {
  return text.replaceAll(/\\(.)/gs, "$1");
}

function parseSetScalar(text: string): SetScalar {
  if (/^(?:true|false)$/i.test(text)) return text.toLowerCase() === "true";
  if (/^null$/i.test(text)) return null;
  if (!/^(?:0|[1-9]\d*|[+-]\d+)$/.test(text)) return text;
  const integer = BigInt(text);
  return BigInt.asIntN(64, integer) === integer ? integer : text;
}
