/** The value of a variable; `undefined` when it is not set. */
export type VariableLookup = (name: string, hasDefault: boolean) => string | undefined;

interface Options {
  readonly depth?: number;
  /** Called with the result of each top-level expression or `$$`, after its `lookup` calls. */
  readonly onExpression?: (text: string) => void;
}

export interface Expansion {
  readonly text: string;
  readonly errors: readonly { readonly what: string; readonly expected: string }[];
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
  { depth = 0, onExpression }: Options = {},
): Expansion {
  const parts: Expansion[] = [];
  const opening = /\$[${]/g;
  let consumedLength = 0;
  let expandedLength = 0;
  for (let match = opening.exec(template); match !== null; match = opening.exec(template)) {
    const isEscape = match[0] === "$$";
    const end = isEscape ? match.index + 1 : findClosingBrace(template, opening.lastIndex);
    if (end === undefined) return invalid("a variable expression has no closing brace");
    const part = isEscape
      ? literal("$")
      : evaluate(template.slice(opening.lastIndex, end), lookup, depth);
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

function findClosingBrace(template: string, start: number): number | undefined {
  let openBraces = 1;
  for (let index = start; index < template.length; index += 1) {
    if (template.startsWith("${", index)) openBraces += 1;
    if (template[index] === "}") openBraces -= 1;
    if (openBraces === 0) return index;
  }
  return undefined;
}

function evaluate(expression: string, lookup: VariableLookup, depth: number): Expansion {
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
  const expandedOperation = expand(operation, lookup, { depth: depth + 1 });
  if (expandedOperation === TOO_LONG) return TOO_LONG;
  const text = transform(value, expandedOperation.text);
  if (typeof text === "object") return text;
  return text === undefined
    ? invalid(`variable ${name} is used with an unsupported operator`)
    : { text, errors: expandedOperation.errors };
}

function transform(value: string, operation: string): string | typeof TOO_LONG | undefined {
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
  if (globalFlag === "") return value.replace(search, () => replacement);
  const parts = value.split(search);
  return (parts.length - 1) * replacement.length > LENGTH_MAX ? TOO_LONG : parts.join(replacement);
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

/**
 * Removes a prefix (`#`) or suffix (`%`). `##` and `%%` remove the longest match. The pattern may
 * have one `*`, which splits it into `head` and `tail`.
 */
function trim(value: string, operation: string): string | undefined {
  const [, operator = "", pattern = ""] = /^(##?|%%?)([^?[\\]*)$/.exec(operation) ?? [];
  const [head = "", tail, ...others] = pattern.split("*");
  if (others.length > 0 || head + (tail ?? "") === "") return undefined;
  const remove = operator.startsWith("#") ? removePrefix : removeSuffix;
  return remove(value, head, tail, operator.length === 2) ?? value;
}

function removePrefix(
  value: string,
  head: string,
  tail: string | undefined,
  isLongest: boolean,
): string | undefined {
  if (!value.startsWith(head)) return undefined;
  const rest = value.slice(head.length);
  if (tail === undefined) return rest;
  const index = isLongest ? rest.lastIndexOf(tail) : rest.indexOf(tail);
  return index < 0 ? undefined : rest.slice(index + tail.length);
}

function removeSuffix(
  value: string,
  head: string,
  tail: string | undefined,
  isLongest: boolean,
): string | undefined {
  const suffix = tail ?? head;
  if (!value.endsWith(suffix)) return undefined;
  const rest = value.slice(0, value.length - suffix.length);
  if (tail === undefined) return rest;
  const index = isLongest ? rest.indexOf(head) : rest.lastIndexOf(head);
  return index < 0 ? undefined : rest.slice(0, index);
}

function literal(text: string): Expansion {
  return { text, errors: [] };
}

function invalid(what: string): Expansion {
  const expected = `\${NAME}, \${NAME:=default}, \${NAME:position:length}, \${NAME/old/new}, or ${ESCAPE_HINT}`;
  return { text: "", errors: [{ what, expected }] };
}
