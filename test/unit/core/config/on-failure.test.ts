import { expect, test } from "vitest";
import { forgeOf } from "../../../../src/core/config/agent-config.ts";
import { parseConfig } from "../../../../src/core/config/parsing/parser.ts";

const source = { url: "https://github.com/team/shop.git", tokenEnv: "GIT" };
const selfHosted = { ...source, url: "https://git.example/team/shop" };

function forgesOrErrors(stack: object) {
  const stacks = [{ name: "shop", source, onFailure: { pullRequest: true }, ...stack }];
  const text = JSON.stringify({ cluster: { name: "a", connect: "kubeconfig" }, stacks });
  const parsed = parseConfig(text, "a.yaml");
  return parsed.ok
    ? parsed.value.config.stacks.map(forgeOf)
    : parsed.problems.map(({ what }) => what);
}

test.each([
  [{}, { forge: "github", repository: "team/shop", tokenEnv: "GIT" }],
  [{ reports: { pullRequest: { tokenEnv: "API" } } }, { tokenEnv: "API" }],
  [{ source: selfHosted, previews: { enabled: true, forge: "gitea" } }, { forge: "gitea" }],
  [{ source: selfHosted, onFailure: { rollback: true } }, undefined],
])("with %j, the forge for onFailure pull requests is %j", (stack, forge) => {
  expect(forgesOrErrors(stack)).toMatchObject([forge]);
});

test.each([
  [{ url: "./repository" }, "requires a repository on a forge"],
  [{ url: source.url }, "needs a forge and a token"],
  [selfHosted, "needs a forge and a token"],
  [{ ...source, tag: "v1" }, "needs a source that follows a branch"],
])("onFailure.pullRequest with the source %j gives exactly one error", (invalidSource, what) => {
  expect(forgesOrErrors({ source: invalidSource })).toEqual([
    expect.stringContaining(`onFailure.pullRequest ${what}`),
  ]);
});
