// One line of an ignore file, in the syntax of https://git-scm.com/docs/gitignore. It is matched
// name by name: as one regular expression, a rule with many `**` would take exponential time.

import { joinWithStars } from "../../model/base/glob.ts";
import { isRuleTooLong } from "./ignore-lines.ts";

export interface IgnoreLine {
  /** The line starts with `!`, and includes again what it matches. */
  readonly isNegated: boolean;
  /** Tests the path itself, not the folders above it. `names` is relative to the rule's folder. */
  readonly matches: (names: readonly string[], isFolder: boolean) => boolean;
}

/** `**`, or the pattern of one name. */
type Segment = "any-names" | RegExp;

/** One member of a character class. Each character has only one reading, so a mismatch is cheap. */
const MEMBER = String.raw`\[:[a-z]+:\]|\\.|(?!\[:[a-z]+:\])[^\]\\]`;

/** An escape, a character class, a run of stars, or any other character. A class may begin with `]`. */
const TOKEN = new RegExp(
  String.raw`\\.|\[(?:[!^]|(?![!^]))(?:\]|${MEMBER})(?:${MEMBER})*\]|\*+|.`,
  "gsu",
);

/** `undefined` for a comment, a blank line, and a rule that can match nothing. */
export function compileIgnoreLine(line: string): IgnoreLine | undefined {
  if (line.startsWith("#") || isRuleTooLong(line) || line.trim() === "") return undefined;
  const isNegated = line.startsWith("!");
  const tokens = [...(line.slice(Number(isNegated)).match(TOKEN) ?? [])];
  while (tokens.at(-1) === " ") tokens.pop();
  const needsFolder = tokens.at(-1) === "/";
  if (needsFolder) tokens.pop();
  // An unclosed class or a backslash at the end makes the rule invalid.
  if (tokens.length === 0 || tokens.includes("[") || tokens.includes("\\")) return undefined;
  const segments = compileSegments(tokens);
  return {
    isNegated,
    matches: (names, isFolder) => (isFolder || !needsFolder) && matchesNames(segments, names),
  };
}

function compileSegments(tokens: readonly string[]): readonly Segment[] {
  const groups: string[][] = [[]];
  for (const token of tokens) {
    if (token === "/" || token === "\\/") groups.push([]);
    else groups.at(-1)?.push(token);
  }
  // A rule without a slash matches at any depth.
  if (!tokens.some((token) => token.includes("/"))) return ["any-names", compileName(tokens)];
  const segments = groups
    .slice(Number(tokens[0] === "/"))
    .map((group) => (/^\*\*+$/.test(group.join("")) ? "any-names" : compileName(group)));
  // `folder/**` matches what is in the folder, but not the folder itself.
  return segments.at(-1) === "any-names" ? [...segments, /./s] : segments;
}

function compileName(tokens: readonly string[]): RegExp {
  const chunks = [""];
  for (const token of tokens) {
    if (token.startsWith("*")) chunks.push("");
    else chunks.push(`${chunks.pop()}${expressionOf(token)}`);
  }
  return new RegExp(`^${joinWithStars(chunks, ".")}$`, "su");
}

const NAMED_CLASSES: ReadonlyMap<string, string> = new Map(
  Object.entries({
    alnum: "a-zA-Z0-9",
    alpha: "a-zA-Z",
    blank: String.raw` \t`,
    cntrl: String.raw`\x00-\x1f\x7f`,
    digit: "0-9",
    graph: "!-~",
    lower: "a-z",
    print: " -~",
    punct: String.raw`!-/:-@\[-\x60{-~`,
    space: String.raw` \t\n\r`,
    upper: "A-Z",
    xdigit: "0-9a-fA-F",
  }),
);

/** A named class, or a character with an optional end of its range. */
const CLASS_MEMBER = /\[:([a-z]+):\]|\\?(.)(?:-\\?(.))?/gsu;

function expressionOf(token: string): string {
  if (token === "?") return ".";
  if (!token.startsWith("[")) return escapeCharacter(token.replace(/^\\/, ""));
  const isNegated = /^\[[!^]/.test(token);
  const members = [...token.slice(isNegated ? 2 : 1, -1).matchAll(CLASS_MEMBER)].map(
    ([, name, low = "", high = low]) => {
      if (name !== undefined) return NAMED_CLASSES.get(name) ?? "";
      const isOrdered = (low.codePointAt(0) ?? 0) <= (high.codePointAt(0) ?? 0);
      return `${escapeCharacter(low)}-${escapeCharacter(isOrdered ? high : low)}`;
    },
  );
  return `[${isNegated ? "^" : ""}${members.join("")}]`;
}

function escapeCharacter(character: string): string {
  return `\\u{${character.codePointAt(0)?.toString(16)}}`;
}

/** After a mismatch, only the latest `**` takes one more name, so no pair is compared twice. */
function matchesNames(segments: readonly Segment[], names: readonly string[]): boolean {
  let [segmentIndex, nameIndex] = [0, 0];
  let retry: { readonly segmentIndex: number; nameIndex: number } | undefined;
  while (nameIndex < names.length) {
    const segment = segments[segmentIndex];
    if (segment === "any-names") {
      segmentIndex += 1;
      retry = { segmentIndex, nameIndex };
    } else if (segment?.test(names[nameIndex] ?? "") === true) {
      segmentIndex += 1;
      nameIndex += 1;
    } else if (retry === undefined) return false;
    else {
      retry.nameIndex += 1;
      ({ segmentIndex, nameIndex } = retry);
    }
  }
  return segmentIndex === segments.length;
}
