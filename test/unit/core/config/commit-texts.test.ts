import { expect, test } from "vitest";
import { briefConfig, readConfig, stackWith } from "../../../support/cli/config-text.ts";

function reportsOf(lines: string): unknown {
  const parsed = readConfig(stackWith(lines));
  return parsed.ok ? parsed.value.config.stacks[0]?.reports : parsed.problems;
}

test("by default, report commits use the agent's name and have no trailers or signature", () => {
  expect(reportsOf("reports: {}")).toEqual({
    path: "drift-reports",
    branch: "lockstep/demo/shop",
    everyMs: 300_000,
    values: true,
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

// Errors are written as `problem -> what is expected`.
const NAME =
  "is not a valid committer name -> 1 to 256 characters without < and >, and no leading or trailing space or punctuation";
const EMAIL = "is not a valid email address -> an address such as lockstep@example.org";

test.each([
  ["''", "a@b.example", `name ${NAME}`],
  ["'a <b'", "a@b.example", `name ${NAME}`],
  ["'a>'", "a@b.example", `name ${NAME}`],
  ["' a'", "a@b.example", `name ${NAME}`],
  ["'a.'", "a@b.example", `name ${NAME}`],
  ['"a\\nb"', "a@b.example", `name ${NAME}`],
  ['"a\\u2028b"', "a@b.example", `name ${NAME}`],
  [`'${"a".repeat(257)}'`, "a@b.example", `name ${NAME}`],
  ["a", "''", `email ${EMAIL}`],
  ["a", "nobody", `email ${EMAIL}`],
  ["a", "'a@b>'", `email ${EMAIL}`],
  ["a", "'<a@b'", `email ${EMAIL}`],
  ["a", "'a b@c'", `email ${EMAIL}`],
  ["a", '"a@b\\n"', `email ${EMAIL}`],
  ["a", "'@b'", `email ${EMAIL}`],
  ["a", "'a@'", `email ${EMAIL}`],
])("author %s <%s> is rejected", (name, email, problem) => {
  const lines = `reports: { author: { name: ${name}, email: ${email} } }`;
  expect(briefConfig(stackWith(lines)).map((line) => line.replace(/^\S+ /, ""))).toEqual([
    `stacks[0].reports.author.${problem}`,
  ]);
});

test("an author without an email address is rejected", () => {
  expect(briefConfig(stackWith("reports: { author: { name: a } }"))).toEqual([
    "5:16 stacks[0].reports.author.email is missing -> an address such as lockstep@example.org",
  ]);
});

const TRAILER =
  'is not a valid Git trailer -> one line "Token: value" of at most 256 characters, such as "Skip-CI: true"';

test.each([
  ["Skip-CI", TRAILER],
  ["Skip-CI:true", TRAILER],
  ["Skip CI: true", TRAILER],
  ["-Skip: true", TRAILER],
  ["Skip-CI: ", TRAILER],
  ["Skip-CI: true ", TRAILER],
  [": true", TRAILER],
  ["", TRAILER],
  ["A: b\\nC: d", TRAILER],
  [`A: ${"b".repeat(256)}`, TRAILER],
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
    briefConfig(stackWith(`reports: { trailers: ["${trailer}"] }`)).map((line) =>
      line.replace(/^\S+ /, ""),
    ),
  ).toEqual([`stacks[0].reports.trailers[0] ${problem}`]);
});

test("more than twenty trailers are rejected", () => {
  const all = Array.from({ length: 21 }, (_, index) => `'A: ${index}'`).join();
  expect(briefConfig(stackWith(`reports: { trailers: [${all}] }`))).toEqual([
    "5:26 stacks[0].reports.trailers is too long -> at most twenty trailers",
  ]);
});
