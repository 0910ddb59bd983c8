// Scalars whose line breaks Go's parser reads otherwise than the `yaml` package.
// Source: yaml_parser_scan_block_scalar and yaml_parser_scan_flow_scalar in scannerc.go of go.yaml.in/yaml.

import { CST } from "yaml";
import { withoutTrailing } from "../../model/base/text.ts";
import type { YamlDialect } from "./scalars.ts";

/** To YAML 1.1 these are line breaks, but they stay in a value, and are never folded. */
const SEPARATOR = /[\u2028\u2029]/;
const SPACE_RUN = /[ \t\n\u2028\u2029]+/g;
const ESCAPE_OR_SPACE_RUN = /\\[^\n\u2028\u2029]|\\?[ \t\n\u2028\u2029]+/g;

/** An escaped line break before an empty line, which the package folds. */
const ESCAPE_BEFORE_EMPTY_LINE = /\\\r?\n[ \t]*\r?\n/;

/**
 * The value of a scalar, or `undefined` if the package reads it correctly.
 * @param text The parsed text, as it was before `normalizeLineBreaks`.
 */
export function rereadScalar(
  token: CST.FlowScalar | CST.BlockScalar,
  text: string,
  dialect: YamlDialect,
): string | undefined {
  if (token.type === "block-scalar") return rereadBlock(token, text, dialect);
  if (!token.source.includes("\n")) return undefined;
  const source = findWritten(token.source, token.offset, text);
  const isDouble = token.type === "double-quoted-scalar";
  if (!SEPARATOR.test(source) && !(isDouble && ESCAPE_BEFORE_EMPTY_LINE.test(source))) {
    return undefined;
  }
  if (!isDouble) {
    const folded = withLineFeeds(source).replaceAll(SPACE_RUN, fold);
    return token.type === "scalar" ? folded : folded.slice(1, -1).replaceAll("''", "'");
  }
  const line = withLineFeeds(source).replaceAll(ESCAPE_OR_SPACE_RUN, (run) =>
    fold(run).replaceAll("\n", String.raw`\n`),
  );
  // The composer reports the errors.
  return CST.resolveAsScalar({ ...token, source: line }, true, () => undefined).value;
}

function fold(run: string): string {
  const breaks = run.replaceAll(/[^\n\u2028\u2029]/g, "");
  if (breaks === "") return run;
  if (run.startsWith("\\")) return breaks.slice(1);
  return breaks.startsWith("\n") ? breaks.slice(1) || " " : breaks;
}

function rereadBlock(
  { props, offset, source, indent: parentIndent }: CST.BlockScalar,
  text: string,
  dialect: YamlDialect,
): string | undefined {
  const parts = props.map((each) => ("source" in each ? each.source : ""));
  const [header = ""] = parts;
  const start = offset + parts.join("").length;
  const written = findWritten(source, start, text);
  const statedIndent = Number(/\d/.exec(header)?.[0] ?? 0);
  // kubectl ends every file with a line break before it parses it.
  const hasOpenEnd = dialect !== "kubectl" && !source.endsWith("\n") && source !== "";
  if (statedIndent === 0 && !hasOpenEnd && !SEPARATOR.test(written)) return undefined;
  // The lexer leaves out some final lines of spaces.
  const spaceLines = /[ \r\n\u0085\u2028\u2029]*(?:[\n\u0085\u2028\u2029]|$)/y;
  spaceLines.lastIndex = start + source.length;
  const body = withLineFeeds(written + (spaceLines.exec(text)?.[0] ?? ""));
  const isUnended = dialect === "kubectl" && /[^\n]$/.test(body);
  const indent = statedIndent > 0 ? parentIndent + statedIndent : findIndent(body);
  const lines = (isUnended ? `${body}\n` : body).replaceAll(/^ +/gm, (each) => each.slice(indent));
  return chomp(header.startsWith(">") ? foldBlock(lines) : lines, header);
}

/** The indentation of the first line with text. Without one, all spaces are indentation. */
function findIndent(body: string): number {
  return /^ *(?=[^ \n\u2028\u2029])/m.exec(body)?.[0].length ?? body.length;
}

/** Folds the line feed between two lines that are not indented further. */
function foldBlock(lines: string): string {
  return lines.replaceAll(
    /^([^ \t\n\u2028\u2029].*)\n([\n\u2028\u2029]*)(?=[^ \t\n\u2028\u2029])/gm,
    (_, line: string, emptyLines: string) => line + (emptyLines || " "),
  );
}

function chomp(lines: string, header: string): string {
  if (header.includes("+")) return lines;
  const { length } = withoutTrailing(lines, "\n\u2028\u2029");
  return lines.slice(0, header.includes("-") || length === 0 ? length : length + 1);
}

/** A token's source with the separators that `normalizeLineBreaks` has replaced. */
function findWritten(source: string, offset: number, text: string): string {
  const written = text.slice(offset, offset + source.length);
  const isSame =
    SEPARATOR.test(written) && written.replaceAll(/[\u0085\u2028\u2029]/g, "\n") === source;
  return isSame ? written : source;
}

function withLineFeeds(source: string): string {
  return source.replaceAll(/\r\n?|\u0085/g, "\n");
}
