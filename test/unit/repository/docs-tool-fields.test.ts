import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { expect, test } from "vitest";
import type { FieldRule, FieldTable } from "../../../src/core/compat/fields.ts";
import { TOOLS } from "../../../src/core/compat/tools/tools.ts";
import { ROOT } from "./manual.ts";

const INTRODUCTION = `# Flux and Argo CD fields

<!-- Generated from src/core/compat by npm run docs. -->

Lockstep knows Flux 2.10 and Argo CD 3.6, and the new fields of the first release candidate of Argo CD 3.7.

It honours each field of \`spec\` below, unless its row begins with "No effect", "Warning" or "Unsupported". Most rows
name the [setting](configuration.md) that the field becomes. A child stack with an unsupported or unknown field is held. To
ignore such a field, list it in \`children.accept\`, as in
\`GitRepository.spec.verify\`. The fields of an Application's \`source\` apply to each entry of \`sources\` too.`;

const STATUSES = {
  honoured: "Honoured",
  "no-effect": "No effect",
  warns: "Warning",
  unsupported: "Unsupported",
} as const;

test("the page of Flux's and Argo CD's fields is up to date (npm run docs)", async () => {
  const sections = Object.values(TOOLS).flatMap(({ title, fieldTables }) => [
    `## ${title}`,
    ...[...fieldTables].map(([kind, table]) => section(kind, table)),
  ]);
  await expect(`${[INTRODUCTION, ...sections].join("\n\n")}\n`).toMatchFileSnapshot(
    join(ROOT, "docs/reference/flux-and-argo-cd-fields.md"),
  );
});

/** Fields with the same rule share a row. */
function section(kind: string, table: FieldTable): string {
  const entries = Object.entries(table)
    .filter(
      ([path, rule]) =>
        !(
          path.startsWith("spec.sources.") &&
          isDeepStrictEqual(rule, table[path.replace("sources", "source")])
        ),
    )
    .toSorted(([a], [b]) => a.localeCompare(b, "en"));
  const rows = Object.entries(STATUSES).flatMap(([status, label]) => {
    const entriesWithStatus = entries.filter(([, rule]) => rule.status === status);
    return [...Map.groupBy(entriesWithStatus, ([, rule]) => noteOf(rule))].map(([note, fields]) => {
      const result = status === "honoured" ? note || label : [label, note || []].flat().join(": ");
      return `| ${listFields(fields.map(([path]) => path))} | ${result} |`;
    });
  });
  const header = ["| Fields | In Lockstep |", "| --- | --- |"];
  return [`### ${kind.split(".")[0]}`, "", ...header, ...rows].join("\n");
}

function noteOf({ status, note, values }: FieldRule): string {
  const list = values?.map((each) => `\`${JSON.stringify(each).replaceAll('"', "")}\``).join(", ");
  const valueRestriction = list && `${status === "honoured" ? "only" : "except"} ${list}`;
  return [note, valueRestriction].filter(Boolean).join("; ").replaceAll("|", String.raw`\|`);
}

/** Fields with the same parent are written as `ref.{branch,tag}`. */
function listFields(paths: readonly string[]): string {
  const fields = paths.map((path) => path.replace(/^spec\./, ""));
  return [...Map.groupBy(fields, (field) => field.slice(0, field.lastIndexOf(".") + 1))]
    .flatMap(([parent, siblings]) =>
      parent === "" || siblings.length === 1
        ? siblings
        : `${parent}{${siblings.map((each) => each.slice(parent.length)).join(",")}}`,
    )
    .map((each) => `\`${each}\``)
    .join(", ");
}
