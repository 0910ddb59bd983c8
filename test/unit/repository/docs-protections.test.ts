import { expect, test } from "vitest";
import { PROTECTIONS } from "../../../src/core/catalogue/protections/protections.ts";
import { read, tableRows } from "./manual.ts";

const EFFECTS = {
  keep: "Do not delete",
  confirm: "Ask first",
  "create-once": "Create once",
  "hands-off": "Do not touch",
  unmanaged: "Do not manage",
  unsupported: "Unsupported",
} as const;

const COMPARISONS = {
  exact: "exact",
  "ignore-case": "any case",
  trimmed: "any case, trimmed",
  list: "item of a comma list",
  boolean: "Go boolean",
  any: "any value",
} as const;

test("the manual lists the protections of other tools as the code has them", () => {
  const rows = tableRows(read("docs/reference/protections.md")).filter(([cell]) =>
    cell?.startsWith("`"),
  );
  expect(rows).toEqual(
    PROTECTIONS.map(({ tool, key, value, comparison, isAlsoLabel, effect, source }) => [
      value === "" ? `\`${key}\`` : `\`${key}: ${value}\``,
      EFFECTS[effect],
      `${COMPARISONS[comparison]}${isAlsoLabel ? "; also as a label" : ""}`,
      `[${tool}](${source})`,
    ]),
  );
});
