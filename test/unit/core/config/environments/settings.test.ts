import { expect, test } from "vitest";
import { isOnForge } from "../../../../../src/core/config/environments/settings.ts";
import { parseConfig } from "../../../../../src/core/config/parsing/parser.ts";

function parse(keys = {}, settings = {}) {
  const pullRequests = { serviceAccount: "previews/deployer", namespaces: ["pr-*"], ...keys };
  const source = { url: "https://github.com/team/prod.git", tokenEnv: "GIT" };
  const stack = { name: "prod", source, children: { from: ["argocd"], pullRequests }, ...settings };
  const config = { cluster: { name: "demo", connect: "kubeconfig" }, stacks: [stack] };
  return parseConfig(JSON.stringify(config), "agent.config.yaml");
}

const REPORTS = { reports: { pullRequest: { tokenEnv: "FORGE" } } };

test.each([
  [{}, {}, "GIT"],
  [{}, REPORTS, "FORGE"],
  [{ tokenEnv: "OWN" }, REPORTS, "OWN"],
])("with %j and %j, the token is in %s", (keys, settings, tokenEnv) => {
  expect(parse(keys, settings).value.config.stacks[0].environments).toMatchObject({
    repositories: ["team/prod"],
    forge: { api: "https://api.github.com", tokenEnv },
  });
});

test.each([
  [{ serviceAccount: undefined }, "serviceAccount"],
  [{ namespaces: [] }, "namespaces"],
  [{ namespaces: ["*"] }, "is not a valid pattern"],
  [{ api: "https://other.example/api/v3" }, "has no token"],
])("%j is an error", (keys, message) => {
  expect(parse(keys).problems[0].what).toContain(message);
});

test.each([
  ["https://github.com/Team/shop.git", true],
  ["git@github.com:team/shop.git", true],
  ["https://github.com/team/other", false],
  ["https://other.example/team/shop", false],
  ["git@other.example:team/shop.git", false],
])("%s is team/shop on the forge: %s", (url, expected) => {
  expect(isOnForge(parse().value.config.stacks[0], url, "team/shop")).toBe(expected);
});
