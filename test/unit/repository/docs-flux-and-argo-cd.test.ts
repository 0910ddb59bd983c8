import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { expect, test } from "vitest";
import { DIFFERENCES } from "../../../src/cli/commands/switch/differences.ts";
import { PROTECTION_NAMES } from "../../../src/cli/explain/annotations.ts";
import { type Effect, PROTECTIONS } from "../../../src/core/catalogue/protections/protections.ts";
import type { FieldRule } from "../../../src/core/compat/fields.ts";
import { TOOLS } from "../../../src/core/compat/tools/tools.ts";
import { table, withGeneratedParts } from "./generated-parts.ts";
import { ROOT } from "./manual.ts";

const PAGE = "docs/reference/flux-and-argo-cd.md";

/** The others are left to `switch --dry-run`, which prints those that apply. */
const COMMON_DIFFERENCES = [
  "HelmDriftReverted",
  "AddedFieldsRemoved",
  "ForeignFieldsRemoved",
  "CommitsRestartPods",
  "LargePrunesConfirmed",
  "ProtectedKindsKept",
  "OrderInferred",
  "LiveObjectsUnread",
];

const EFFECTS: Readonly<Record<Effect, string>> = {
  keep: "The object is never pruned or recreated.",
  confirm: "The object is pruned only after a confirmation.",
  "create-once": "In Git, the mark sets the mode `create-only`. A marked live object is skipped.",
  "hands-off": "The object is created if it is missing, but never updated or deleted.",
  unmanaged: "In Git, the mark sets the mode `off`. A marked live object is left alone.",
  unsupported: "Edits are reverted, with a warning. Use `ownership.allow` or `ignore` instead.",
};

/** The rules by their names in `children.accept`, without those of `sources` that repeat `source`. */
const FIELDS = Object.values(TOOLS)
  .flatMap(({ fieldTables }) => [...fieldTables])
  .flatMap(([kind, rules]) =>
    Object.entries(rules)
      .filter(
        ([path, rule]) =>
          !(
            path.startsWith("spec.sources.") &&
            isDeepStrictEqual(rule, rules[path.replace("sources", "source")])
          ),
      )
      .toSorted(([a], [b]) => a.localeCompare(b, "en"))
      .map(([path, rule]) => ({ name: `${kind.split(".")[0]}.${path}`, rule })),
  );

test("the common differences exist", () => {
  expect(DIFFERENCES.map(({ code }) => code)).toEqual(expect.arrayContaining(COMMON_DIFFERENCES));
});

test("the reference for Flux and Argo CD is up to date (npm run docs)", async () => {
  const parts = {
    differences: tableOfDifferences(),
    unsupported: listFields(mayBeUnsupported),
    ignored: listFields(({ status }) => status === "warns"),
    marks: listMarks(),
  };
  await expect(withGeneratedParts(PAGE, parts)).toMatchFileSnapshot(join(ROOT, PAGE));
});

function tableOfDifferences(): string {
  return table(
    ["Lockstep", "Before", "To keep the old behaviour"],
    DIFFERENCES.filter(({ code }) => COMMON_DIFFERENCES.includes(code)).map(
      ({ what, before, keep, instead }) => [what, before, keep ?? `No key: ${instead}`],
    ),
  );
}

function mayBeUnsupported({ status, values, isSupportedIn }: FieldRule): boolean {
  const isRestricted = values !== undefined || isSupportedIn !== undefined;
  return status === "unsupported" || (status === "honoured" && isRestricted);
}

/** Fields with the same note share an item. */
function listFields(isListed: (rule: FieldRule) => boolean): string {
  const fields = FIELDS.filter(({ rule }) => isListed(rule));
  return [...Map.groupBy(fields, ({ rule }) => noteOf(rule))]
    .map(([note, group]) => `- ${listCode(group.map(({ name }) => name))}${note}.`)
    .join("\n");
}

function noteOf({ status, note, values }: FieldRule): string {
  const exception = values === undefined ? "" : `, except for ${listCode(values.map(String))}`;
  // The note of an honoured field says what its accepted values do, not why the others fail.
  const isReason = note !== undefined && !(status === "honoured" && values !== undefined);
  return isReason ? `${exception}: ${note}` : exception;
}

function listMarks(): string {
  return [...Map.groupBy(PROTECTIONS, ({ effect }) => effect)]
    .map(([effect, marks]) => {
      const names = marks.map(({ key, value }) => (value === "" ? key : `${key}: ${value}`));
      return `- **${PROTECTION_NAMES[effect]}:** ${listCode(names)}. ${EFFECTS[effect]}`;
    })
    .join("\n");
}

function listCode(words: readonly string[]): string {
  return words.map((word) => `\`${word}\``).join(", ");
}
