import { z } from "zod";
import { parseYaml } from "../../manifests/yaml/parser.ts";
import { findRe2Error } from "../../model/base/regex.ts";
import { isJsonEqual, isJsonList, type Json, membersOf } from "../../model/object/json.ts";
import type { PullRequestOrigin } from "../agent-config.ts";

/** An open pull request. Its texts are untrusted. */
export interface ListedPullRequest {
  /** As in `children.pullRequests.repositories`. */
  readonly repository: string;
  readonly number: number;
  readonly url: string;
  readonly title: string;
  readonly author: string;
  readonly labels: readonly string[];
  readonly branch: string;
  readonly base: string;
  readonly headCommit: string;
  /** Set if it does not come from a branch of its own repository. It must get no environment. */
  readonly isFork?: true;
}

/** A filter of pull requests, in Go's syntax. */
export const filterPatternSchema = z
  .string()
  .refine((source) => findRe2Error(source) === undefined, "expected a regular expression");

export function pullRequestKey({ repository, number }: PullRequestOrigin): string {
  return `${repository}#${number}`;
}

/** Why a pull request gets no environment if `haveSameShape` is false. */
export const TEXT_IS_SYNTAX =
  "its title, branch or labels would be read as YAML; change them, or quote them in the template";

/**
 * The pull request without the characters that YAML gives a meaning, or `undefined` if it has none. A text
 * that the templates mention is kept, because they may test for it.
 */
export function withPlainTexts(
  pull: ListedPullRequest,
  templates: string,
): ListedPullRequest | undefined {
  function toPlain(text: string): string {
    if (templates.includes(text)) return text;
    return text.replaceAll(/^-|[\p{C}\p{Zl}\p{Zp}"'`:,#&*!|>%@?\\[\]{}]/gu, "x");
  }
  const texts = [pull.title, pull.author, pull.branch, pull.base, ...pull.labels];
  if (texts.every((each) => toPlain(each) === each)) return undefined;
  const [title = "", author = "", branch = "", base = "", ...labels] = texts.map(toPlain);
  return { ...pull, title, author, branch, base, labels };
}

/**
 * Whether two results of a template differ only in their strings. If the result for `withPlainTexts` does
 * not, a text has added or removed fields.
 */
export function haveSameShape(a: Json, b: Json): boolean {
  return isJsonEqual(shapeOf(a), shapeOf(b));
}

/** The fields of Flux and Argo CD whose strings are parsed as YAML later. */
const YAML_FIELDS: ReadonlySet<string> = new Set(["patch", "values"]);

function shapeOf(value: Json, field = ""): Json {
  const shapes: Json[] = [];
  if (typeof value === "object" && value !== null) {
    // A text may be part of a key, so only the order of the keys counts.
    for (const [step, each] of membersOf(value)) shapes.push(shapeOf(each, String(step)));
    return isJsonList(value) ? shapes : { fields: shapes };
  }
  if (typeof value !== "string" || !YAML_FIELDS.has(field)) return value !== null;
  for (const document of parseYaml(value)) {
    shapes.push(document.problems.length === 0 && shapeOf(document.value));
  }
  return shapes;
}
