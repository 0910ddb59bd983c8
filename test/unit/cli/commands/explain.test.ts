import { describe, expect, test } from "vitest";
import { parseArguments } from "../../../../src/cli/arguments/parser.ts";
import { buildIndex, findTopics, suggestNames } from "../../../../src/cli/explain/lookup.ts";
import { runInProcess } from "../../../support/cli/run-in-process.ts";
import { captures, listFiles, ROOT, read } from "../../repository/manual.ts";

const INDEX = buildIndex();

function namesFoundBy(text: string): string[] {
  return findTopics(text, INDEX).map(({ name }) => name);
}

async function explain(...args: readonly string[]) {
  return runInProcess(["explain", ...args], { folder: ROOT });
}

describe("nothing is left out:", () => {
  const source = [...listFiles("src"), ...listFiles("simulator/src/base")]
    .filter((path) => path.endsWith(".ts") && !path.startsWith("src/cli/explain/"))
    .map(read)
    .join("\n");

  interface JsonSchema {
    readonly properties?: Readonly<Record<string, JsonSchema>>;
    readonly items?: JsonSchema;
    readonly anyOf?: readonly JsonSchema[];
  }

  function listKeys({ properties = {}, items, anyOf = [] }: JsonSchema, path: string): string[] {
    return [
      ...Object.entries(properties).flatMap(([name, schema]) => {
        const key = path === "" ? name : `${path}.${name}`;
        return [key, ...listKeys(schema, key)];
      }),
      ...(items === undefined ? [] : listKeys(items, `${path}[]`)),
      ...anyOf.flatMap((schema) => listKeys(schema, path)),
    ];
  }

  test("every key of the JSON Schema is explained", () => {
    const keys = listKeys(JSON.parse(read("docs/reference/configuration.schema.json")), "");
    expect(keys).toContain("stacks[].promote.clusters[].keysFile");
    expect(keys.filter((key) => namesFoundBy(key)[0] !== key)).toEqual([]);
  });

  test("every label and annotation in the source is explained", () => {
    const keys = captures(source, /"((?:source\.)?lockstep\.dev\/[a-z-]+)"/g);
    // These are types of Secrets.
    expect(keys.filter((key) => namesFoundBy(key).length === 0).toSorted()).toEqual([
      "lockstep.dev/edits",
      "lockstep.dev/revisions",
    ]);
  });

  test("every error code in the source is explained", () => {
    const codes = [
      ...captures(source, /(?:new (?!Type|Range|Refusal)\w+Error\(\s*|\bcode: )"([a-z-]+)"/g),
      ...captures(read("simulator/src/base/embedded-error.ts"), /\| "([a-z-]+)"/g),
    ];
    const unexplained = codes.filter(
      (code) => !findTopics(code, INDEX).some(({ kind }) => kind === "error"),
    );
    // One is zod's, and a preview shows the others only as titles.
    expect(new Set(unexplained)).toEqual(new Set(["custom", "validation", "missing-permission"]));
  });

  test.each(["CheckFailed", "CrashLoop"])("the stall %s is explained", (reason) => {
    expect(namesFoundBy(reason)).toEqual([reason]);
  });

  test("every topic is found by its name, and has a meaning and a next step", () => {
    const incomplete = INDEX.map(({ topic }) => topic).filter(
      (topic) =>
        !findTopics(topic.name, INDEX).includes(topic) ||
        (topic.meaning === "" && topic.kind !== "section") ||
        !/^\S.*\.$/.test(topic.nextStep),
    );
    expect(incomplete).toEqual([]);
  });

  test("no text leans on the row above it, or names a key or command that does not exist", () => {
    const topics = INDEX.map(({ topic }) => topic);
    const keyTopics = topics.filter(({ kind }) => kind === "key");
    expect(keyTopics.filter(({ meaning }) => /^(Its|Their|That|The same) /.test(meaning))).toEqual(
      [],
    );
    const advice = topics.map(({ nextStep }) => nextStep).join("\n");
    const keys = captures(advice, /`(?!metadata)(\w+(?:\.\w+)+)[`:]/g);
    expect(keys.filter((key) => namesFoundBy(key).length === 0)).toEqual([]);
    const commands = new Set(captures(advice, /`lockstep (\w+)/g));
    expect([...commands].filter((name) => !parseArguments(["help", name], "0").ok)).toEqual([]);
  });
});

test.each([
  ["stacks[0].apply.manual", "stacks[].apply.manual"],
  [".stacks.12.apply.manual", "stacks[].apply.manual"],
  ["APPLY.MANUAL", "stacks[].apply.manual"],
  ["`manual: true`", "stacks[].apply.manual"],
  ["spec.apply.manual", "stacks[].apply.manual"],
  ["spec.namespace", "stacks[].namespace"],
  ["helm.values.image.tag", "stacks[].helm.values"],
  ["lockstep.dev/skip-reconciliation=true", "lockstep.dev/skip-reconciliation"],
  ["skip-until", "lockstep.dev/skip-until"],
  ['metadata.annotations["lockstep.dev/after"]', "lockstep.dev/after"],
  ["lockstep.dev/seen-4f2a9c", "lockstep.dev/seen-…"],
  ["sync-wave", "argocd.argoproj.io/sync-wave"],
  ["helm.sh/resource-policy: keep", "helm.sh/resource-policy"],
  ["(versionbehind, for 14s)", "VersionBehind"],
  ["(no-such-branch);", "no-such-branch"],
  ["Rolling out", "ApplyingChanges"],
])("%s finds %s", (text, name) => {
  expect(namesFoundBy(text)).toEqual([name]);
});

test("an ambiguous name has all its meanings, the stack's own key first", () => {
  expect(namesFoundBy("mode")).toEqual([
    "stacks[].mode",
    "stacks[].modes[].mode",
    "lockstep.dev/mode",
  ]);
  expect(findTopics("Stalled", INDEX).map(({ kind }) => kind)).toEqual(["reason", "phase"]);
});

test.each([
  ["stacks[0].aply.manual", "apply.manual"],
  ["spec.aply.manual", "apply.manual"],
  ["gates.manual", "apply.manual"],
  ["lockstep.dev/aftr", "lockstep.dev/after"],
  ["VersionBehnd", "VersionBehind"],
  ["deadline", "gates.progressDeadline"],
])("%s is unknown, and near %s", (text, name) => {
  expect(namesFoundBy(text)).toEqual([]);
  expect(suggestNames(text, INDEX)).toContain(name);
});

test.each([
  ["apply.manual", true],
  ["helm.chart.version", true],
  ["apply.preflight", false],
  ["helm.chart.verify.keysFile", false],
  ["fights.budget", false],
])("a child may set %s: %s", (key, isAllowed) => {
  expect(findTopics(key, INDEX)[0]?.nextStep.includes(`\`spec.${key}\``)).toBe(isAllowed);
});

test("a key is printed with its values, its default and where to set it", async () => {
  expect(await explain("fights.onBudget")).toEqual({
    code: 0,
    stderr: "",
    stdout: `stacks[].fights.onBudget (configuration key)
  Whether reverts \`slow\` down or \`stop\` over budget.
  values:   \`slow\`, \`stop\`
  default:  \`slow\`
  next:     Set it on a stack in the configuration file; a child's Stack document cannot set it.
            Then run \`lockstep validate\`.
`,
  });
});

test("a section lists its keys, and that of a child only those that it may set", async () => {
  expect((await explain("stacks[].prune")).stdout).toMatch(
    /enabled +Delete .* Default: `true`\.\n +limit +Keys: objects, percent\./,
  );
  expect((await explain("Stack")).stdout).toMatch(/apply +Keys: force, selfHeal, manual\./);
});

test("advice has no link into the manual", async () => {
  const { stdout } = await explain("wrong-cluster", "-o", "json");
  expect(JSON.parse(stdout).topics[0].nextStep).toBe(
    "Select the right context, or rename the cluster.",
  );
});

test("the JSON has no link into the manual", async () => {
  const { stdout } = await explain("lockstep.dev/prune", "-o", "json");
  expect(JSON.parse(stdout).topics).toEqual([
    {
      kind: "annotation",
      name: "lockstep.dev/prune",
      meaning: "Keeps the object when it is removed from Git.",
      values: "`disabled`",
      default: "the stack's `prune` settings",
      nextStep: "Set it in Git, in `metadata.annotations` of the object.",
    },
  ]);
});

test.each([
  ["VersionBehnd", 'did you mean "VersionBehind"?'],
  ["", 'expected one that "lockstep explain" lists'],
  ["zq".repeat(10_000), 'expected one that "lockstep explain" lists'],
])("an unknown name exits with 2 (%#)", async (name, advice) => {
  expect(await explain(name)).toEqual({
    code: 2,
    stdout: "",
    stderr: expect.stringContaining(advice),
  });
});

test("without a name it lists the names, and LOCKSTEP_SERVER does not apply", async () => {
  expect((await explain()).stdout).toContain("spec, cluster, agent, stacks\n");
  expect(parseArguments(["explain"], "0", "https://lockstep.example")).not.toHaveProperty(
    "value.fallbackServer",
  );
});
