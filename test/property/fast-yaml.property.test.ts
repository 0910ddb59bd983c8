import * as fc from "fast-check";
import { expect, it } from "vitest";
import { stringify } from "yaml";
import type { YamlDocument } from "../../src/core/manifests/yaml/document.ts";
import { parseFullYaml } from "../../src/core/manifests/yaml/full-parser.ts";
import { parseYaml } from "../../src/core/manifests/yaml/parser.ts";
import { type Json, membersOf, type PathSegment } from "../../src/core/model/object/json.ts";
import { propertyRuns } from "../support/runner/property-runs.ts";

const WORDS = "a b web on No ~ null 1 010 0x1f 1e3 1.50 -1 --x=1 web:1.0 a/b.c __proto__".split(
  " ",
);
const SYNTAX_FRAGMENTS = [
  " \n\t\r:-#\"'\\[]{},|>&*!%?@\u00A0\u2028\uFEFFé".split(""),
  [": ", "- ", " #", "  ", "\n  ", "\n\n", "\n# c\n", "\n   # c\n", "---", "\n---\n", "\n...\n"],
  ["|-", "|+", "<<: ", "a: ", "''", "\\n", ".inf", "9007199254740993"],
  [">-", ">+", "|2", "\n \n", "\n     \n", "\\\n", "\u200B", "“"],
].flat();

const word = fc.constantFrom(...WORDS);
const syntaxFragment = fc.constantFrom(...SYNTAX_FRAGMENTS);
const phrase = fc
  .array(
    fc.oneof(
      { arbitrary: word, weight: 8 },
      { arbitrary: fc.constantFrom(" ", " ", "\n"), weight: 6 },
      syntaxFragment,
    ),
  )
  .map((parts) => parts.join(""));
const { map } = fc.letrec((tie) => ({
  map: fc.dictionary(word, tie("value"), { minKeys: 1, maxKeys: 3 }),
  value: fc.oneof(
    { maxDepth: 3 },
    word,
    phrase,
    fc.constantFrom(null, true, 7),
    tie("map"),
    fc.array(tie("value"), { maxLength: 3 }),
  ),
}));
const style = fc.record({
  indent: fc.integer({ min: 1, max: 4 }),
  indentSeq: fc.boolean(),
  singleQuote: fc.boolean(),
  lineWidth: fc.constantFrom(0, 16),
  minContentWidth: fc.constant(0),
  blockQuote: fc.constantFrom("literal" as const, "folded" as const, false),
});
const documentText = fc.oneof(
  {
    arbitrary: fc.tuple(map, style).map(([value, options]) => stringify(value, options)),
    weight: 3,
  },
  map.map((value) => `a: ${stringify(value, { collectionStyle: "flow", lineWidth: 0 })}`),
);
/** A position, the number of characters deleted there, and the text inserted in their place. */
const typo = fc.tuple(
  fc.noBias(fc.nat()),
  fc.nat(2),
  fc.oneof(syntaxFragment, fc.constantFrom("", " ")),
);

function pathsIn(value: Json, path: readonly PathSegment[] = []): (readonly PathSegment[])[] {
  return [path, ...membersOf(value).flatMap(([step, member]) => pathsIn(member, [...path, step]))];
}

function summarize(documents: Iterable<YamlDocument>): unknown {
  const all = [...documents];
  // The full parser may attach a syntax error to the document before it. Either way the file is rejected.
  if (all.some(({ isBroken }) => isBroken)) return "syntax error";
  return all.map(({ value, positionOf, ...rest }) => ({
    ...rest,
    json: JSON.stringify(value),
    positions: pathsIn(value).map((path) => positionOf([...path, 0])),
  }));
}

it("the fast YAML parser agrees with the full parser on values, positions and validity, with or without typos", async () => {
  await fc.assert(
    fc.property(
      fc.array(documentText, { minLength: 1, maxLength: 3 }),
      fc.array(typo, { maxLength: 3 }),
      (documents, typos) => {
        let text = documents.join("---\n");
        for (const [position, deletedCount, insertedText] of typos) {
          const at = position % (text.length + 1);
          text = text.slice(0, at) + insertedText + text.slice(at + deletedCount);
        }
        expect(summarize(parseYaml(text))).toEqual(summarize(parseFullYaml(text)));
      },
    ),
    propertyRuns(2_000, { sample: 250 }),
  );
});
