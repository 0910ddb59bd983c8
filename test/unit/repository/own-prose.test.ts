import { readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";

/** Gives codes to the texts that earlier releases stored. */
const MIGRATION = "core/state/migration/version-7.ts";

/** The searches that remain. Add none that decides anything: give the message a code. */
const EXCEPTIONS = {
  // These only choose the words of a message.
  "cli/commands/plan.ts": ["in the stack's source", "in children"],
  "cli/context/ad-hoc-stack.ts": ["the stack's", "source.path of the stack"],
  "cli/explain/annotations.ts": ["the state"],
  "cli/explain/text.ts": ["not set"],
  "cli/output/errors.ts": ["Lockstep will retry"],
  "core/manifests/repeated-warnings.ts": ["also in", "is written twice"],
  "core/report/messages/errors.ts": [
    "certificate is not trusted",
    "the stack's allow.namespaces",
    "check source.path",
  ],
  "web/objects/log-page.ts": ["div class"],
  // A forge's status and Helm's record have no field for a code, so these words are a stored format.
  "agent/helm-records/history.ts": ["then failed"],
  "core/report/history/commit-status.ts": ["failed after its rollout"],
  // Constants that are compared within one process, whatever their words are.
  "core/drift/ownership/rules/controller-fields.ts": ["writes its status"],
  "core/state/status/other-team.ts": ["another team's stack"],
  "core/rollout/reasons.ts": ["it runs"],
  // A text without a code is searched for the names of hidden stacks.
  "web/access/omission.ts": ["a child", "the details involve"],
};

/** A comment, a string, a template without its nested ones, or a regular expression. */
const TOKEN =
  /\/\/.*|\/\*[\s\S]*?\*\/|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|`(?:\\.|[^`\\])*`|(?<=[=(,:[?&|!>]\s*|return |^\s*)\/(?:\\.|\[(?:\\.|[^\]\\\n])*\]|[^/\\\n])+\//gm;
const SEARCH = String.raw`(?:\.(?:startsWith|endsWith|includes|indexOf|lastIndexOf|replace|replaceAll|split)\(|[!=]==|\bcase)\s*`;
const ENDS_IN_SEARCH = new RegExp(`${SEARCH}$`);
const CONSTANT = new RegExp(`(?<=${SEARCH})[A-Z][A-Z_]+\\b(?!\\.)`, "g");
const PHRASE = /(?<![\w'])[A-Za-z][a-z'.]*(?: [a-z][a-z'.]*\b)+/g;
/** Lockstep shares these words with the programs whose errors it reads. */
const COMMON =
  /^(?:not found|failed to|unable to|could not|timed out|is forbidden|in the namespace|exceeds the|must end|no value|no parameter|version https|with name|and image)$/;

/** The runs of words that a file compares a text with or looks for in one, and the literals that it writes. */
function readLiterals(source: string, searchedConstants: ReadonlySet<string>) {
  const searched: string[] = [];
  const written: string[] = [];
  for (const { 0: token, index } of source.matchAll(TOKEN)) {
    if (/^\/[/*]/.test(token) || !token.includes(" ")) continue;
    const before = source.slice(Math.max(0, index - 60), index);
    const isSearch = token.startsWith("/") || ENDS_IN_SEARCH.test(before);
    if (!isSearch) written.push(token);
    if (isSearch || searchedConstants.has(/const (\w+) =\s*$/.exec(before)?.[1] ?? "")) {
      searched.push(...(token.replaceAll(/\\\w|\$\{.*?\}/g, "|").match(PHRASE) ?? []));
    }
  }
  return { searched, written };
}

/** By file, the phrases that it searches for and that some file writes. */
function findOwnProse(sources: ReadonlyMap<string, string>): Record<string, string[]> {
  const constants = new Set([...sources.values()].flatMap((each) => each.match(CONSTANT) ?? []));
  const files = [...sources].map(([file, text]) => ({ file, ...readLiterals(text, constants) }));
  const prose = files.flatMap(({ written }) => written).join("\n");
  const found = files.map(({ file, searched }) => {
    const phrases = searched.filter((each) => prose.includes(each) && !COMMON.test(each));
    return [file, [...new Set(phrases)]] as const;
  });
  return Object.fromEntries(found.filter(([, phrases]) => phrases.length > 0));
}

test.each([
  'reason.startsWith("waits for stack")',
  "/^waits for (?!stack )/.test(reason)",
  "reason === `waits for stack ${name}`",
  'const WAIT = "waits for stack"; reason.includes(WAIT)',
])("the search in %s is found", (code) => {
  const sources = new Map([
    ["writer.ts", "hold(`waits for stack ${name}`)"],
    ["reader.ts", code],
    ["adapter.ts", 'stderr.includes("not a git repository") // waits for stack'],
  ]);
  expect(Object.keys(findOwnProse(sources))).toEqual(["reader.ts"]);
});

test("no code searches for words that Lockstep writes; it decides on a message's code", () => {
  const root = new URL("../../../src/", import.meta.url);
  const files = readdirSync(root, { recursive: true, encoding: "utf8" });
  const found = findOwnProse(
    new Map(
      files
        .filter((file) => file.endsWith(".ts"))
        .map((file) => [file, readFileSync(new URL(file, root), "utf8")]),
    ),
  );
  // Adapters read other programs' words, which messages often repeat.
  const entries = Object.entries(found).filter(
    ([file]) => file !== MIGRATION && !file.startsWith("adapters/"),
  );
  expect(Object.fromEntries(entries)).toEqual(EXCEPTIONS);
});
