/**
 * The YAML package's error codes in words. Its own messages repeat pieces of the text, which may
 * be a Secret's.
 */
const TEXTS: ReadonlyMap<string, string> = new Map([
  ["ALIAS_PROPS", "an alias with an anchor or a tag"],
  ["BAD_ALIAS", "an alias without a usable name"],
  ["BAD_COLLECTION_TYPE", "a tag that does not fit its map or list"],
  ["BAD_DIRECTIVE", "invalid directive"],
  ["BAD_DQ_ESCAPE", "an unknown escape in a double-quoted string"],
  ["BAD_INDENT", "wrong indentation"],
  ["BAD_PROP_ORDER", "an anchor or tag in the wrong place"],
  ["BAD_SCALAR_START", "an unquoted value starts with a reserved character"],
  ["BLOCK_AS_IMPLICIT_KEY", "a nested map or list must start on its own line"],
  ["BLOCK_IN_FLOW", "an indented map or list inside brackets"],
  ["KEY_OVER_1024_CHARS", "a key longer than 1,024 characters"],
  ["MISSING_CHAR", "a missing quote, bracket, comma, colon or space"],
  ["MULTILINE_IMPLICIT_KEY", "a key spans several lines"],
  ["MULTIPLE_ANCHORS", "two anchors on one value"],
  ["MULTIPLE_TAGS", "two tags on one value"],
  ["TAB_AS_INDENT", "a tab used for indentation"],
  ["UNEXPECTED_TOKEN", "unexpected token"],
]);

/** What a syntax error of the YAML package is about, in words of ours. */
export function syntaxText(code: string): string {
  return `not valid YAML: ${TEXTS.get(code) ?? "syntax error"}`;
}

/** What text copied from a web page or chat often brings along. The parser's own error does not name these. */
const PASTED: readonly (readonly [RegExp, string])[] = [
  [/^```/, "a Markdown code fence"],
  [/^\s*\/\//, "a // comment"],
  [/(?:^ *|[:-])\u00A0/, "a non-breaking space"],
];

/** A plainer cause of a syntax error on this line, if there is one. */
export function explainPastedLine(line: string): string | undefined {
  const cause = PASTED.find(([pattern]) => pattern.test(line))?.[1];
  return cause === undefined ? undefined : `not valid YAML: ${cause}`;
}
