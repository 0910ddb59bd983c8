import { expect, test } from "vitest";
import { parseRendered } from "../../../../../src/agent/source/render/parsing.ts";
import { openSourceCache } from "../../../../../src/agent/source/render/source-cache.ts";

test("a large output is parsed again only if its text or variables change", async () => {
  const cache = openSourceCache();
  async function parse(name: string, variables?: { values: object; secretNames: string[] }) {
    const text = `{apiVersion: v1, kind: ConfigMap, metadata: {name: "${name}"}, data: {a: ${"x".repeat(70_000)}}}`;
    const parsed = await parseRendered({ path: "a.yaml", text, isBuilt: true }, cache, variables);
    return parsed.value.manifests[0];
  }
  const first = await parse("first");
  expect(await parse("first")).toBe(first);
  expect((await parse("second")).id.name).toBe("second");
  for (const NAME of ["third", "fourth"]) {
    expect((await parse(`\${NAME}`, { values: { NAME }, secretNames: [] })).id.name).toBe(NAME);
  }
});
