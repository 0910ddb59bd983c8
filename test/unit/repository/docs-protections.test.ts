import { join } from "node:path";
import { expect, test } from "vitest";
import { PROTECTION_NAMES } from "../../../src/cli/explain/annotations.ts";
import { PROTECTIONS } from "../../../src/core/catalogue/protections/protections.ts";
import { table, withGeneratedParts } from "./generated-parts.ts";
import { ROOT } from "./manual.ts";

const PAGE = "docs/reference/protections.md";

const COMPARISONS = {
  exact: "exact",
  "ignore-case": "any case",
  trimmed: "any case, trimmed",
  list: "item of a comma list",
  boolean: "Go boolean",
  any: "any value",
} as const;

test("the protections of other tools are up to date (npm run docs)", async () => {
  const marks = table(
    ["Annotation", "Meaning", "Value", "Tool"],
    PROTECTIONS.map(({ tool, key, value, comparison, isAlsoLabel, effect, source }) => [
      value === "" ? `\`${key}\`` : `\`${key}: ${value}\``,
      PROTECTION_NAMES[effect],
      `${COMPARISONS[comparison]}${isAlsoLabel ? "; also as a label" : ""}`,
      `[${tool}](${source})`,
    ]),
  );
  await expect(withGeneratedParts(PAGE, { marks })).toMatchFileSnapshot(join(ROOT, PAGE));
});
