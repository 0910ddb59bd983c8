import { expect, test } from "vitest";
import { findBaseBranch } from "../../../../src/agent/publish/base-branch.ts";
import { parseConfig } from "../../../../src/core/config/parsing/parser.ts";
import { StackSet } from "../../../../src/core/config/stack-set.ts";

const URL = "https://git.example/team/deploy.git";
const FORGE = { forge: "gitea", tokenFile: "/token" };

function stack(name: string, branch: string, settings = {}, url = URL) {
  return { name, source: { url, branch }, ...settings };
}

function promoting(from: string, branch: string, url = URL) {
  return stack(from, from, { promote: { branch } }, url);
}

test.each([
  ["nothing promotes to it", {}, "production"],
  ["a stack promotes to it", { others: [promoting("main", "production")] }, "main"],
  [
    "that stack has another repository",
    { others: [promoting("main", "production", `${URL}2`)] },
    "production",
  ],
  [
    "other clusters promote in waves",
    {
      reported: [
        ["regions", "production"],
        ["main", "regions"],
      ],
    },
    "main",
  ],
  [
    "the reports form a cycle",
    {
      reported: [
        ["main", "production"],
        ["production", "main"],
      ],
    },
    "main",
  ],
  [
    "the setting names a branch",
    { others: [promoting("main", "production")], base: "trunk" },
    "trunk",
  ],
])(
  "the base of production's pull requests, if %s",
  async (_, { base, others = [], reported = [] }, expected) => {
    const own = stack("live", "production", { reports: { pullRequest: { ...FORGE, base } } });
    const file = { cluster: { name: "test", connect: "kubeconfig" }, stacks: [own, ...others] };
    const { stacks } = parseConfig(JSON.stringify(file), "config.yaml").value.config;
    const files = reported.map(([branch, to]) => ({ branch, promotion: { branch: to } }));
    const ports = { pullRequests: { readStatusFiles: async () => files } };
    const setup = { config: stacks[0], ports, stacks: { current: new StackSet(stacks) } };
    expect(await findBaseBranch(setup)).toBe(expected);
  },
);
