import { regexOfManagerPattern } from "../../drift/ownership/rules/field-managers.ts";
import { TARGET_REGEX_FIELDS } from "../../drift/unmanaged/ignore-scope.ts";
import type { Warning } from "../../manifests/manifest.ts";
import type { Problem } from "../../model/base/problem.ts";
import { areTooComplex, findRe2Error } from "../../model/base/regex.ts";
import { type JsonObject, listAt, textAt, textsAt } from "../../model/object/json.ts";
import type { ConfigFileStack } from "../schema/schema.ts";
import type { LocatedYaml } from "./locations.ts";

const EXPECTED = "RE2 syntax, which has no lookaround or backreference";

type Path = readonly (string | number)[];

/** The agent's own configuration is trusted, so JavaScript matches what RE2 rejects there. */
export function warnAboutSlowRegexes(
  stacks: readonly ConfigFileStack[],
  yaml: LocatedYaml,
): readonly Warning[] {
  return stacks.flatMap((stack, index) =>
    findRejected(stack).map(({ path, what }) => ({
      where: yaml.valueLocation(["stacks", index, ...path]),
      what: `${what}, so matching it may stall the agent; rewrite it in ${EXPECTED}`,
    })),
  );
}

/** A declaration comes from Git, so each of its patterns must match in linear time. */
export function refuseSlowRegexes(stack: ConfigFileStack, where: string): readonly Problem[] {
  return findRejected(stack).map(({ what }) => ({
    where,
    what: `spec.${what}`,
    expected: EXPECTED,
  }));
}

/** Takes a declaration before it is validated, because that compiles every pattern. */
export function refuseComplexRegexes(stack: JsonObject, where: string): readonly Problem[] {
  const rules = [...listAt(stack, "ownership", "allow"), ...listAt(stack, "ignore")];
  const managers = [
    ...rules.map((rule) => textAt(rule, "manager") ?? ""),
    ...textsAt(stack, "reports", "people"),
  ];
  const sources = [
    ...managers.map(regexOfManagerPattern),
    ...rules.flatMap((rule) => TARGET_REGEX_FIELDS.map((field) => textAt(rule, "target", field))),
  ];
  if (!areTooComplex(sources.filter((each) => each !== undefined))) return [];
  const what = "spec has regular expressions that are too slow together";
  return [
    { where, what, expected: "fewer patterns, or lower counts in repetitions such as {100}" },
  ];
}

function findRejected(
  stack: ConfigFileStack,
): readonly { readonly path: Path; readonly what: string }[] {
  return listRegexes(stack).flatMap(([path, source]) => {
    const error = source === undefined ? undefined : findRe2Error(source);
    if (error === undefined) return [];
    const key = path.map((each) => (typeof each === "number" ? `[${each}]` : `.${each}`)).join("");
    return { path, what: `${key.slice(1)} is not valid in RE2 (${error})` };
  });
}

type RegexAt = readonly [path: Path, source: string | undefined];

/** Every key that `checkRegex` or `checkManagerPattern` validates. */
function listRegexes({ ignore, ownership, reports }: ConfigFileStack): readonly RegexAt[] {
  return [
    ...ownership.allow.map(
      ({ manager }, index): RegexAt => [
        ["ownership", "allow", index, "manager"],
        regexOfManagerPattern(manager),
      ],
    ),
    ...reports.people.map(
      (person, index): RegexAt => [["reports", "people", index], regexOfManagerPattern(person)],
    ),
    ...ignore.flatMap(({ manager = "", target }, index): readonly RegexAt[] => [
      [["ignore", index, "manager"], regexOfManagerPattern(manager)],
      ...TARGET_REGEX_FIELDS.map(
        (field): RegexAt => [["ignore", index, "target", field], target?.[field]],
      ),
    ]),
  ];
}
