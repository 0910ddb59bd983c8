// The files that Flux leaves out of a source.
// Source: sourceignore/sourceignore.go and sourceignore/gitignore in github.com/fluxcd/pkg.

import { quoted } from "../../model/base/text.ts";
import { compileIgnoreLine } from "./ignore-rule.ts";
import { ancestorsOf, folderOf, isWithin } from "./source-tree.ts";

export const SOURCE_IGNORE = ".sourceignore";

export interface FluxRule {
  readonly pattern: string;
  /** The folder that the pattern is relative to. */
  readonly folder: string;
  /** `file:line`; absent for a default. */
  readonly where?: string;
}

const DEFAULT_RULES: readonly FluxRule[] = [
  ".gitignore .gitmodules .gitattributes",
  "*.jpg *.jpeg *.gif *.png *.wmv *.flv *.tar.gz *.zip",
  ".github/ .circleci/ .travis.yml .gitlab-ci.yml appveyor.yml .drone.yml cloudbuild.yaml",
  "codeship-services.yml codeship-steps.yml .goreleaser.yml .sops.yaml .flux.yaml",
].flatMap((group) => group.split(" ").map((pattern) => ({ pattern, folder: "." })));

/**
 * Maps each excluded path to the rule that excludes it. The last matching rule wins, and rules from
 * deeper files come later. Unlike in Git, `!` re-includes a file below an excluded folder.
 * The work grows with the rules times the paths.
 *
 * @param ignoreFiles - The text of each `.sourceignore`, by its path.
 * @param configuredRules - The text of `source.ignore`, whose rules come last.
 */
export function findFluxExclusions(
  paths: readonly string[],
  ignoreFiles: ReadonlyMap<string, string>,
  configuredRules = "",
): ReadonlyMap<string, FluxRule> {
  const fileRules = [...ignoreFiles]
    .toSorted(([a], [b]) => ancestorsOf(a).length - ancestorsOf(b).length)
    .flatMap(([path, text]) => parseRules(path, text));
  const excluded = new Map<string, FluxRule>();
  const rules = [...DEFAULT_RULES, ...fileRules, ...parseRules("source.ignore", configuredRules)];
  for (const rule of rules) {
    for (const path of findMatches(rule, paths)) {
      if (rule.pattern.startsWith("!")) excluded.delete(path);
      else excluded.set(path, rule);
    }
  }
  return excluded;
}

export function describeFluxRule({ pattern, where }: FluxRule): string {
  return where === undefined
    ? `Flux's default rule ${quoted(pattern)}`
    : `Flux's rule ${quoted(pattern)} at ${where}`;
}

function parseRules(path: string, text: string): readonly FluxRule[] {
  return text
    .replace(/^\uFEFF/, "")
    .split(/\r?\n/)
    .map((pattern, index) => ({ pattern, folder: folderOf(path), where: `${path}:${index + 1}` }))
    .filter(({ pattern }) => pattern.trim() !== "" && !pattern.startsWith("#"));
}

function findMatches({ pattern, folder }: FluxRule, paths: readonly string[]): readonly string[] {
  const glob = pattern.replace(/^!/, "");
  // First narrow the paths to those that contain a literal part of the pattern. This runs for every
  // commit, and a substring search is much faster than the matcher.
  const literal = /[\w.-]+/.exec(glob.replace(/\[.*/, ""))?.[0] ?? "";
  const candidates = paths.filter((path) => path.includes(literal) && isWithin(path, folder));
  const line = candidates.length === 0 ? undefined : compileIgnoreLine(pattern);
  if (line === undefined) return [];
  const prefixLength = folder === "." ? 0 : folder.length + 1;
  return candidates.filter((path) => {
    const names = path.slice(prefixLength).split("/");
    // A rule that matches a folder also matches the files below it.
    return names.some((_, last) => line.matches(names.slice(0, last + 1), last < names.length - 1));
  });
}
