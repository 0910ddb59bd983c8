import { describe, expect, it } from "vitest";
import { isAlias, parse } from "yaml";
import { readCanonical } from "../../../../src/adapters/render/kustomize/canonical.ts";
import { generate } from "../../../../src/adapters/render/kustomize/ksops-generator.ts";
import {
  listDocumentsInSteps,
  parseShortYaml,
} from "../../../../src/core/manifests/yaml/parser.ts";
import { finish, finishAsync, type Steps } from "../../../../src/core/manifests/yaml/steps.ts";
import {
  parseSyntaxTrees,
  parseSyntaxTreesInSteps,
} from "../../../../src/core/manifests/yaml/syntax-trees.ts";

/** Each item has three tokens. The anchor keeps the text from the fast reader. */
function listOf(count: number): string {
  return `list: &list [${"a,".repeat(count)}]\n`;
}

async function run<Result>(steps: Steps<Result>): Promise<{ result: Result; pauses: number }> {
  let pauses = 0;
  const result = await finishAsync(steps, async () => {
    pauses += 1;
  });
  return { result, pauses };
}

describe("a short parse", () => {
  it("gives values for up to 30,000 tokens", () => {
    expect(finish(parseShortYaml(listOf(9_900)))).toMatchObject([{ problems: [] }]);
    expect(
      finish(parseShortYaml(listOf(10_100))).flatMap(({ problems }) => problems),
    ).toMatchObject([{ expected: "at most 30000 YAML tokens" }]);
  });

  it("counts the tokens of all documents together", () => {
    expect(finish(parseShortYaml("---\na: b\n".repeat(4_500))).at(-1)?.isBroken).toBe(true);
  });

  it("gives values for more tokens of simple YAML, up to 256 KiB", () => {
    const [shorter, longer] = [60_000, 70_000].map((count) => `list:\n${"- a\n".repeat(count)}`);
    expect(finish(parseShortYaml(shorter ?? ""))[0]?.isBroken).toBe(false);
    expect(finish(parseShortYaml(longer ?? ""))[0]?.isBroken).toBe(true);
  });

  it("pauses within a long scalar, and once after a short text", async () => {
    expect((await run(parseShortYaml(`a: "${"\\n".repeat(140_000)}"`))).pauses).toBeGreaterThan(8);
    expect((await run(parseShortYaml("a: b"))).pauses).toBe(1);
  });

  it("gives a syntax tree for up to 30,000 tokens", () => {
    expect(parseSyntaxTrees(listOf(9_900))[0]?.errors).toEqual([]);
    expect(parseSyntaxTrees(listOf(10_100))[0]?.errors[0]?.message).toBe(
      "more than 30000 YAML tokens",
    );
  });

  it("keeps only the first errors about stray brackets", () => {
    expect(parseSyntaxTrees(`a: b\n${"]".repeat(100)}`)[0]?.errors).toHaveLength(20);
  });

  it("follows an alias to the latest anchor without a search of the document", () => {
    const [document] = parseSyntaxTrees("a: &x [&x inner]\nb: *x\n");
    const alias = document?.get("b", true);
    document?.delete("a");
    expect(document && isAlias(alias) && alias.resolve(document)?.toJSON()).toBe("inner");
  });
});

describe("a parse in steps", () => {
  it("gives the syntax tree of a long text, with aliases across its steps", async () => {
    const text = `${listOf(34_000)}copy: *list\n`;
    const { result, pauses } = await run(parseSyntaxTreesInSteps(text));
    expect(result[0]?.toJS()).toEqual(parse(text));
    expect(pauses).toBeGreaterThan(50);
  });

  it("pauses between documents only in a large text", async () => {
    expect((await run(listDocumentsInSteps("---\na: b\n".repeat(10)))).pauses).toBe(0);
    expect((await run(listDocumentsInSteps("---\na: b\n".repeat(8000)))).pauses).toBe(8000);
  });
});

it("reads a kustomization of more than 30,000 tokens in steps", async () => {
  const { result, pauses } = await run(readCanonical("kustomization.yaml", listOf(10_100)));
  expect(result[0]?.["list"]).toHaveLength(10_100);
  expect(pauses).toBeGreaterThan(10);
});

it("pauses after each file of a KSOPS generator", async () => {
  const config = { files: ["a", "b"], secretFrom: [{ envs: ["c"] }] };
  const { result, pauses } = await run(
    generate({ config, where: "" }, (path) => ({ path, bytes: Buffer.from("a: b") })),
  );
  expect([result.length, pauses]).toEqual([3, 3]);
});
