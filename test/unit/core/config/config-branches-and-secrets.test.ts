import { describe, expect, test } from "vitest";
import {
  configWithStackLines,
  MINIMAL_CONFIG,
  readConfig,
  summarizeConfig,
} from "../../../support/cli/config-text.ts";

// Each expected error is `line:column problem -> what is expected`.
describe("a report branch must not collide with a source branch", () => {
  const CONFLICT_ERROR =
    "stacks[0].reports.branch conflicts with the source branch of stacks[0] in the same repository -> a dedicated branch: the names must differ, and neither may be a path prefix of the other";

  test.each([
    ["the source branch itself is rejected", "reports: { branch: main }", `5:24 ${CONFLICT_ERROR}`],
    [
      "a branch below the source branch is rejected, because Git cannot have both",
      "reports: { branch: main/drift }",
      `5:24 ${CONFLICT_ERROR}`,
    ],
    ["another branch is accepted", "reports: { branch: drift }", "ok"],
  ])("%s", (_title, line, expected) => {
    expect(summarizeConfig(configWithStackLines(line))).toEqual([expected]);
  });

  test("one stack's report branch cannot be another's source branch", () => {
    const text = `cluster: { name: demo, connect: kubeconfig }
stacks:
  - { name: a, source: { url: https://git.example/x.git } }
  - { name: b, source: { url: https://git.example/x/, branch: lockstep/demo/a } }
`;
    expect(summarizeConfig(text)).toEqual([
      "3:5 stacks[0].reports.branch conflicts with the source branch of stacks[1] in the same repository -> a dedicated branch: the names must differ, and neither may be a path prefix of the other",
    ]);
  });
});

describe("secrets in the configuration are rejected and never appear in error messages", () => {
  test.each([
    [
      "token: hunter2secret",
      '4:53 unknown key "token" in stacks[0].source -> tokenFile or tokenEnv instead: secrets do not belong in the configuration file',
    ],
    [
      "password: hunter2secret",
      '4:53 unknown key "password" in stacks[0].source -> tokenFile or tokenEnv instead: secrets do not belong in the configuration file',
    ],
    [
      "branch: 'hunter2secret  '",
      "4:61 stacks[0].source.branch is not a valid branch name -> a name such as main or team/main, without refs/heads/, of at most 200 characters",
    ],
  ])("a source with `%s`", (setting, problem) => {
    const text = MINIMAL_CONFIG.replace("team/stack }", `team/stack , ${setting} }`);
    expect(summarizeConfig(text)).toEqual([problem]);
    expect(JSON.stringify(readConfig(text))).not.toContain("hunter2secret");
  });

  test.each([
    ["https://bot:hunter2secret@git.example/a", "contains credentials"],
    ["https://hunter2secret@git.example/a", "contains credentials"],
    ["https://git.example/a?token=hunter2secret", "has a query or a fragment"],
    ["http://git.example/hunter2secret", "does not use HTTPS"],
    ["git:hunter2secret@git.example/a", "is not a valid SSH URL"],
    ["ssh://git:hunter2secret@git.example/a", "is not a valid SSH URL"],
    ["ftp://git.example/hunter2secret", "has an unknown scheme"],
    ["https:///hunter2secret", "has no valid host"],
  ])("the source URL %s", (url, what) => {
    const text = MINIMAL_CONFIG.replace("https://git.example/team/stack", `"${url}"`);
    const parsed = readConfig(text);
    expect(parsed.ok ? "ok" : parsed.problems.map((problem) => problem.what)).toEqual([
      `stacks[0].source.url ${what}`,
    ]);
    expect(JSON.stringify(parsed)).not.toContain("hunter2secret");
  });

  test.each([
    "https://git.example:8443/a.git",
    "http://127.0.0.1:3000/a",
    "http://[::1]:3000/a",
    ".lockstep/repository",
    "/srv/git/a b",
  ])("%s is accepted", (url) => {
    expect(
      summarizeConfig(MINIMAL_CONFIG.replace("https://git.example/team/stack", `"${url}"`)),
    ).toEqual(["ok"]);
  });
});
