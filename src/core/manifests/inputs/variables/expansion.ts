import { utf8Size } from "../../../model/base/encoding.ts";
import type { Problem } from "../../../model/base/problem.ts";
import { trim } from "./trimming.ts";

/** The value of a variable; `undefined` when it is not set. */
export type VariableLookup = (name: string, hasDefault: boolean) => string | undefined;

interface Options {
  readonly depth?: number;
  /** Follow Flux even where a shell would do otherwise. See `Profile.substitution`. */
  readonly isExact?: boolean;
  /** The escapes of this part of an expression. By default only `$$`. */
  readonly escapes?: keyof typeof OPENINGS;
  /** Called with the result of each top-level expression or `$$`, after its `lookup` calls. */
  readonly onExpression?: (text: string) => void;
}

export interface Expansion {
  readonly text: string;
  readonly errors: readonly Omit<Problem, "where">[];
}

export const VARIABLE_NAME = /^[A-Za-z_]\w*$/;

/** How deeply expressions may be nested in other expressions. */
const DEPTH_MAX = 16;

/** The limit on the expanded text. Nested replacements could otherwise grow exponentially. */
const LENGTH_MAX = 4 * 1024 * 1024;
const TOO_LONG: Expansion = {
  text: "",
  errors: [{ what: "the variables expand to more than 4 MiB", expected: "shorter values" }],
};

/** What starts an expression or an escape. */
const OPENINGS = { none: /\$\{/g, dollar: /\$[${]/g, all: /\$[${]|\\[/\\]/g } as const;

/** The expression that is being evaluated. */
interface Scope {
  readonly lookup: VariableLookup;
  readonly depth: number;
  readonly isExact: boolean;
}

const ESCAPE_HINT = "$${…} to keep the text as it is";

/**
 * Replaces `${…}` expressions by the rules of Flux. `$name` is left alone, `$$` stands for `$`, and
 * values are not expanded again.
 *
 * @see https://fluxcd.io/flux/components/kustomize/kustomizations/#post-build-variable-substitution
 */
export function expand(
  template: string,
  lookup: VariableLookup,
  { depth = 0, isExact = false, escapes = "dollar", onExpression }: Options = {},
): Expansion {
  const parts: Expansion[] = [];
  const opening = new RegExp(OPENINGS[escapes]);
  let consumedLength = 0;
  let expandedLength = 0;
  for (let match = opening.exec(template); match !== null; match = opening.exec(template)) {
    const isEscape = match[0] !== "${";
    const end = isEscape ? match.index + 1 : findClosingBrace(template, opening.lastIndex);
    if (end === undefined) return invalid("a variable expression has no closing brace");
    const part = isEscape
      ? literal(match[0].slice(1))
      : evaluate(template.slice(opening.lastIndex, end), { lookup, depth, isExact });
    expandedLength += part.text.length;
    if (part === TOO_LONG || expandedLength > LENGTH_MAX) return TOO_LONG;
    onExpression?.(part.text);
    parts.push(literal(template.slice(consumedLength, match.index)), part);
    consumedLength = end + 1;
    opening.lastIndex = consumedLength;
  }
  return {
    text: parts.map(({ text }) => text).join("") + template.slice(consumedLength),
    errors: parts.flatMap(({ errors }) => errors),
  };
}

/** The template with a letter in place of each top-level expression. Its escapes are kept. */
export function withoutExpressions(template: string): string {
  let text = "";
  let consumedLength = 0;
  for (const { 0: opening, index } of template.matchAll(OPENINGS.dollar)) {
    if (opening !== "${" || index < consumedLength) continue;
    text += `${template.slice(consumedLength, index)}x`;
    consumedLength = (findClosingBrace(template, index + 2) ?? template.length) + 1;
  }
  return text + template.slice(consumedLength);
}

function findClosingBrace(template: string, start: number): number | undefined {
  let openBraces = 1;
  for (let index = start; index < template.length; index += 1) {
    if (template.startsWith("${", index)) openBraces += 1;
    if (template[index] === "}") openBraces -= 1;
    if (openBraces === 0) return index;
  }
  return undefined;
}

function evaluate(expression: string, scope: Scope): Expansion {
  const { lookup, depth, isExact } = scope;
  if (depth > DEPTH_MAX) return invalid(`variables are nested more than ${DEPTH_MAX} levels deep`);
  const parts = splitExpression(expression, isExact);
  if (parts === undefined) return invalid("a variable expression has no valid name");
  const { name, isLength, operation, fallback } = parts;
  const value = lookup(name, fallback !== undefined);
  if (fallback !== undefined) {
    return value === undefined || value === "" ? expandArgument(fallback, scope) : literal(value);
  }
  if (value === undefined) return unset(name, isExact);
  if (isLength) return literal(String(utf8Size(value)));
  const result = operation.startsWith("/")
    ? replace(value, operation, scope)
    : transform(value, operation, scope);
  return result ?? invalid(`variable ${name} is used with an unsupported operator`);
}

interface ExpressionParts {
  readonly name: string;
  readonly isLength: boolean;
  /** The text after the name. */
  readonly operation: string;
  readonly fallback: string | undefined;
}

function splitExpression(expression: string, isExact: boolean): ExpressionParts | undefined {
  const [, lengthSign, name = "", operation = ""] = /^(#?)(\w+)(.*)$/s.exec(expression) ?? [];
  const isLength = lengthSign === "#";
  const isValidName = isExact ? name !== "" : VARIABLE_NAME.test(name);
  if (!isValidName || (isLength && operation !== "")) return undefined;
  // Flux takes `:?` and `:+` as defaults too.
  const defaultOperation = isExact ? /^(?::[-=?+]|=)(.*)$/s : /^(?::[-=]|=)(.*)$/s;
  return { name, isLength, operation, fallback: defaultOperation.exec(operation)?.[1] };
}

function expandArgument(
  text: string,
  { lookup, depth, isExact }: Scope,
  escapes: keyof typeof OPENINGS = isExact ? "none" : "dollar",
): Expansion {
  return expand(text, lookup, { depth: depth + 1, isExact, escapes });
}

function transform(value: string, operation: string, scope: Scope): Expansion | undefined {
  const [operator = ""] = /^(?:##?|%%?|:)/.exec(operation) ?? [];
  const argument = expandArgument(operation.slice(operator.length), scope);
  if (argument.errors.length > 0) return argument;
  let text: string | undefined;
  if (operator === "") text = changeCase(value, argument.text);
  else if (operator === ":") text = slice(value, argument.text);
  else text = trim(value, operator, argument.text);
  // Flux ignores a position or pattern that it cannot parse.
  if (operator !== "" && scope.isExact) text ??= value;
  return text === undefined ? undefined : literal(text);
}

function slice(value: string, range: string): string | undefined {
  const [, position, length] = /^([-+]?\d+)(?::(\d+))?$/.exec(range) ?? [];
  if (position === undefined) return undefined;
  return value.slice(Number(position)).slice(0, Number(length ?? value.length));
}

/** Replaces the first match (`/`), every match (`//`), a prefix (`/#`) or a suffix (`/%`). */
function replace(value: string, operation: string, scope: Scope): Expansion | undefined {
  const [operator = ""] = /^\/[/#%]?/.exec(operation) ?? [];
  const slash = findSeparator(operation, operator.length);
  if (slash === undefined || slash === operator.length) return undefined;
  // Flux takes several slashes in a row as one separator.
  const rest = operation.slice(slash).replace(scope.isExact ? /^\/+/ : /^\//, "");
  const search = expandArgument(operation.slice(operator.length, slash), scope, "all");
  const replacement = expandArgument(rest, scope, "all");
  const failure = [search, replacement].find(({ errors }) => errors.length > 0);
  if (failure !== undefined) return failure;
  if (operator === "/") return literal(value.replace(search.text, () => replacement.text));
  if (operator === "//") {
    const parts = value.split(search.text);
    const isTooLong = (parts.length - 1) * replacement.text.length > LENGTH_MAX;
    return isTooLong ? TOO_LONG : literal(parts.join(replacement.text));
  }
  // Flux does not replace a prefix or suffix with nothing.
  if (rest === "") return scope.isExact ? literal(value) : undefined;
  return literal(replaceAffix(value, operator, search.text, replacement.text));
}

/** The first slash that is neither escaped nor inside a nested expression. */
function findSeparator(operation: string, start: number): number | undefined {
  for (let index = start; index < operation.length; index += 1) {
    if (operation[index] === "/") return index;
    if (/^(?:\\[/\\]|\$\$)/.test(operation.slice(index, index + 2))) index += 1;
    else if (operation.startsWith("${", index)) {
      index = findClosingBrace(operation, index + 2) ?? operation.length;
    }
  }
  return undefined;
}

function replaceAffix(value: string, operator: string, affix: string, replacement: string): string {
  if (operator === "/#") {
    return value.startsWith(affix) ? replacement + value.slice(affix.length) : value;
  }
  return value.endsWith(affix) ? value.slice(0, value.length - affix.length) + replacement : value;
}

function changeCase(value: string, operation: string): string | undefined {
  if (operation === "") return value;
  if (operation === "^^") return value.toUpperCase();
  if (operation === ",,") return value.toLowerCase();
  if (operation === "^") return value.replace(/^./su, (first) => first.toUpperCase());
  return operation === "," ? value.replace(/^./su, (first) => first.toLowerCase()) : undefined;
}

function literal(text: string): Expansion {
  return { text, errors: [] };
}

function unset(name: string, isForFlux: boolean): Expansion {
  const setting = isForFlux ? ", children.allowUnsetVariables in the agent's configuration" : "";
  const expected = `a value in substitute.vars or substitute.from, a default as in \${${name}:=value}, \${${name}:=} for an empty one${setting}, or ${ESCAPE_HINT}`;
  return {
    text: "",
    errors: [{ what: `variable ${name} is not set`, expected, code: "UnsetVariable" }],
  };
}

function invalid(what: string): Expansion {
  const expected = `\${NAME}, \${NAME:=default}, \${NAME:position:length}, \${NAME/old/new}, or ${ESCAPE_HINT}`;
  return { text: "", errors: [{ what, expected }] };
}
