import { decodeBase64Bytes } from "../../model/base/encoding.ts";
import { findRe2Error, Regex } from "../../model/base/regex.ts";
// Import this module only dynamically, so that a configuration without CEL does not load the
// library.

import { Environment, type ParseResult } from "@marcbachmann/cel-js";
import { isJsonList, isJsonObject, type Json, type JsonObject } from "../../model/object/json.ts";
import type { CelRule } from "../health-rule.ts";
import { failed, OK, type Verdict, waiting } from "../verdict.ts";

/** These limits bound an evaluation's cost in advance, as the CEL library does not measure it. */
const LIMITS = { nodes: 250, depth: 40, loopDepth: 2, growingCalls: 2, steps: 250_000 };

const LOOP_METHODS: ReadonlySet<unknown> = new Set([
  "all",
  "exists",
  "exists_one",
  "filter",
  "map",
]);

/** The type of the name `base64`, under which Flux has cel-go's encoders. */
// oxlint-disable-next-line typescript/no-extraneous-class -- the library tells types apart by their class
class Base64 {}

const environment = new Environment({
  unlistedVariablesAreDyn: true,
  enableOptionalTypes: true,
  limits: { maxAstNodes: LIMITS.nodes, maxDepth: LIMITS.depth },
})
  .registerType("Base64", Base64)
  .registerConstant("base64", "Base64", new Base64())
  .registerFunction("Base64.decode(string): bytes", (_: Base64, text: string) => {
    const bytes = decodeBase64Bytes(text);
    if (bytes === undefined) throw new Error("invalid base64");
    return Uint8Array.from(bytes, (byte) => byte.charCodeAt(0));
  });

/** Replaces `matches`, which the library implements by backtracking and does not let us redefine. */
const LINEAR_MATCHES = "matchesInLinearTime";

const PATTERN_LENGTH_MAX = 512;

/** A call such as `list.all(item, condition)`. */
interface MethodCall {
  readonly name: unknown;
  readonly args: unknown;
  /** The node's name, receiver and arguments, in the syntax tree itself. */
  readonly parts: unknown[];
  /** The number of loops around the call, plus one if the call is itself a loop. */
  readonly depth: number;
}

interface Program {
  readonly run: ParseResult;
  readonly calls: readonly MethodCall[];
}

/** Why an expression cannot be used; `undefined` if it can. */
export function findCelError(expression: string): string | undefined {
  const program = compile(expression);
  return typeof program === "string" ? program : undefined;
}

/**
 * Compiles a rule. As in Flux, the first true expression decides, and an error such as a missing
 * field means that the object is not ready. Messages quote no values, which may be secret.
 *
 * @see https://github.com/fluxcd/pkg/blob/main/runtime/cel/status_evaluator.go
 */
export function compileCelRule(rule: CelRule): (object: JsonObject) => Verdict {
  const clauses = (
    [
      ["inProgress", waiting("RollingOut", "the health rule's cel.inProgress is true")],
      ["failed", failed("the health rule's cel.failed is true")],
      ["current", OK],
    ] as const
  ).flatMap(([key, verdict]) => {
    const expression = rule[key];
    return expression === undefined ? [] : [{ key, verdict, program: compile(expression) }];
  });
  return (object) => {
    for (const { key, verdict, program } of clauses) {
      const result = typeof program === "string" ? program : evaluate(program, object);
      if (result === true) return verdict;
      if (result !== false) return waiting("NotReady", `the health rule's cel.${key} ${result}`);
    }
    return waiting("NotReady", "the health rule's cel.current is false");
  };
}

/** Compiles an expression, or returns the message that says why it cannot be used. */
function compile(expression: string): Program | string {
  // The library's limits do not stop its recursion into unary operators.
  if (/(?:[!-]\s*){250}/.test(expression)) return "is not valid CEL (too many operators in a row)";
  const { error } = environment.check(expression);
  if (error !== undefined) return `is not valid CEL (${error.message.split("\n")[0]})`;
  const regexes = new Map<string, Regex>();
  const run = environment
    .clone()
    .registerFunction(
      `string.${LINEAR_MATCHES}(string): bool`,
      (text: string, pattern: string) => regexes.get(pattern)?.test(text) === true,
    )
    .parse(expression);
  const calls = findMethodCalls(run.ast, 0);
  for (const { args, parts } of calls.filter(({ name }) => name === "matches")) {
    const pattern = literalOf(args);
    if (pattern === undefined || pattern.length > PATTERN_LENGTH_MAX) {
      return `calls matches with something other than a literal of up to ${PATTERN_LENGTH_MAX} characters`;
    }
    const regexError = findRe2Error(pattern);
    if (regexError !== undefined) {
      return `calls matches with a pattern that is not valid in RE2 (${regexError})`;
    }
    regexes.set(pattern, new Regex(pattern));
    parts[0] = LINEAR_MATCHES;
  }
  return findCostError(calls) ?? { run, calls };
}

/** The first argument, if it is a string literal. */
function literalOf(args: unknown): string | undefined {
  const [first] = isList(args) ? args : [];
  const isLiteral = isNode(first) && first.op === "value";
  return isLiteral && typeof first.args === "string" ? first.args : undefined;
}

/**
 * Why the expression may be too expensive to evaluate; `undefined` if it is not. `map`, `bind` and
 * `join` can multiply the size of a value.
 */
function findCostError(calls: readonly MethodCall[]): string | undefined {
  if (calls.some(({ depth }) => depth > LIMITS.loopDepth)) {
    return `nests more than ${LIMITS.loopDepth} loops`;
  }
  const growingCalls = calls.filter(
    ({ name }) => name === "map" || name === "bind" || name === "join",
  );
  return growingCalls.length > LIMITS.growingCalls
    ? `has more than ${LIMITS.growingCalls} calls of map, join or bind`
    : undefined;
}

function isList(value: unknown): value is unknown[] {
  return Array.isArray(value);
}

function isNode(value: unknown): value is { readonly op: unknown; readonly args: unknown } {
  return typeof value === "object" && value !== null && "op" in value && "args" in value;
}

function findMethodCalls(node: unknown, outerDepth: number): readonly MethodCall[] {
  if (isList(node)) return node.flatMap((each) => findMethodCalls(each, outerDepth));
  if (!isNode(node)) return [];
  // `rcall` is the library's node for a method call.
  if (node.op !== "rcall" || !isList(node.args)) {
    return findMethodCalls(node.args, outerDepth);
  }
  const [name, receiver, args] = node.args;
  const depth = outerDepth + Number(LOOP_METHODS.has(name));
  return [
    { name, args, depth, parts: node.args },
    ...findMethodCalls(receiver, outerDepth),
    ...findMethodCalls(args, depth),
  ];
}

/**
 * Evaluates an expression for an object. Returns its boolean result, or a message that says why
 * there is none.
 */
function evaluate({ run, calls }: Program, object: JsonObject): boolean | string {
  const splitsText = calls.some(({ name }) => name === "split");
  const depth = Math.max(0, ...calls.map((each) => each.depth));
  if (findLargestLength(object, splitsText) ** depth > LIMITS.steps) {
    return "would take too long for this object";
  }
  try {
    const result: unknown = run(toCelMap(object));
    return typeof result === "boolean" ? result : "is neither true nor false";
  } catch {
    return "cannot be evaluated: a field is missing or has another type";
  }
}

/**
 * The length of the longest nested list, map or, optionally, string. No loop iterates more often.
 */
function findLargestLength(value: Json, includesStrings: boolean): number {
  if (typeof value === "string") return includesStrings ? value.length : 0;
  if (typeof value !== "object" || value === null) return 0;
  const items = isJsonList(value) ? value : Object.values(value);
  return items.reduce<number>(
    (longest, each) => Math.max(longest, findLargestLength(each, includesStrings)),
    items.length,
  );
}

function toCelMap(object: JsonObject): Record<string, unknown> {
  return Object.fromEntries(Object.entries(object).map(([key, each]) => [key, toCel(each)]));
}

/** Kubernetes reads a whole number as an `int`, which the library represents as a `bigint`. */
function toCel(value: Json): unknown {
  if (typeof value === "number") return Number.isInteger(value) ? BigInt(value) : value;
  if (isJsonList(value)) return value.map(toCel);
  return isJsonObject(value) ? toCelMap(value) : value;
}
