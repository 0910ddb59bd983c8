import {
  COMPARATORS,
  type Expression,
  type ExpressionPath,
  type ExpressionPathStep,
  type Operand,
  pathFromKeys,
} from "./expression.ts";
import { ExpressionError, type Token, tokenize } from "./tokens.ts";

/**
 * A parse result. `what` is an error message that follows the name of the configuration key: `is
 * missing a value at character 7`.
 */
type ParsedText<Value> =
  { readonly ok: true; readonly value: Value } | { readonly ok: false; readonly what: string };

/** Limits on an expression's length and on the nesting of parentheses and `!`. */
const LENGTH_MAX = 1000;
const DEPTH_MAX = 16;

/**
 * Parses a health expression such as `status.phase == "Ready" && status.replicas >= spec.replicas`.
 *
 * Operands are paths, strings, numbers, `true` and `false`. Operators are `==`, `!=`, `<`, `<=`,
 * `>`, `>=`, `contains`, `in [a, b]`, `!`, `&&` and `||`, with parentheses and the calls in
 * `FUNCTIONS`. `!` negates a whole comparison. Expressions are never run as code.
 */
export function parseExpression(text: string): ParsedText<Expression> {
  return parseText(text, (parser) => parser.readOr(0));
}

/** Parses a path on its own: `status.conditions[type=Ready].status`. */
export function parseFieldPath(text: string): ParsedText<ExpressionPath> {
  return parseText(text, (parser) => parser.readPath());
}

function parseText<Value>(text: string, read: (parser: Parser) => Value): ParsedText<Value> {
  if (text.trim() === "") return { ok: false, what: "is empty" };
  if (text.length > LENGTH_MAX) {
    return { ok: false, what: `is longer than ${LENGTH_MAX} characters` };
  }
  try {
    const parser = new Parser(text);
    const value = read(parser);
    parser.expectEnd();
    return { ok: true, value };
  } catch (error) {
    if (!(error instanceof ExpressionError)) throw error;
    return { ok: false, what: error.message };
  }
}

const FUNCTIONS = ["all", "any", "complete", "condition", "exists"] as const;

/** A recursive descent parser. It throws an `ExpressionError` at the first error. */
class Parser {
  readonly #text: string;
  readonly #tokens: readonly Token[];
  #index = 0;
  /** Inside `any` or `all`, where paths start at a list item. */
  #isInItem = false;

  constructor(text: string) {
    this.#text = text;
    this.#tokens = tokenize(text);
  }

  expectEnd(): void {
    if (this.#isSymbol("=")) this.#fail("uses = instead of ==");
    if (this.#peek() !== undefined) this.#fail("has an unexpected token");
  }

  readOr(depth: number): Expression {
    return this.#readParts("or", () => this.#readParts("and", () => this.#readUnary(depth)));
  }

  #readParts(kind: "and" | "or", readPart: () => Expression): Expression {
    const first = readPart();
    const parts = [first];
    while (this.#accept(kind === "and" ? "&&" : "||")) parts.push(readPart());
    return parts.length === 1 ? first : { kind, parts };
  }

  #readUnary(depth: number): Expression {
    if (depth > DEPTH_MAX) this.#fail("is nested too deeply");
    if (this.#accept("!")) return { kind: "not", inner: this.#readUnary(depth + 1) };
    const isCall = this.#peek()?.kind === "name" && this.#isSymbol("(", 1);
    if (!isCall && !this.#accept("(")) return this.#readComparison();
    const inner = isCall ? this.#readCall(depth) : this.readOr(depth + 1);
    this.#expect(")", "a closing parenthesis");
    return inner;
  }

  /** Reads a function's name, its opening parenthesis and its arguments. */
  #readCall(depth: number): Expression {
    const kind = FUNCTIONS.find((each) => each === this.#peek()?.text);
    if (kind === undefined) this.#fail(`calls a function other than ${FUNCTIONS.join(", ")}`);
    this.#index += 2;
    if (kind === "condition") return this.#readCondition();
    const path = this.readPath();
    if (kind === "exists" || kind === "complete") return { kind, path };
    this.#expect(",", "a comma");
    const wasInItem = this.#isInItem;
    this.#isInItem = true;
    const inner = this.readOr(depth + 1);
    this.#isInItem = wasInItem;
    return { kind, path, inner };
  }

  #readCondition(): Expression {
    const type = this.#take(["name", "string"], "a condition type").text;
    const list = pathFromKeys(this.#isInItem ? ["conditions"] : ["status", "conditions"]);
    const steps: ExpressionPathStep[] = [...list.steps, { kind: "item", key: "type", value: type }];
    return { kind: "condition", type, path: { text: `${list.text}[type=${type}]`, steps } };
  }

  #readComparison(): Expression {
    const left = this.#readOperand();
    const next = this.#peek();
    const operator = [...COMPARATORS, "in" as const].find((each) => each === next?.text);
    if (operator === undefined || next?.kind === "string") return { kind: "value", operand: left };
    this.#index += 1;
    if (operator === "in") return this.#readInList(left);
    return { kind: "comparison", operator, sides: { left, right: this.#readOperand() } };
  }

  /** Parses `a in [b, c]` as `a == b || a == c`. */
  #readInList(left: Operand): Expression {
    this.#expect("[", "a list");
    const parts: Expression[] = [];
    do {
      parts.push({
        kind: "comparison",
        operator: "==",
        sides: { left, right: this.#readOperand() },
      });
    } while (this.#accept(","));
    this.#expect("]", "a closing square bracket");
    return { kind: "or", parts };
  }

  #readOperand(): Operand {
    const next = this.#peek();
    if (next?.kind === "name" && next.text !== "true" && next.text !== "false") {
      return { kind: "path", path: this.readPath() };
    }
    const { kind, text } = this.#take(["name", "string", "number"], "a value");
    if (kind === "name") return { kind: "literal", value: text === "true" };
    return { kind: "literal", value: kind === "number" ? Number(text) : text };
  }

  /**
   * Reads field names joined by dots. Square brackets hold an index (`[0]`), a quoted name
   * (`["a.b/c"]`) or a list item selector (`[type=Ready]`, `[type="a.b/c"]`).
   */
  readPath(): ExpressionPath {
    const from = this.#peek()?.from;
    const steps: ExpressionPathStep[] = [];
    do {
      steps.push({ kind: "key", key: this.#take(["name"], "a field name").text });
      while (this.#accept("[")) {
        steps.push(this.#readBracketContent());
        this.#expect("]", "a closing square bracket");
      }
    } while (this.#accept("."));
    return { text: this.#text.slice(from, this.#peek(-1)?.to), steps };
  }

  #readBracketContent(): ExpressionPathStep {
    const { kind, text = "" } = this.#peek() ?? {};
    if (kind === "string" || (kind === "number" && /^\d{1,6}$/.test(text))) {
      this.#index += 1;
      return kind === "string"
        ? { kind: "key", key: text }
        : { kind: "index", index: Number(text) };
    }
    if (kind !== "name" || this.#peek(1)?.text !== "=" || this.#peek(2) === undefined) {
      this.#fail("is missing an index, a quoted name or name=value");
    }
    this.#index += 2;
    const value = this.#take(["name", "string", "number"], "a value").text;
    return { kind: "item", key: text, value };
  }

  #peek(ahead = 0): Token | undefined {
    return this.#tokens[this.#index + ahead];
  }

  #isSymbol(symbol: string, ahead = 0): boolean {
    const token = this.#peek(ahead);
    return token?.kind === "symbol" && token.text === symbol;
  }

  /** Consumes the next token if it is this symbol, and returns whether it did. */
  #accept(symbol: string): boolean {
    if (!this.#isSymbol(symbol)) return false;
    this.#index += 1;
    return true;
  }

  #expect(symbol: string, description: string): void {
    if (!this.#accept(symbol)) this.#fail(`is missing ${description}`);
  }

  #take(kinds: readonly Token["kind"][], description: string): Token {
    const token = this.#peek();
    if (token === undefined || !kinds.includes(token.kind)) this.#fail(`is missing ${description}`);
    this.#index += 1;
    return token;
  }

  /** Throws an error at the next token. */
  #fail(what: string): never {
    const token = this.#peek();
    const position = token === undefined ? "at the end" : `at character ${token.from + 1}`;
    throw new ExpressionError(`${what} ${position}`);
  }
}
