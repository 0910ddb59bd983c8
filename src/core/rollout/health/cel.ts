// Import this module only dynamically, so that a configuration without CEL does not load the
// library.

import { Environment, type ParseResult } from "@marcbachmann/cel-js";
import { decodeBase64Bytes } from "../../model/base/encoding.ts";
import { areTooComplex, findRe2Error, Regex } from "../../model/base/regex.ts";
import { isJsonList, isJsonObject, type Json, type JsonObject } from "../../model/object/json.ts";
import type { CelRule } from "../health-rule.ts";
import { failed, OK, type Verdict, waiting } from "../verdict.ts";
import { CelMeter, type CelNode, isList } from "./cel-meter.ts";
import { describeStepLimit, type ScriptRun } from "./script.ts";

const LIMITS = { maxAstNodes: 250, maxDepth: 40 };

/** The type of the name `base64`, under which Flux has cel-go's encoders. */
// oxlint-disable-next-line typescript/no-extraneous-class -- the library tells types apart by their class
class Base64 {}

const environment = new Environment({
  unlistedVariablesAreDyn: true,
  enableOptionalTypes: true,
  limits: LIMITS,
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

export type CompiledCelRule = (object: JsonObject, stepsMax: number) => ScriptRun;

/** Why an expression cannot be used; `undefined` if it can. */
export function findCelError(expression: string): string | undefined {
  const program = compile(expression, new CelMeter());
  return typeof program === "string" ? program : undefined;
}

/**
 * Compiles a rule. As in Flux, the first true expression decides, and an error such as a missing
 * field means that the object is not ready. Messages quote no values, which may be secret.
 *
 * @see https://github.com/fluxcd/pkg/blob/main/runtime/cel/status_evaluator.go
 */
export function compileCelRule(rule: CelRule): CompiledCelRule {
  const meter = new CelMeter();
  const clauses = (
    [
      ["inProgress", waiting("RollingOut", "the health rule's cel.inProgress is true")],
      ["failed", failed("the health rule's cel.failed is true")],
      ["current", OK],
    ] as const
  ).flatMap(([key, verdict]) => {
    const expression = rule[key];
    return expression === undefined ? [] : [{ key, verdict, program: compile(expression, meter) }];
  });
  function assess(variables: Record<string, unknown>, stepsMax: number): Verdict {
    for (const { key, verdict, program } of clauses) {
      const value = typeof program === "string" ? program : evaluate(program, variables);
      const result = meter.stepsLeft < 0 ? describeStepLimit(stepsMax) : value;
      if (result === true) return verdict;
      if (result !== false) return waiting("NotReady", `the health rule's cel.${key} ${result}`);
    }
    return waiting("NotReady", "the health rule's cel.current is false");
  }
  return (object, stepsMax) => {
    meter.stepsLeft = stepsMax;
    const verdict = assess(toCelMap(object), stepsMax);
    return { verdict, steps: stepsMax - meter.stepsLeft, isAtLimit: meter.stepsLeft < 0 };
  };
}

/** Compiles an expression, or returns the message that says why it cannot be used. */
function compile(expression: string, meter: CelMeter): ParseResult | string {
  // The library's limits do not stop its recursion into unary operators.
  if (/(?:[!-]\s*){250}/.test(expression)) return "is not valid CEL (too many operators in a row)";
  const { error } = environment.check(expression);
  if (error !== undefined) return `is not valid CEL (${error.message.split("\n")[0]})`;
  const regexes = new Map<string, Regex>();
  const run = environment
    .clone()
    .registerFunction(`string.${LINEAR_MATCHES}(string): bool`, (text: string, pattern: string) => {
      const regex = regexes.get(pattern);
      meter.charge(text.length * (regex?.instructionCount ?? 0));
      return regex?.test(text) === true;
    })
    .parse(expression);
  const nodes = listNodes(run.ast);
  // `rcall` is the library's node for a method call. Its parts are the name, the receiver and the arguments.
  const calls = nodes.flatMap(({ op, args }) =>
    op === "rcall" && isList(args) && args[0] === "matches" ? [args] : [],
  );
  if (areTooComplex(calls.map((parts) => literalOf(parts[2]) ?? ""))) {
    return "calls matches with patterns that are too slow together";
  }
  for (const parts of calls) {
    const pattern = literalOf(parts[2]);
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
  run.check();
  for (const node of nodes) meter.attach(node);
  return run;
}

/** The first argument, if it is a string literal. */
function literalOf(args: unknown): string | undefined {
  const [first] = isList(args) ? args : [];
  const isLiteral = isNode(first) && first.op === "value";
  return isLiteral && typeof first.args === "string" ? first.args : undefined;
}

function isNode(value: unknown): value is CelNode {
  return typeof value === "object" && value !== null && "op" in value && "args" in value;
}

function listNodes(node: unknown): readonly CelNode[] {
  if (isList(node)) return node.flatMap(listNodes);
  return isNode(node) ? [node, ...listNodes(node.args)] : [];
}

/**
 * Evaluates an expression for an object. Returns its boolean result, or a message that says why
 * there is none.
 */
function evaluate(run: ParseResult, variables: Record<string, unknown>): boolean | string {
  try {
    const result: unknown = run(variables);
    return typeof result === "boolean" ? result : "is neither true nor false";
  } catch {
    return "cannot be evaluated: a field is missing or has another type";
  }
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
