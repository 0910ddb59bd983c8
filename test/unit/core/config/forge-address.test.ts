import { expect, test } from "vitest";
import { readConfig } from "../../../support/cli/config-text.ts";

const githubApp = { appId: 7, privateKeyFile: "app.pem" };

/** Parses a stack, and returns its pull request settings or the errors. */
function pullRequestSettingsOf(source: object, pullRequest?: object): unknown {
  const stacks = [{ name: "shop", source, reports: { pullRequest } }];
  const parsed = readConfig(
    JSON.stringify({ cluster: { name: "demo", connect: "embedded" }, stacks }),
  );
  return parsed.ok
    ? parsed.value.config.stacks[0].reports.pullRequest
    : parsed.problems.map(({ what }) => what);
}

// The result is written as `<forge> <API URL> <repository>`.
test.each([
  ["https://GitHub.com/A/b.git/", {}, "github https://api.github.com A/b"],
  ["git@github.com:a/b.git", {}, "github https://api.github.com a/b"],
  ["ssh://git@ssh.github.com:443/a/b", {}, "github https://api.github.com a/b"],
  ["https://x.ghe.com/a/b", {}, "github https://api.x.ghe.com a/b"],
  ["https://github.com.example/a/b", {}, "github https://github.com.example/api/v3 a/b"],
  ["git@gitlab.com:a/b/c.git", {}, "gitlab https://gitlab.com/api/v4 a/b/c"],
  ["https://gitlab.example:8443/a/b/c", {}, "gitlab https://gitlab.example:8443/api/v4 a/b/c"],
  [
    "https://gitlab.example/x/a/b",
    { api: "https://gitlab.example/x/api/v4" },
    "gitlab https://gitlab.example/x/api/v4 a/b",
  ],
  ["https://codeberg.org/a/b", {}, "gitea https://codeberg.org/api/v1 a/b"],
  ["https://forgejo.example/x/a/b", {}, "gitea https://forgejo.example/x/api/v1 a/b"],
  ["http://127.0.0.1:3000/a/b", { forge: "gitea" }, "gitea http://127.0.0.1:3000/api/v1 a/b"],
  ["https://github.com/a/b", { repository: "c/d" }, "github https://api.github.com c/d"],
])("the source %s with the pullRequest settings %j resolves to %s", (url, settings, expected) => {
  const [forge, api, repository] = expected.split(" ");
  expect(pullRequestSettingsOf({ url }, { ...settings, tokenFile: "t" })).toMatchObject({
    forge,
    api,
    repository,
  });
});

const url = "https://github.com/a/b";

test.each([
  [{ url, tokenEnv: "GIT", caFile: "ca" }, {}, { tokenEnv: "GIT", caFile: "ca" }],
  [{ url, tokenFile: "git" }, { tokenEnv: "API" }, { tokenEnv: "API", tokenFile: undefined }],
  [{ url: "git@github.com:a/b", githubApp }, {}, { githubApp }],
  [{ url, githubApp }, { tokenFile: "api" }, { githubApp: undefined, tokenFile: "api" }],
])(
  "infers the API's credentials from the source %j and the settings %j",
  (source, settings, expected) => {
    expect(pullRequestSettingsOf(source, settings)).toMatchObject(expected);
  },
);

test.each([
  [{ url: "https://git.example/a/b", tokenFile: "t" }, {}, "forge is missing"],
  [{ url: "git@github.work:a/b" }, { tokenFile: "t" }, "api is missing"],
  [{ url: "https://github.com/a", tokenFile: "t" }, {}, "repository is missing"],
  [{ url, tokenFile: "t" }, { api: "https://other.example" }, "has no token"],
  [{ url, githubApp, tokenFile: "t" }, undefined, "cannot be combined with a token"],
  [{ url, githubApp }, { forge: "gitea" }, "only with GitHub"],
  [{ url: "git@github.com:a/b", githubApp }, undefined, "needs the HTTPS URL"],
  [{ url: "./folder", githubApp }, undefined, "needs the HTTPS URL"],
])("the source %j with the settings %j is an error: %s", (source, settings, expected) => {
  expect(pullRequestSettingsOf(source, settings)).toEqual([expect.stringContaining(expected)]);
});

const api = "https://ghe.example/api/v3";

test.each([
  ["git@ghe.example:a/b.git", { enabled: true, api }, api],
  ["https://git.example/a/b", { enabled: true, api }, api],
  ["https://git.example/a/b", { enabled: false, api }, "https://git.example/api/v3"],
])("the GitHub App of %s with the previews %j uses the API %s", (address, previews, expected) => {
  const stacks = [{ name: "shop", source: { url: address, githubApp }, previews }];
  const parsed = readConfig(
    JSON.stringify({ cluster: { name: "demo", connect: "embedded" }, stacks }),
  );
  expect(parsed.ok && parsed.value.config.stacks[0].source.githubApp).toMatchObject({
    api: expected,
    repository: "a/b",
  });
});
