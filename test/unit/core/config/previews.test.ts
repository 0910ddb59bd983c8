import { expect, test } from "vitest";
import { previewSharingKey } from "../../../../src/adapters/forge/connection.ts";
import { parseConfig } from "../../../../src/core/config/parsing/parser.ts";

const source = { url: "https://github.com/team/shop.git", tokenEnv: "GIT" };

function stackOrErrors(stack: object) {
  const parsed = parseConfig(
    JSON.stringify({
      cluster: { name: "a", connect: "kubeconfig" },
      stacks: [{ name: "shop", source, previews: { enabled: true }, ...stack }],
    }),
    "a.yaml",
  );
  if (parsed.ok) return parsed.value.config.stacks[0];
  return parsed.problems.map(({ what, expected }) => `${what}; expected ${expected}`).join();
}

test("previews infer their forge, and do not turn on drift pull requests", () => {
  expect(stackOrErrors({})).toMatchObject({
    previews: { forge: "github", repository: "team/shop", tokenEnv: "GIT" },
    reports: { pullRequest: undefined },
  });
  expect(stackOrErrors({ reports: { pullRequest: { tokenEnv: "API" } } })).toMatchObject({
    previews: { tokenEnv: "API" },
  });
  expect(stackOrErrors({ previews: { enabled: false } })).toMatchObject({ previews: undefined });
});

test.each([
  [{ source: { url: "./repository" } }, "previews requires a repository on a forge"],
  [{ source: { url: source.url } }, "previews has no token"],
  [{ source: { ...source, url: "https://git.example/a/b" } }, "previews.forge is missing"],
  [{ source: { ...source, tag: "v1" } }, "previews needs a source that follows a branch"],
  [{ source: { ...source, tag: "v1" } }, "no tag, semver, commit, revision or artifact in source"],
  [
    { previews: { enabled: true, forge: "gitea" }, reports: { pullRequest: {} } },
    "previews.forge cannot be combined",
  ],
])("%j is rejected", (stack, what) => {
  expect(stackOrErrors(stack)).toContain(what);
});

test("commitStatus can be turned off, also beside reports.pullRequest", () => {
  const previews = { enabled: true, commitStatus: false };
  expect(stackOrErrors({})).toMatchObject({ previews: { commitStatus: true } });
  expect(stackOrErrors({ previews, reports: { pullRequest: {} } })).toMatchObject({
    previews: { commitStatus: false },
  });
});

test.each([
  [{ name: "other", source: { ...source, path: "other" } }, true],
  [{ reports: { pullRequest: { labels: ["drift"] } } }, true],
  [{ previews: { enabled: true, commitStatus: false } }, true],
  [{ previews: { enabled: true, tokenEnv: "OTHER" } }, false],
  [{ previews: { enabled: true, tokenFile: "other" } }, false],
  [{ previews: { enabled: true, repository: "team/other" } }, false],
  [{ source: { ...source, branch: "other" } }, false],
  [
    { source: { ...source, tokenEnv: "OTHER" }, previews: { enabled: true, tokenEnv: "GIT" } },
    false,
  ],
])(
  "a stack with %j shares the data that previews read with a stack that has the default settings: %s",
  (stack, isShared) => {
    const [defaultKey, stackKey] = [stackOrErrors({}), stackOrErrors(stack)].map((each) =>
      previewSharingKey(each.source, each.previews),
    );
    expect(defaultKey === stackKey).toBe(isShared);
  },
);
