import { expect, test } from "vitest";
import { summarizeConfig } from "../../../support/cli/config-text.ts";

const SHA = "a".repeat(40);
const reports = {
  pullRequest: {
    forge: "gitea",
    api: "https://git.example/api/v1",
    repository: "a/b",
    tokenEnv: "T",
  },
};

function summarizeStacks(
  ...stacks: readonly { source: object; reports?: object }[]
): readonly string[] {
  const completeStacks = stacks.map((stack, index) => ({
    ...stack,
    name: `s${index}`,
    source: { url: "git@git.example:a/b", ...stack.source },
  }));
  return summarizeConfig(
    JSON.stringify({ cluster: { name: "demo", connect: "kubeconfig" }, stacks: completeStacks }),
  );
}

test.each([
  { source: { sshKeyFile: "key", knownHostsFile: "hosts" }, reports },
  { source: { tag: "v1", verify: { keysFile: "keys" } } },
  { source: { semver: ">=1.2.0 <2" } },
  { source: { commit: SHA, branch: "release" } },
])("accepts $source", (stack) => {
  expect(summarizeStacks(stack)).toEqual(["ok"]);
});

test.each([
  [{ tag: "v1", semver: "1.x" }, "source.semver cannot be combined with source.tag"],
  [{ tag: "v1", branch: "main" }, "source.branch cannot be combined with source.tag"],
  [{ tag: "../v1" }, "is not a valid tag name"],
  [{ semver: "latest" }, "is not a valid version range"],
  [{ semver: "" }, "is not a valid version range"],
  [{ commit: SHA.slice(1) }, "is not a full commit SHA"],
  [{ tokenFile: "token" }, "has no effect with an SSH URL"],
  [{ url: "https://git.example/a", sshKeyFile: "key" }, "needs an SSH URL"],
  [{ verify: {} }, "verify.keysFile"],
  [{ verify: null }, "source.verify"],
])("rejects %j", (source, message) => {
  expect(summarizeStacks({ source })).toEqual([expect.stringContaining(message)]);
});

test("pull requests need a branch", () => {
  expect(summarizeStacks({ source: { tag: "v1" }, reports })).toEqual([
    expect.stringContaining("cannot be combined with reports.pullRequest"),
  ]);
});

test("a report branch cannot be another stack's source branch, even if one uses SSH and the other HTTPS", () => {
  const httpsStack = { source: { url: "https://git.example/a/b.git", branch: "lockstep/demo/s0" } };
  expect(summarizeStacks({ source: {} }, httpsStack)).toEqual([
    expect.stringContaining("stacks[0].reports.branch"),
  ]);
});
