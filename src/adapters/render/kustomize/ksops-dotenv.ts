// Source: parser.go in github.com/joho/godotenv 1.5, with which KSOPS reads `envs`. kustomize's own
// `envs` would keep quotes and comments in the values.

import { RenderError } from "../../../core/manifests/render/error.ts";

const EXPANDED_LENGTH_MAX = 2 ** 20;
const KEY = /^(?:export[ \t]+)?([\p{L}\p{N}_.-]+)[ \t]*[=:][ \t]*/u;
const VARIABLE = /(\\?)\$\(?\{?([A-Z0-9_]*)\}?/g;

/** @throws {RenderError} without any of the file's text. */
export function parseDotenv(path: string, text: string): ReadonlyMap<string, string> {
  const values = new Map<string, string>();
  let expandedLength = 0;
  function expand(value: string): string {
    return value.replaceAll(VARIABLE, (match: string, backslash: string, name: string) => {
      if (backslash !== "") return match.slice(1);
      const replacement = name === "" ? match : (values.get(name) ?? "");
      expandedLength += replacement.length;
      if (expandedLength <= EXPANDED_LENGTH_MAX) return replacement;
      const what = "the variables of the file in secretFrom.envs expand to more than 1 MiB";
      throw new RenderError({ where: path, what, expected: "values that fit into a Secret" });
    });
  }
  let rest = text.replaceAll("\r\n", "\n").trimStart();
  while (rest !== "") {
    let end = endOfLine(rest);
    if (!rest.startsWith("#")) {
      const [prefix, key] = KEY.exec(rest) ?? [];
      const value = prefix === undefined ? undefined : readValue(rest.slice(prefix.length), expand);
      if (prefix === undefined || key === undefined || value === undefined) {
        const what = "the file in secretFrom.envs has an invalid line";
        throw new RenderError({ where: path, what, expected: "KEY=value, with closed quotes" });
      }
      values.set(key, value.text);
      end = prefix.length + value.length;
    }
    rest = rest.slice(end).trimStart();
  }
  return values;
}

/** The value at the start of `source`, and its length there. `undefined` if a quote is not closed. */
function readValue(
  source: string,
  expand: (value: string) => string,
): { readonly text: string; readonly length: number } | undefined {
  const [quote] = source;
  if (quote !== '"' && quote !== "'") {
    const line = source.slice(0, endOfLine(source));
    const commentStart = Math.max(line.lastIndexOf(" #"), line.lastIndexOf("\t#"));
    const text = expand((commentStart < 0 ? line : line.slice(0, commentStart)).trim());
    return { text, length: line.length };
  }
  const end = source.slice(1).search(new RegExp(String.raw`(?<!\\)${quote}`)) + 1;
  if (end === 0) return undefined;
  const inner = source.slice(1, end);
  return { text: quote === "'" ? inner : expand(withoutEscapes(inner)), length: end + 1 };
}

function withoutEscapes(text: string): string {
  return text.replaceAll(/\\([^$])/g, (_, character: string) => {
    if (character === "n") return "\n";
    return character === "r" ? "\r" : character;
  });
}

function endOfLine(text: string): number {
  const index = text.indexOf("\n");
  return index < 0 ? text.length : index;
}
