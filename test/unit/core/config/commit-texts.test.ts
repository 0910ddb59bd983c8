import { expect, test } from "vitest";
import {
  configWithStackLines,
  readConfig,
  summarizeConfig,
} from "../../../support/cli/config-text.ts";

function reportsOf(lines: string): unknown {
  const parsed = readConfig(configWithStackLines(lines));
  return parsed.ok ? parsed.value.config.stacks[0]?.reports : parsed.problems;
}

test("by default, report commits use the agent's name and have no trailers or signature", () => {
  expect(reportsOf("reports: {}")).toEqual({
    path: "drift-reports",
    branch: "lockstep/demo/shop",
    everyMs: 300_000,
    // How long a reverted manual edit stays in the pull request.
    proposalMs: 604_800_000,
    // Extra field managers that count as users' tools.
    people: [],
    pullRequest: undefined,
    author: undefined,
    trailers: [],
    signingKeyFile: undefined,
  });
});

test("the author, trailers and signing key can be configured", () => {
  const author = "author: { name: 'Bot of Zoë', email: bot+drift@team.example }";
  const trailers = "trailers: ['Skip-CI: true', 'Signed-off-by: Bot <bot@team.example>']";
  expect(reportsOf(`reports: { ${author}, ${trailers}, signingKeyFile: key }`)).toMatchObject({
    author: { name: "Bot of Zoë", email: "bot+drift@team.example" },
    trailers: ["Skip-CI: true", "Signed-off-by: Bot <bot@team.example>"],
    signingKeyFile: "key",
  });
});

// Errors are written as `problem -> what is expected`. The tables strip their `line:column` prefix.
const NAME_ERROR =
  "is not a valid committer name -> 1 to 256 characters without < and >, and no leading or trailing space or punctuation";
const EMAIL_ERROR = "is not a valid email address -> an address such as lockstep@example.org";

test.each([
  ["''", "a@b.example", `name ${NAME_ERROR}`],
  ["'a <b'", "a@b.example", `name ${NAME_ERROR}`],
  ["'a>'", "a@b.example", `name ${NAME_ERROR}`],
  ["' a'", "a@b.example", `name ${NAME_ERROR}`],
  ["'a.'", "a@b.example", `name ${NAME_ERROR}`],
  ['"a\\nb"', "a@b.example", `name ${NAME_ERROR}`],
  ['"a\\u2028b"', "a@b.example", `name ${NAME_ERROR}`],
  [`'${"a".repeat(257)}'`, "a@b.example", `name ${NAME_ERROR}`],
  ["a", "''", `email ${EMAIL_ERROR}`],
  ["a", "nobody", `email ${EMAIL_ERROR}`],
  ["a", "'a@b>'", `email ${EMAIL_ERROR}`],
  ["a", "'<a@b'", `email ${EMAIL_ERROR}`],
  ["a", "'a b@c'", `email ${EMAIL_ERROR}`],
  ["a", '"a@b\\n"', `email ${EMAIL_ERROR}`],
  ["a", "'@b'", `email ${EMAIL_ERROR}`],
  ["a", "'a@'", `email ${EMAIL_ERROR}`],
])("author %s <%s> is rejected", (name, email, problem) => {
  const lines = `reports: { author: { name: ${name}, email: ${email} } }`;
  expect(
    summarizeConfig(configWithStackLines(lines)).map((line) => line.replace(/^\S+ /, "")),
  ).toEqual([`stacks[0].reports.author.${problem}`]);
});

test("an author without an email address is rejected", () => {
  expect(summarizeConfig(configWithStackLines("reports: { author: { name: a } }"))).toEqual([
    "5:16 stacks[0].reports.author.email is missing -> an address such as lockstep@example.org",
  ]);
});

const TRAILER_ERROR =
  'is not a valid Git trailer -> one line "Token: value" of at most 256 characters, such as "Skip-CI: true"';

test.each([
  ["Skip-CI", TRAILER_ERROR],
  ["Skip-CI:true", TRAILER_ERROR],
  ["Skip CI: true", TRAILER_ERROR],
  ["-Skip: true", TRAILER_ERROR],
  ["Skip-CI: ", TRAILER_ERROR],
  ["Skip-CI: true ", TRAILER_ERROR],
  [": true", TRAILER_ERROR],
  ["", TRAILER_ERROR],
  ["A: b\\nC: d", TRAILER_ERROR],
  [`A: ${"b".repeat(256)}`, TRAILER_ERROR],
  [
    "Lockstep-Confirm-Prune: shop",
    "is a trailer reserved by Lockstep -> a different token, so that merging a Lockstep commit never counts as a confirmation",
  ],
  [
    "lockstep-x: y",
    "is a trailer reserved by Lockstep -> a different token, so that merging a Lockstep commit never counts as a confirmation",
  ],
])("trailer %j is rejected", (trailer, problem) => {
  expect(
    summarizeConfig(configWithStackLines(`reports: { trailers: ["${trailer}"] }`)).map((line) =>
      line.replace(/^\S+ /, ""),
    ),
  ).toEqual([`stacks[0].reports.trailers[0] ${problem}`]);
});

test("more than twenty trailers are rejected", () => {
  const trailers = Array.from({ length: 21 }, (_, index) => `'A: ${index}'`).join();
  expect(summarizeConfig(configWithStackLines(`reports: { trailers: [${trailers}] }`))).toEqual([
    "5:26 stacks[0].reports.trailers is too long -> at most twenty trailers",
  ]);
});
