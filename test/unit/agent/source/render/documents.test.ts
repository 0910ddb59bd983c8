import * as fc from "fast-check";
import { expect, test } from "vitest";
import { DocumentCache } from "../../../../../src/agent/source/render/documents.ts";
import { parseFile } from "../../../../../src/core/manifests/parsing/file.ts";

function map(name: string, value = "x"): string {
  return `apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: ${name}\ndata:\n  value: ${value}\n`;
}

function built(text: string) {
  return { path: "a.yaml", text, isBuilt: true, allowsRepeatedKeys: true };
}

test("only the changed documents of an output are parsed again", async () => {
  const cache = new DocumentCache();
  const first = await cache.parse(built([map("a"), map("b"), map("c")].join("---\n")), undefined);
  const before = cache.parsedLength;
  const changed = map("b", "|\n    two\n    lines");
  const second = await cache.parse(built([map("a"), changed, map("c")].join("---\n")), undefined);
  expect(cache.parsedLength - before).toBe(`---\n${changed}`.length);
  expect(second.result.value.manifests[2].body).toBe(first.result.value.manifests[2].body);
});

test("a document is parsed again with other variables", async () => {
  const cache = new DocumentCache();
  const kept = [];
  for (const NAME of ["first", "second"]) {
    kept.push(await cache.parse(built(map(`\${NAME}`)), { values: { NAME }, secretNames: [] }));
    expect(kept.at(-1).result.value.manifests[0].id.name).toBe(NAME);
  }
});

const PARTS = [
  map("a"),
  map("b", "|\n    text\n"),
  map("c", "'open"),
  `${map("d")}  value: repeated\n`,
  `{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "e"}}\n`,
  "apiVersion: v1\nkind: List\nitems:\n- {apiVersion: v1, kind: Secret, metadata: {name: f}}\n",
  "apiVersion: v1\nkind: List\nitems: []\n",
  "kind: Secret\n",
  "only: data\n",
  "# a comment\n",
  "\n",
  "...\n",
  "%YAML 1.1\n",
  "\u0007\n",
];

test("an output gives the same objects, lines and messages as a file that is parsed whole", async () => {
  const cache = new DocumentCache();
  const part = fc.tuple(fc.constantFrom(...PARTS), fc.constantFrom("---\n", "---\n", "---\n", ""));
  await fc.assert(
    fc.property(fc.array(part, { maxLength: 4 }), async (parts) => {
      const file = built(parts.flat().join(""));
      expect((await cache.parse(file, undefined)).result).toEqual(parseFile(file));
    }),
    { numRuns: 1_000, seed: 82 },
  );
});
