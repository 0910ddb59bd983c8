import { describe, expect, test } from "vitest";
import { parseSpec } from "../../../../src/core/children/declarations/spec.ts";
import {
  compileManagerPattern,
  matchesManager,
} from "../../../../src/core/drift/ownership/rules/field-managers.ts";
import { selectsObject } from "../../../../src/core/drift/unmanaged/ignore-scope.ts";
import { findRe2Error } from "../../../../src/core/model/base/regex.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { configWithStackLines, summarizeConfig } from "../../../support/cli/config-text.ts";

function problemsInGit(rule: JsonObject, count = 1): readonly string[] {
  const spec = {
    ignore: Array.from({ length: count }, () => ({ path: "/spec/replicas", ...rule })),
  };
  const declaration = { name: "web", spec, file: "web.yaml", where: "web.yaml:1:1", problems: [] };
  const parsed = parseSpec(declaration, "https://git.example/team/stack");
  return parsed.ok ? [] : parsed.problems.map(({ what }) => what);
}

function selectsName(pattern: string, name: string): boolean {
  const id = { group: "apps", kind: "Deployment", namespace: "shop", name };
  return selectsObject({ kinds: [], names: [], target: { name: pattern } }, { id, body: {} });
}

// With backtracking, each of these would run for years.
describe.each(["(a|a)*b", `${".*".repeat(30)}b`, "(a+)+b"])("the pattern %s", (pattern) => {
  const name = "a".repeat(120);

  test("is accepted from Git", () => {
    expect(problemsInGit({ target: { name: pattern }, manager: `/${pattern}/` })).toEqual([]);
  });

  test("is matched against a name and a field manager without stalling", () => {
    const manager = compileManagerPattern(`/${pattern}/`);
    for (const [text, isMatch] of [
      [name, false],
      [`${name}b`, true],
    ] as const) {
      expect([selectsName(pattern, text), matchesManager(manager, text)]).toEqual([
        isMatch,
        isMatch,
      ]);
    }
  });
});

test("a target's pattern must match the whole name, in each alternative", () => {
  const names = ["web", "api", "web-1", "my-api"];
  expect(names.filter((name) => selectsName("web|api", name))).toEqual(["web", "api"]);
});

test.each([
  [{ target: { name: "web-.*" } }, 500, []],
  [{ target: { name: "[ab]{999}" } }, 9, []],
  [
    { target: { name: "[ab]{999}" } },
    10,
    ["spec has regular expressions that are too slow together"],
  ],
  [{ manager: "/[ab]{999}/" }, 10, ["spec has regular expressions that are too slow together"]],
])("%j, %i times in a declaration, gives %j", (rule, count, problems) => {
  expect(problemsInGit(rule, count)).toEqual(problems);
});

// Each of these would take the compiler a large part of a second. The last has an error that it would find first.
test.each([
  ["a".repeat(2049), "too long"],
  [String.raw`(?i)[b-\x{1e900}]`, "too large character classes"],
  [String.raw`\pL`.repeat(101), "too large character classes"],
  [String.raw`(${"[)]a".repeat(50)})(?i){1,999}\8`, "too many repetitions"],
])("pattern %# is refused before it is compiled", (source, error) => {
  expect(findRe2Error(source)).toBe(error);
});

describe("a pattern that RE2 rejects", () => {
  test.each([
    [{ target: { name: "(?!web).*" } }, "target.name", "invalid or unsupported Perl syntax"],
    [{ target: { kind: "a{999}".repeat(6) } }, "target.kind", "too many repetitions"],
    [{ manager: String.raw`/(a)\1/` }, "manager", "invalid escape sequence"],
  ])("is an error in Git: %j", (rule, key, cause) => {
    expect(problemsInGit(rule)).toEqual([`spec.ignore[0].${key} is not valid in RE2 (${cause})`]);
  });

  test.each([
    [String.raw`ownership: { allow: [{ manager: '/\é/' }] }`, "ownership.allow[0].manager"],
    ["reports: { people: ['/^(?!flux)/'] }", "reports.people[0]"],
    ["ignore: [{ path: /spec/a, target: { name: '(?!web).*' } }]", "ignore[0].target.name"],
  ])("is a warning in the agent's configuration: %s", (line, key) => {
    expect(summarizeConfig(configWithStackLines(line))).toEqual([
      "ok",
      expect.stringContaining(`${key} is not valid in RE2`),
    ]);
  });

  test("still matches", () => {
    expect(["web", "api"].filter((name) => selectsName("(?!web).*", name))).toEqual(["api"]);
    expect(matchesManager(compileManagerPattern(String.raw`/\é/`), "café")).toBe(true);
  });
});
