import type { z } from "zod";
import { didYouMean, type Problem } from "../../model/base/problem.ts";
import { suggestKey } from "../../model/base/spelling.ts";
import { cutAt } from "../../model/base/text.ts";
import { isJsonObject, type PathSegment, textAt } from "../../model/object/json.ts";
import { decodeIssueData } from "../schema/fields.ts";
import type { LocatedYaml } from "./locations.ts";
import { type Conflict } from "./raw-value.ts";

const SECRET_KEY =
  /^(?:.*(?:token|passwor[dt]|passwd|passphrase|secret|credentials?|private[-_]?key|api[-_]?key))$/i;

const TYPE_NAMES: ReadonlyMap<string, string> = new Map([
  ["string", "a string"],
  ["number", "an integer"],
  ["boolean", "true or false"],
  ["array", "a list"],
  ["object", "a mapping"],
  ["record", "a mapping"],
]);

/**
 * Converts a zod issue into validation errors with their location in the file. Values may be
 * secrets, so they are quoted only when they are a near miss of an allowed value.
 */
export function describeIssue(
  issue: z.core.$ZodIssue,
  yaml: LocatedYaml,
  stackPrefix?: string,
): readonly Problem[] {
  const path = issue.path.map((step) => (typeof step === "number" ? step : String(step)));
  const name = pathText(path, stackPrefix);
  if (issue.code === "unrecognized_keys") {
    const allowed = decodeIssueData(issue.message)?.split(", ") ?? [];
    return issue.keys.map((key) => describeUnknownKey(key, { path, name }, allowed, yaml));
  }
  const expected = describeExpectedValue(issue);
  if (!yaml.has(path)) {
    return [{ where: yaml.keyLocation(path), what: `${name} is missing`, expected }];
  }
  const where = yaml.valueLocation(path);
  if (issue.code === "custom") return [{ where, what: `${name} ${issue.message}`, expected }];
  if (issue.code === "invalid_type") {
    return [{ where, what: `${name} has the wrong type`, expected }];
  }
  // The allowed value that the written one is probably a typo of.
  const written = textAt(yaml.json, ...path);
  const allowed = issue.code === "invalid_value" ? issue.values.map(String) : [];
  const suggestion = written === undefined ? undefined : suggestKey(written, allowed);
  if (written === undefined || suggestion === undefined) {
    return [{ where, what: `${name} has an unsupported value`, expected }];
  }
  const what = `${name} has the unsupported value ${quoteTruncated(written)}`;
  return [{ where, what, ...didYouMean(suggestion) }];
}

function describeUnknownKey(
  key: string,
  { path, name }: { readonly path: readonly PathSegment[]; readonly name: string },
  allowed: readonly string[],
  yaml: LocatedYaml,
): Problem {
  const where = yaml.keyLocation([...path, key]);
  const parent = path.length === 0 ? "the file" : name;
  const what = `unknown key ${quoteTruncated(key)} in ${parent}`;
  if (SECRET_KEY.test(key)) {
    const keys = allowed.includes("secretFile")
      ? "secretFile or secretEnv"
      : "tokenFile or tokenEnv";
    return {
      where,
      what,
      expected: `${keys} instead: secrets do not belong in the configuration file`,
    };
  }
  const suggestion = suggestKey(key, allowed);
  if (suggestion !== undefined) {
    return { where, what, ...didYouMean(suggestion) };
  }
  const expected = allowed.length === 0 ? "the key to be removed" : `one of ${allowed.join(", ")}`;
  return { where, what, expected };
}

function describeExpectedValue(issue: z.core.$ZodIssue): string {
  if (issue.code === "custom") {
    return (
      (isJsonObject(issue.params) ? textAt(issue.params, "expected") : undefined) ?? "another value"
    );
  }
  if (issue.code === "invalid_union") return decodeIssueData(issue.message) ?? "another value";
  if (issue.code === "invalid_type") {
    return (
      decodeIssueData(issue.message) ?? TYPE_NAMES.get(issue.expected) ?? "a value of another type"
    );
  }
  return issue.code === "invalid_value" ? issue.values.map(String).join(", ") : "another value";
}

/** Converts a conflict into a validation error with its location in the file. */
export function describeConflict(
  { path, subject, what, expected }: Conflict,
  yaml: LocatedYaml,
  stackPrefix?: string,
): Problem {
  const name = subject === undefined ? "" : `${pathText(subject, stackPrefix)} `;
  return { where: yaml.valueLocation(path), what: name + what, expected };
}

/** Formats a path as `stacks[0].source.url`, or with `stackPrefix` in place of `stacks[0].`. */
function pathText(path: readonly PathSegment[], stackPrefix?: string): string {
  if (stackPrefix !== undefined && path[0] === "stacks" && path.length > 2) {
    return stackPrefix + pathText(path.slice(2));
  }
  return path
    .map((step, index) => {
      if (typeof step === "number") return `[${step}]`;
      return index === 0 ? step : `.${step}`;
    })
    .join("");
}

/** Quotes and truncates untrusted text. */
function quoteTruncated(text: string): string {
  return JSON.stringify(text.length > 60 ? cutAt(text, 60) : text);
}
