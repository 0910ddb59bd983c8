import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

const ROOT = join(import.meta.dirname, "../../..");

/** Parsers that only wrap, or are only called by, the one that has the property. */
const TESTED_THROUGH: Readonly<Record<string, string>> = {
  decodeCustom: "handleCall",
  decodeField: "decodeBytes",
  decodeFields: "handleCall",
  decodeIssueData: "parseConfig",
  decodeScalar: "handleCall",
  decodeTyped: "handleCall",
  decodeWriteRequest: "handleCall",
  parseApplyBody: "handleCall",
  parseBody: "handleCall",
  parseBooleanParameter: "readWatchOptions",
  parseConfigFile: "parseConfig",
  parseFileAsync: "parseFile",
  parseFileInSteps: "parseFile",
  parseInteger: "handleCall",
  parseObject: "parseFile",
  parseRendered: "parseFile",
  parseResourceVersion: "readWatchOptions",
  parseSelectors: "handleCall",
  parseSpec: "buildStackTree",
  parseSyntaxTrees: "readMappings",
  parseTaggedScalar: "parseFile",
  parseWithBudget: "parseEditableText",
  parseWriteOptions: "handleCall",
};

function sourcesIn(folder: string): readonly string[] {
  return readdirSync(join(ROOT, folder), { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(".ts"))
    .map((path) => readFileSync(join(ROOT, folder, path), "utf8"));
}

test("every exported parse or decode function has a property in test/property", () => {
  const parsers = ["src", "simulator/src"]
    .flatMap(sourcesIn)
    .flatMap(
      (text) => text.match(/(?<=^export (?:async )?function\*? )(?:parse|decode)[A-Z]\w*/gm) ?? [],
    );
  const tested = new Set(sourcesIn("test/property").flatMap((text) => text.match(/\w+/g) ?? []));
  expect(parsers.filter((name) => !tested.has(TESTED_THROUGH[name] ?? name))).toEqual([]);
  expect(parsers).toEqual(expect.arrayContaining(Object.keys(TESTED_THROUGH)));
});
