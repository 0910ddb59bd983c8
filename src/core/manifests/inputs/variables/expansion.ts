/** The value of a variable; `undefined` when it is not set. */
export type Lookup = (name: string) => string | undefined;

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
export function expand(template: string, lookup: Lookup, depth = 0): Expansion {
  const parts: Expansion[] = [];
  const opening = /\$[${]/g;
  let consumed = 0;
  for (let match = opening.exec(template); match !== null; match = opening.exec(template)) {
    const isEscape = match[0] === "$$";
    const end = isEscape ? match.index + 1 : findClosingBrace(template, opening.lastIndex);
    if (end === undefined) return invalid("a variable expression has no closing brace");
    parts.push(
      literal(template.slice(consumed, match.index)),
      isEscape ? literal("$") : evaluate(template.slice(opening.lastIndex, end), lookup, depth),
    );
    consumed = end + 1;
    opening.lastIndex = consumed;
  }
  return {
    text: parts.map(({ text }) => text).join("") + template.slice(consumed),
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
  const value = lookup(name);
  const [, fallback] = /^(?::=|:-|=)(.*)$/s.exec(operation) ?? [];
  if (fallback !== undefined) {
    return value === undefined || value === ""
      ? expand(fallback, lookup, depth + 1)
      : literal(value);
  }
  if (value === undefined) {
    const expected = `a value in substitute.vars or substitute.from, a default as in \${${name}:=value}, or ${ESCAPE_HINT}`;
    return { text: "", errors: [{ what: `variable ${name} is not set`, expected }] };
  }
  const operand = expand(operation, lookup, depth + 1);
  const text = transform(value, operand.text);
  return text === undefined
    ? invalid(`variable ${name} is used with an unsupported operator`)
    : { text, errors: operand.errors };
}

function transform(value: string, operation: string): string | undefined {
  if (operation === "") return value;
  if (operation === "^^") return value.toUpperCase();
  if (operation === ",,") return value.toLowerCase();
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

function literal(text: string): Expansion {
  return { text, errors: [] };
}

function invalid(what: string): Expansion {
  const expected = `\${NAME}, \${NAME:=default}, \${NAME:position:length}, \${NAME/old/new}, or ${ESCAPE_HINT}`;
  return { text: "", errors: [{ what, expected }] };
}
