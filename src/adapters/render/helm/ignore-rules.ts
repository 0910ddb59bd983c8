import { posix } from "node:path";
import { RenderError } from "../../../core/manifests/render/error.ts";
import { GLOB_LENGTH_MAX, joinWithStars } from "../../../core/model/base/glob.ts";
import { quoted } from "../../../core/model/base/text.ts";

/** Whether Helm leaves out a file or folder, given its path in the chart. */
export type HelmIgnoreRules = (path: string, isFolder: boolean) => boolean;

/** Helm adds this rule to every chart. */
const DEFAULT_RULE = "templates/.?*";
/** An escape, a character class, or any other character of a pattern. */
const PATTERN_PART = /\\(.)|\[(\^?)((?:\\.|[^\\\]])+)\]|./gsu;

/**
 * Parses a `.helmignore`. Helm applies only the top chart's file, so Lockstep must apply those of
 * `file://` dependencies. Unlike in Git, the first match wins, and `!x` ignores all but `x`.
 *
 * @see https://github.com/helm/helm/blob/v4.2.0/pkg/ignore/rules.go
 */
export function parseIgnoreRules(text: string, file: string): HelmIgnoreRules {
  const rules = [...text.split("\n"), DEFAULT_RULE].flatMap((line, index) => {
    const rule = line.trim();
    return rule === "" || rule.startsWith("#") ? [] : [parseRule(rule, `${file}:${index + 1}`)];
  });
  return (path, isFolder) => rules.some((rule) => rule(path, isFolder));
}

function parseRule(rule: string, where: string): HelmIgnoreRules {
  const glob = rule.replace(/^!/, "").replace(/\/$/, "");
  const pattern = compileGlob(glob.replace(/^\//, ""));
  if (pattern === undefined) {
    const what = `invalid pattern ${quoted(rule)}`;
    throw new RenderError({ where, what, expected: "a pattern that Helm accepts, without **" });
  }
  return (path, isFolder) => {
    const name = glob.includes("/") ? path : posix.basename(path);
    return ((isFolder || !rule.endsWith("/")) && pattern.test(name)) !== rule.startsWith("!");
  };
}

/** Compiles a pattern of Go's `filepath.Match`. Returns `undefined` if it is invalid. */
function compileGlob(glob: string): RegExp | undefined {
  if (glob.length > GLOB_LENGTH_MAX || glob.includes("**")) return undefined;
  const source = glob.replace(
    PATTERN_PART,
    (part, escaped?: string, negation?: string, classCharacters?: string) => {
      if (classCharacters !== undefined) {
        return `[${negation}${classCharacters.replace(/\\.|[^-]/gsu, characterPattern)}]`;
      }
      if (escaped !== undefined) return characterPattern(part);
      // An unmatched bracket or backslash is an error in Go. It becomes "(", so that the regular
      // expression is invalid too.
      return { "*": "*", "?": "[^/]", "[": "(", "\\": "(" }[part] ?? characterPattern(part);
    },
  );
  try {
    // Literal stars were escaped as code points, so every remaining star is a wildcard.
    return new RegExp(`^${joinWithStars(source.split("*"), "[^/]")}$`, "u");
  } catch {
    return undefined;
  }
}

/** Converts a literal character, `x` or `\x`, to a code point escape for a regular expression. */
function characterPattern(character: string): string {
  return `\\u{${character.replace(/^\\/, "").codePointAt(0)?.toString(16)}}`;
}
