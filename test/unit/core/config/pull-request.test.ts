import { expect, test } from "vitest";
import {
  configWithStackLines,
  readConfig,
  summarizeConfig,
} from "../../../support/cli/config-text.ts";

const FULL_SECTION =
  "reports: { pullRequest: { forge: gitea, api: https://git.example/api/v1, repository: team/stack, tokenFile: token } }";

/** A configuration with the complete `pullRequest` section, in which `from` is replaced by `to`. */
function configWith(from: string, to: string): string {
  return configWithStackLines(FULL_SECTION.replace(from, to));
}

function reportsOf(text: string): unknown {
  const parsed = readConfig(text);
  return parsed.ok ? parsed.value.config.stacks[0]?.reports : parsed.problems;
}

test("a pull request's branch name is derived, and trailing slashes are removed from its API URL", () => {
  expect(reportsOf(configWith("api/v1,", "api/v1//,"))).toMatchObject({
    pullRequest: {
      forge: "gitea",
      api: "https://git.example/api/v1",
      repository: "team/stack",
      branch: "lockstep/demo/shop-adopt",
      tokenFile: "token",
      tokenEnv: undefined,
      caFile: undefined,
      labels: [],
      includeRights: false,
    },
  });
});

// `offer` is how long a reverted manual edit stays in the pull request. `people` lists extra field
// managers that count as users' tools.
test("reports.offer is converted to milliseconds, and reports.people accepts manager patterns", () => {
  const lines = "reports: { offer: 24h, people: ['kubectl*', '/^alice@/'] }";
  expect(reportsOf(configWithStackLines(lines))).toMatchObject({
    proposalMs: 86_400_000,
    people: ["kubectl*", "/^alice@/"],
    pullRequest: undefined,
  });
});

// Columns: title, a part of `FULL_SECTION`, and its replacement.
test.each([
  ["github.com", "gitea, api: https://git.example/api/v1", "github, api: https://api.github.com"],
  [
    "GitHub Enterprise",
    "gitea, api: https://git.example/api/v1",
    "github, api: https://git.example/api/v3",
  ],
  [
    "an API URL below a path",
    "api: https://git.example/api/v1",
    "api: https://git.example/gitlab/api/v4",
  ],
  [
    "GitLab subgroups",
    "gitea, api: https://git.example/api/v1, repository: team/stack",
    "gitlab, api: https://git.example/api/v4, repository: a/b/c/stack",
  ],
  ["a loopback port", "https://git.example/api/v1", "http://127.0.0.1:3000/api/v1"],
  ["IPv6 loopback", "https://git.example/api/v1", "'http://[::1]:3000/api/v1'"],
  ["another host than the source's", "https://git.example/api/v1", "https://api.other.example"],
  ["a repository name with dots and hyphens", "team/stack", "team-1/stack.config_2"],
  ["a token from a variable", "tokenFile: token", "tokenEnv: FORGE_TOKEN"],
  ["labels", "tokenFile: token", "tokenFile: token, labels: [drift, 'kind: report', 🚦]"],
])("accepts %s", (_title, from, to) => {
  expect(summarizeConfig(configWith(from, to))).toEqual(["ok"]);
});

// Each expected error is `line:column problem -> what is expected`.
const EXPECTED_API_URL =
  "a URL such as https://git.example/api/v1, https://api.github.com or https://gitlab.example/api/v4 (http:// only for localhost)";
const KEY_PATH = "stacks[0].reports.pullRequest";
const INVALID_REPOSITORY =
  "is not a valid repository path -> the path on the forge, without .git, such as team/stack";

test.each([
  ["http://git.example/api/v1", `${KEY_PATH}.api does not use HTTPS -> ${EXPECTED_API_URL}`],
  ["git.example/api/v1", `${KEY_PATH}.api is not a valid API URL -> ${EXPECTED_API_URL}`],
  [
    "https://git.example/api/v1?token=hunter2secret",
    `${KEY_PATH}.api is not a valid API URL -> ${EXPECTED_API_URL}`,
  ],
  [
    "https://git.example:77777/hunter2secret",
    `${KEY_PATH}.api is not a valid API URL -> ${EXPECTED_API_URL}`,
  ],
  [
    "https://1.2.3.4.5/hunter2secret",
    `${KEY_PATH}.api is not a valid API URL -> ${EXPECTED_API_URL}`,
  ],
  [
    "'https://git.example/hunter2secret x'",
    `${KEY_PATH}.api is not a valid API URL -> ${EXPECTED_API_URL}`,
  ],
  [
    "https://bot:hunter2secret@git.example/api/v1",
    `${KEY_PATH}.api contains credentials -> a URL without credentials; use tokenFile or tokenEnv instead`,
  ],
])("rejects the API URL %s", (url, problem) => {
  const text = configWith("https://git.example/api/v1", url);
  expect(summarizeConfig(text)).toEqual([`5:50 ${problem}`]);
  expect(JSON.stringify(readConfig(text))).not.toContain("hunter2secret");
});

test.each([
  "stack",
  "team/",
  "/stack",
  "../stack",
  "team/st ack",
  "team/stack.git",
  "team/a?b",
  "./stack",
])("rejects the repository %s", (repository) => {
  expect(summarizeConfig(configWith("team/stack", repository))).toEqual([
    `5:90 ${KEY_PATH}.repository ${INVALID_REPOSITORY}`,
  ]);
});

test.each([
  [
    "team/stack",
    "team/group/stack",
    `5:90 ${KEY_PATH}.repository has more than two path segments -> owner/name; only GitLab supports subgroups`,
  ],
  [
    ", tokenFile: token",
    "",
    `5:29 ${KEY_PATH} has no token -> tokenFile or tokenEnv: opening a pull request requires a token`,
  ],
  [
    "tokenFile: token",
    "tokenFile: token, tokenEnv: TOKEN",
    `5:130 ${KEY_PATH} sets both tokenFile and tokenEnv -> only one of them`,
  ],
  [
    "tokenFile: token",
    "tokenFile: token, token: hunter2secret",
    `5:120 unknown key "token" in ${KEY_PATH} -> tokenFile or tokenEnv instead: secrets do not belong in the configuration file`,
  ],
  [
    "forge: gitea",
    "forge: githb",
    `5:38 ${KEY_PATH}.forge has the unsupported value "githb" -> did you mean "github"?`,
  ],
  [
    "tokenFile: token",
    "tokenFile: token, labels: ['a,b']",
    `5:129 ${KEY_PATH}.labels[0] is not a valid label -> a name of 1 to 50 characters, without commas or leading or trailing spaces`,
  ],
  [
    "tokenFile: token",
    "tokenFile: token, labels: [a, b, c, d, e, f, g, h, i, j, k]",
    `5:128 ${KEY_PATH}.labels is too long -> at most ten labels`,
  ],
])("rejects replacing %s with %s", (from, to, problem) => {
  expect(summarizeConfig(configWith(from, to))).toEqual([problem]);
});

test("a folder source cannot have pull requests", () => {
  const text = configWithStackLines(FULL_SECTION).replace(
    "https://git.example/team/stack",
    "./manifests",
  );
  expect(summarizeConfig(text)).toEqual([
    `5:29 ${KEY_PATH} requires a repository on a forge, but the source is a local folder -> the key to be removed, or an HTTPS or SSH URL in source.url`,
  ]);
});

test.each([
  [
    "offer: 0s",
    "5:23 stacks[0].reports.offer is out of range -> a duration such as 30s, 10m or 1h30m, from 1s to 576h",
  ],
  [
    "people: ['ku*ctl']",
    "5:25 stacks[0].reports.people[0] has a * that is not its last character -> an exact name, a prefix and *, or a regular expression between slashes",
  ],
])("rejects %s", (setting, problem) => {
  expect(summarizeConfig(configWithStackLines(`reports: { ${setting} }`))).toEqual([problem]);
});

// Columns: a second stack's `reports` and name, and the key that conflicts, or `ok`.
test.each([
  ["reports: {}", "shop-adopt", "stacks[1].reports.branch"],
  ["reports: { branch: lockstep/demo/shop-adopt/x }", "other", "stacks[1].reports.branch"],
  ["reports: { branch: drift }", "other", "ok"],
])(
  "the pull request's branch must not collide with a report branch: %s in stack %s",
  (reports, name, conflictingKey) => {
    const text = `${configWithStackLines(FULL_SECTION)}  - { name: ${name}, source: { url: https://git.example/team/stack.git }, ${reports} }\n`;
    expect(summarizeConfig(text)).toEqual([
      conflictingKey === "ok"
        ? "ok"
        : `5:29 ${KEY_PATH} uses the branch lockstep/<cluster>/<stack>-adopt, which conflicts with ${conflictingKey} in the same repository -> a different branch or stack name`,
    ]);
  },
);
