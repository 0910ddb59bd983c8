import { compareText } from "../../../../src/core/model/base/text.ts";
import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import { labelKeyErrors, labelValueErrors } from "../../base/name-syntax.ts";
import { badRequest, type StatusError } from "../../base/status-error.ts";

/** One term of a label selector. */
interface LabelRequirement {
  readonly key: string;
  readonly operator: "in" | "notin" | "exists" | "absent" | ">" | "<";
  /** The values to compare with, sorted. The list is empty for `exists` and `absent`. */
  readonly values: readonly string[];
}

/** Requirements that must all be met. */
type LabelSelector = readonly LabelRequirement[];

const INT64_MAX = 2n ** 63n - 1n;

export function matchesLabels(selector: LabelSelector, object: JsonObject): boolean {
  const labels = objectAt(object, "metadata", "labels") ?? {};
  return selector.every((requirement) => {
    const { key } = requirement;
    const value = Object.hasOwn(labels, key) ? labels[key] : undefined;
    return matchesRequirement(requirement, typeof value === "string" ? value : undefined);
  });
}

function matchesRequirement(
  { operator, values }: LabelRequirement,
  value: string | undefined,
): boolean {
  const isListed = value !== undefined && values.includes(value);
  switch (operator) {
    case "in":
      return isListed;
    case "notin":
      return !isListed;
    case "exists":
      return value !== undefined;
    case "absent":
      return value === undefined;
    case ">":
    case "<":
      return matchesComparison(value ?? "", { operator, bound: values[0] ?? "" });
  }
}

/** Whether the text is an integer that fits into 64 bits. */
function isInt64(text: string): boolean {
  if (!/^[-+]?\d+$/.test(text)) return false;
  const value = BigInt(text);
  return value <= INT64_MAX && value >= -INT64_MAX - 1n;
}

/** Evaluates `>` or `<`. A label that is not a 64-bit integer does not match. */
function matchesComparison(
  value: string,
  { operator, bound }: { operator: ">" | "<"; bound: string },
): boolean {
  if (!isInt64(value)) return false;
  const difference = BigInt(value) - BigInt(bound);
  return operator === ">" ? difference > 0n : difference < 0n;
}

/** The operator for each token. `a=b` is treated as `a in (b)`, and `a!=b` as `a notin (b)`. */
const OPERATORS: ReadonlyMap<LabelToken["kind"], LabelRequirement["operator"]> = new Map([
  ["in", "in"],
  ["=", "in"],
  ["==", "in"],
  ["notin", "notin"],
  ["!=", "notin"],
  [">", ">"],
  ["<", "<"],
] as const);

/**
 * Parses the `labelSelector` query parameter. An empty one selects everything.
 * @throws {StatusError} 400 with the API server's message.
 * @see https://kubernetes.io/docs/concepts/overview/working-with-objects/labels/#label-selectors
 */
export function parseLabelSelector(text: string): LabelSelector {
  const reader = new TokenReader(readLabelTokens(text));
  if (reader.skip("end")) return [];
  if (!startsRequirement(reader.next)) {
    throw unexpectedToken(reader.next, ", expected: !, identifier, or 'end of string'");
  }
  const requirements = [readRequirement(reader)];
  while (reader.skip(",")) {
    if (!startsRequirement(reader.next)) {
      throw unexpectedToken(reader.next, ", expected: identifier after ','");
    }
    requirements.push(readRequirement(reader));
  }
  if (reader.skip("end")) return requirements;
  throw unexpectedToken(reader.next, ", expected: ',' or 'end of string'");
}

class TokenReader {
  readonly #tokens: readonly LabelToken[];
  #position = 0;

  constructor(tokens: readonly LabelToken[]) {
    this.#tokens = tokens;
  }

  get next(): LabelToken {
    return this.#tokens[this.#position] ?? { kind: "end", text: "" };
  }

  take(): LabelToken {
    const token = this.next;
    this.#position += 1;
    return token;
  }

  /** Takes the next token if it is of this kind. */
  skip(kind: LabelToken["kind"]): boolean {
    const isMatch = this.next.kind === kind;
    if (isMatch) this.#position += 1;
    return isMatch;
  }
}

function startsRequirement(token: LabelToken): boolean {
  return isIdentifier(token) || token.kind === "!";
}

/** `in` and `notin` are ordinary identifiers where no operator is expected. */
function isIdentifier({ kind }: LabelToken): boolean {
  return kind === "identifier" || kind === "in" || kind === "notin";
}

function readRequirement(reader: TokenReader): LabelRequirement {
  const isAbsent = reader.skip("!");
  const word = reader.take();
  if (!isIdentifier(word)) throw parseError(unexpectedToken(word, ", expected: identifier"));
  const key = word.text;
  const errors = labelKeyErrors(key);
  if (errors.length > 0) throw parseError(invalidValueMessage("<nil>", key, errors));
  if (isAbsent) return { key, operator: "absent", values: [] };
  if (["end", ","].includes(reader.next.kind)) return { key, operator: "exists", values: [] };
  return readComparison(reader, key);
}

function readComparison(reader: TokenReader, key: string): LabelRequirement {
  const symbol = reader.take();
  const operator = OPERATORS.get(symbol.kind);
  if (operator === undefined) {
    throw parseError(unexpectedToken(symbol, ", expected: in, notin, =, ==, !=, gt, lt"));
  }
  const takesValueList = symbol.kind === "in" || symbol.kind === "notin";
  return validateRequirement({
    key,
    operator,
    values: takesValueList ? readValues(reader) : [readValue(reader)],
  });
}

function readValue(reader: TokenReader): string {
  if (["end", ","].includes(reader.next.kind)) return "";
  const word = reader.take();
  if (!isIdentifier(word)) throw parseError(unexpectedToken(word, ", expected: identifier"));
  return word.text;
}

/** Reads a parenthesized list. An omitted value is the empty string. */
function readValues(reader: TokenReader): readonly string[] {
  const open = reader.take();
  if (open.kind !== "(") throw parseError(unexpectedToken(open, " expected: '('"));
  const first = reader.next;
  if (!isIdentifier(first) && first.kind !== "," && first.kind !== ")") {
    throw parseError(unexpectedToken(first, ", expected: ',', ')' or identifier"));
  }
  const values = new Set<string>();
  do {
    values.add(isIdentifier(reader.next) ? reader.take().text : "");
  } while (reader.skip(","));
  const close = reader.take();
  if (close.kind !== ")") throw parseError(unexpectedToken(close, ", expected: ',' or ')'"));
  return [...values].toSorted(compareText);
}

function validateRequirement(requirement: LabelRequirement): LabelRequirement {
  const { key, operator, values } = requirement;
  const errors = values.flatMap((value, index) => {
    const field = `values[${String(index)}]`;
    const isNotInteger = (operator === ">" || operator === "<") && !isInt64(value);
    const valueErrors = labelValueErrors(value);
    return [
      ...(isNotInteger
        ? [
            invalidValueMessage(field, value, [
              "for 'Gt', 'Lt' operators, the value must be an integer",
            ]),
          ]
        : []),
      ...(valueErrors.length > 0
        ? [invalidValueMessage(`${field}[${key}]`, value, valueErrors)]
        : []),
    ];
  });
  const [firstError = ""] = errors;
  if (errors.length > 0) {
    throw parseError(errors.length === 1 ? firstError : `[${errors.join(", ")}]`);
  }
  return requirement;
}

function unexpectedToken({ text }: LabelToken, expected: string): StatusError {
  return badRequest(`found '${text}'${expected}`);
}

function invalidValueMessage(field: string, value: string, errors: readonly string[]): string {
  return `${field}: Invalid value: ${JSON.stringify(value)}: ${errors.join("; ")}`;
}

function parseError(cause: string | StatusError): StatusError {
  return badRequest(
    `unable to parse requirement: ${typeof cause === "string" ? cause : cause.message}`,
  );
}

interface LabelToken {
  readonly kind:
    | "identifier"
    | "in"
    | "notin"
    | "!"
    | "("
    | ")"
    | ","
    | "="
    | "=="
    | "!="
    | ">"
    | "<"
    | "end";
  /** The source text. It is empty for `end`. */
  readonly text: string;
}

/** Longest first, so that `==` is not read as `=`. */
const SYMBOLS = ["==", "!=", "=", "!", "(", ")", ",", ">", "<"] as const;

const WORD = /[^=!(),<> \t\r\n]+/;
const WHITESPACE = /[ \t\r\n]*/;

/** Tokenizes a label selector. The last token is always `end`. */
function readLabelTokens(text: string): readonly LabelToken[] {
  const tokens: LabelToken[] = [];
  let offset = matchLength(WHITESPACE, text, 0);
  while (offset < text.length) {
    const token = readToken(text, offset);
    tokens.push(token);
    offset += token.text.length;
    offset += matchLength(WHITESPACE, text, offset);
  }
  return [...tokens, { kind: "end", text: "" }];
}

function readToken(text: string, offset: number): LabelToken {
  const symbol = SYMBOLS.find((each) => text.startsWith(each, offset));
  if (symbol !== undefined) return { kind: symbol, text: symbol };
  const word = text.slice(offset, offset + matchLength(WORD, text, offset));
  return { kind: word === "in" || word === "notin" ? word : "identifier", text: word };
}

function matchLength(pattern: RegExp, text: string, offset: number): number {
  const sticky = new RegExp(pattern, "y");
  sticky.lastIndex = offset;
  return sticky.exec(text)?.[0].length ?? 0;
}
