import { describe, expect, it } from "vitest";
import { isAlias } from "yaml";
import { readCanonical } from "../../../../src/adapters/render/kustomize/canonical.ts";
import { parseShortYaml } from "../../../../src/core/manifests/yaml/parser.ts";
import { parseSyntaxTrees } from "../../../../src/core/manifests/yaml/syntax-trees.ts";

/** Each item has three tokens. The anchor keeps the text from the fast parser. */
function listOf(count: number): string {
  return `list: &list [${"a,".repeat(count)}]\n`;
}

describe("a short parse", () => {
  it("gives values for up to 30,000 tokens", () => {
    expect(parseShortYaml(listOf(9_900))).toMatchObject([{ problems: [] }]);
    expect(parseShortYaml(listOf(10_100)).flatMap(({ problems }) => problems)).toMatchObject([
      { expected: "at most 30000 YAML tokens" },
    ]);
  });

  it("counts the tokens of all documents together", () => {
    expect(parseShortYaml("---\na: b\n".repeat(4_500)).at(-1)?.isBroken).toBe(true);
  });

  it("gives values for more tokens of simple YAML, up to 256 KiB", () => {
    const [shorter, longer] = [60_000, 70_000].map((count) => `list:\n${"- a\n".repeat(count)}`);
    expect(parseShortYaml(shorter ?? "")[0]?.isBroken).toBe(false);
    expect(parseShortYaml(longer ?? "")[0]?.isBroken).toBe(true);
  });

  it("gives a syntax tree for up to 30,000 tokens", () => {
    expect(parseSyntaxTrees(listOf(9_900), {}, 30_000)[0]?.errors).toEqual([]);
    expect(parseSyntaxTrees(listOf(10_100), {}, 30_000)[0]?.errors[0]?.message).toBe(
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

it("reads a kustomization of more than 30,000 tokens", () => {
  expect(readCanonical("kustomization.yaml", listOf(10_100))[0]?.["list"]).toHaveLength(10_100);
});
