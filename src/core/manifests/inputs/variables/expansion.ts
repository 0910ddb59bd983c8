/** The value of a variable; `undefined` when it is not set. */
export type Lookup = (name: string, hasDefault: boolean) => string | undefined;

interface Options {
  readonly depth?: number;
  /** Called with the result of each expression, after `lookup` has been called for its variables. */
  readonly onExpression?: (text: string) => void;
}

export interface Expansion {
  readonly text: string;
  readonly errors: readonly { readonly what: string; readonly expected: string }[];
}

export const VARIABLE_NAME = /^[A-Za-z_]\w*$/;

/** How deeply expressions may be nested in the defaults of other expressions. */
const DEPTH_MAX = 16;

const ESCAPE_HINT = "$${…} to keep the text as it is";

/**
 * Replaces `${…}` expressions by the rules of Flux. `$name` is left alone, `$$` stands for `$`, and values are not expanded again.
 *
 * @see https://fluxcd.io/flux/components/kustomize/kustomizations/#post-build-variable-substitution
 */
export function expand(
  template: string,
  lookup: Lookup,
  { depth = 0, onExpression }: Options = {},
): Expansion {
  const parts: Expansion[] = [];
  const opening = /\$[${]/g;
  let consumedLength = 0;
  for (let match = opening.exec(template); match !== null; match = opening.exec(template)) {
    const isEscape = match[0] === "$$";
    const end = isEscape ? match.index + 1 : findClosingBrace(template, opening.lastIndex);
    if (end === undefined) return invalid("a variable expression has no closing brace");
    const part = isEscape
      ? literal("$")
      : evaluate(template.slice(opening.lastIndex, end), lookup, depth);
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

function findClosingBrace(template: string, start: number): number | undefined {
  let openBraces = 1;
  for (let index = start; index < template.length; index += 1) {
    if (template.startsWith("${", index)) openBraces += 1;
    if (template[index] === "}") openBraces -= 1;
    if (openBraces === 0) return index;
  }
  return undefined;
}

function evaluate(expression: string, lookup: Lookup, depth: number): Expansion {
  if (depth > DEPTH_MAX) return invalid(`variables are nested more than ${DEPTH_MAX} levels deep`);
  const [, name, operation = ""] = /^([A-Za-z_]\w*)(.*)$/s.exec(expression) ?? [];
  if (name === undefined) return invalid("a variable expression has no valid name");
  const [, fallback] = /^(?::=|:-|=)(.*)$/s.exec(operation) ?? [];
  const value = lookup(name, fallback !== undefined);
  if (fallback !== undefined) {
    return value === undefined || value === ""
      ? expand(fallback, lookup, { depth: depth + 1 })
      : literal(value);
  }
  if (value === undefined) {
    const expected = `a value in substitute.vars or substitute.from, a default as in \${${name}:=value}, \${${name}:=} for an empty one, or ${ESCAPE_HINT}`;
    return { text: "", errors: [{ what: `variable ${name} is not set`, expected }] };
  }
  const operand = expand(operation, lookup, { depth: depth + 1 });
  const text = transform(value, operand.text);
  return text === undefined
    ? invalid(`variable ${name} is used with an unsupported operator`)
    : { text, errors: operand.errors };
}

function transform(value: string, operation: string): string | undefined {
  if (operation === "") return value;
  if (/^[,^]/.test(operation)) return changeCase(value, operation);
  if (/^[#%]/.test(operation)) return trim(value, operation);
  if (/^\/[#%]/.test(operation)) return replaceAffix(value, operation);
  const [, position, length] = /^:(\d+)(?::(\d+))?$/.exec(operation) ?? [];
  if (position !== undefined) {
    return value.slice(Number(position)).slice(0, Number(length ?? value.length));
  }
  const [, globalFlag, search, replacement = ""] =
    /^\/(\/?)([^/#%\\][^/\\]*)\/([^\\]*)$/.exec(operation) ?? [];
  if (search === undefined) return undefined;
  return globalFlag === ""
    ? value.replace(search, () => replacement)
    : value.split(search).join(replacement);
}

function changeCase(value: string, operation: string): string | undefined {
  if (operation === "^^") return value.toUpperCase();
  if (operation === ",,") return value.toLowerCase();
  if (operation === "^") return value.replace(/^./su, (first) => first.toUpperCase());
  return operation === "," ? value.replace(/^./su, (first) => first.toLowerCase()) : undefined;
}

/** Replaces a prefix (`/#`) or a suffix (`/%`). */
function replaceAffix(value: string, operation: string): string | undefined {
  const [, anchor, affix = "", replacement = ""] =
    /^\/([#%])([^/\\]+)\/([^\\]+)$/.exec(operation) ?? [];
  if (anchor === undefined) return undefined;
  if (anchor === "#") {
    return value.startsWith(affix) ? replacement + value.slice(affix.length) : value;
  }
  return value.endsWith(affix) ? value.slice(0, -affix.length) + replacement : value;
}

/** Removes a prefix (`#`) or suffix (`%`), the longest if the sign is doubled. The pattern may have one `*`. */
function trim(value: string, operation: string): string | undefined {
  const [, operator = "", pattern = ""] = /^(##?|%%?)([^?[\\]*)$/.exec(operation) ?? [];
  const parts = pattern.split("*").map((each) => each.replaceAll(/\W/g, String.raw`\$&`));
  if (parts.length > 2 || parts.join("") === "") return undefined;
  const [shortest, longest] = [parts.join(".*?"), parts.join(".*")];
  if (operator.startsWith("#")) {
    return value.replace(new RegExp(`^${operator === "#" ? shortest : longest}`, "s"), "");
  }
  // A lookbehind matches from right to left, so `.*?` finds the shortest suffix.
  const suffix = new RegExp(`$(?<=(${operator === "%" ? shortest : longest}))`, "s").exec(value);
  return value.slice(0, value.length - (suffix?.[1]?.length ?? 0));
}

function literal(text: string): Expansion {
  return { text, errors: [] };
}

function invalid(what: string): Expansion {
  const expected = `\${NAME}, \${NAME:=default}, \${NAME:position:length}, \${NAME/old/new}, or ${ESCAPE_HINT}`;
  return { text: "", errors: [{ what, expected }] };
}
