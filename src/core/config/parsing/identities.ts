import type { Problem } from "../../model/base/problem.ts";
import { findRe2Error, tokenizeRegex } from "../../model/base/regex.ts";
import { describeConflict } from "./issues.ts";
import type { LocatedYaml } from "./locations.ts";
import { type Conflicts, RawValue } from "./raw-value.ts";

const EXPECTED = "each alternative to start with ^, and to end with $ or /";

const MULTI_LINE_FLAG = /\(\?[a-zA-Z]*m/;
const GROUP_PREFIX = /\(\?(?:[a-zA-Z-]*:|P?<\w+>)/g;
const INNERMOST_GROUP = /\(([^()]*)\)([?*]?)/;
const ANCHORED_START = /^\^(?![?*])/;
/** A slash ends a name too: `team/shop/` does not match `team/shop-fork`. */
const ANCHORED_END = /(?:\$|\/(?:\.[*+])?)$/;

const ESCAPES: ReadonlyMap<string, string> = new Map([
  [String.raw`\A`, "^"],
  [String.raw`\z`, "$"],
  [String.raw`\/`, "/"],
]);

/**
 * Finds the patterns in the stacks' `verify.identities` that trust more signers than they name. cosign
 * accepts a certificate if any part of its issuer and subject matches.
 */
export function findLooseIdentities(yaml: LocatedYaml, stackPrefix?: string): readonly Problem[] {
  return new RawValue(yaml.json)
    .at("stacks")
    .items.flatMap((stack) => [...findInStack(stack)])
    .map((conflict) => describeConflict(conflict, yaml, stackPrefix));
}

function* findInStack(stack: RawValue): Conflicts {
  const patterns = [stack.at("source", "artifact"), stack.at("helm", "chart")]
    .flatMap((each) => each.at("verify", "identities").items)
    .flatMap((each) => [each.at("issuer"), each.at("subject")]);
  for (const pattern of patterns) {
    const source = pattern.text();
    if (source === undefined) continue;
    const error = findRe2Error(source);
    if (error !== undefined) {
      yield pattern.conflict(`is not valid in RE2 (${error})`, "a Go regular expression");
    } else if (!isAnchored(source)) {
      yield pattern.conflict("is not anchored, so other signers match it too", EXPECTED);
    }
  }
}

/** Replaces each group, from the inside out, with an `x` and the anchors that all of its matches have. */
function isAnchored(source: string): boolean {
  // With this flag, `^` and `$` also match at a line break.
  if (MULTI_LINE_FLAG.test(source)) return false;
  let outline = `(${tokenizeRegex(source).map(outlineOf).join("").replaceAll(GROUP_PREFIX, "(")})`;
  while (INNERMOST_GROUP.test(outline)) {
    outline = outline.replace(INNERMOST_GROUP, (_, content: string, optionalMark: string) => {
      if (optionalMark !== "") return "x";
      const alternatives = content.split("|");
      const start = alternatives.every((each) => ANCHORED_START.test(each)) ? "^" : "";
      return `${start}x${alternatives.every((each) => ANCHORED_END.test(each)) ? "$" : ""}`;
    });
  }
  return outline === "^x$";
}

/** A token as at most one character, so that an escaped or quoted one is not taken for syntax. */
function outlineOf(token: string): string {
  if (token.length === 1) return token;
  if (token.startsWith("(") || token === String.raw`\Q\E`) return "";
  if (token.startsWith("{")) return "?";
  return ESCAPES.get(token) ?? (token.endsWith(String.raw`/\E`) ? "/" : "x");
}
