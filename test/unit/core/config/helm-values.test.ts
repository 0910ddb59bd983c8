import { expect, test } from "vitest";
import { parseConfig } from "../../../../src/core/config/parsing/parser.ts";

function parse(...lines: readonly string[]) {
  const text = [
    "cluster: { name: test, connect: kubeconfig }",
    "stacks:",
    "  - name: shop",
    "    source: { url: https://git.example/shop.git }",
    ...lines.map((line) => `    ${line}`),
  ];
  return parseConfig(text.join("\n"), "config");
}

// In YAML 1.1, 0440 is octal for 288, and the key `y` becomes `true`.
test("only helm.values follows Helm's YAML 1.1 rules, in which `no` and `y` are booleans", () => {
  const { value } = parse(
    "mode: off",
    "helm: { releaseName: no, values: { expose: no, mode: 0440, y: ~ } }",
  );
  expect(value.config.stacks[0]).toMatchObject({
    mode: "off",
    helm: { releaseName: "no", values: { expose: false, mode: 288, true: null } },
  });
});

test.each([
  ["{ a: .inf }", "config:5:26", "infinity"],
  ["{ ~: 1 }", "config:5:23", "a key that is null"],
  ["{ y: 1, on: 2 }", "config:5:29", "written twice"],
  ["{ a: *secret }", "config:5:26", "has no anchor"],
  ["no", "config:5:21", "helm.values"],
])("the Helm values %s are an error at %s", (values, where, what) => {
  expect(parse(`helm: { values: ${values} }`).problems).toMatchObject([
    { where, what: expect.stringContaining(what) },
  ]);
});

test("aliases cannot nest values without limit", () => {
  const lines = Array.from({ length: 55 }, (_, index) => {
    const inner = index === 0 ? "1" : `*a${index - 1}`;
    return `    a${index}: &a${index} ${"[".repeat(55)}${inner}${"]".repeat(55)}`;
  });
  expect(parse("helm:", "  values:", ...lines).problems).toMatchObject([
    { what: expect.stringContaining("nested too deeply") },
  ]);
});
