import { join } from "node:path";
import { expect, test } from "vitest";
import { CATALOGUE } from "../../../src/core/catalogue/catalogue.ts";
import type { Integration } from "../../../src/core/catalogue/schema/integration.ts";
import { table, withGeneratedParts } from "./generated-parts.ts";
import { listFiles, ROOT, read } from "./manual.ts";

const PAGE = "docs/reference/integrations.md";
const FILES = listFiles("src/core/catalogue")
  .filter((path) => path.endsWith(".ts"))
  .map((path) => ({ path, text: read(path) }))
  .filter(({ text }) => text.includes(": Integration ="));

test("the integrations page is up to date (npm run docs)", async () => {
  const rows = CATALOGUE.toSorted((a, b) => a.name.localeCompare(b.name, "en")).map((entry) => [
    `[${entry.name}](../../${fileOf(entry)})`,
    listRules(entry),
    listKinds(entry),
  ]);
  const projects = table(["Project", "Rules", "Kinds with a health rule"], rows);
  await expect(withGeneratedParts(PAGE, { projects })).toMatchFileSnapshot(join(ROOT, PAGE));
});

function fileOf({ name }: Integration): string {
  const file = FILES.find(({ text }) => text.includes(`\n  name: "${name}",`));
  if (file === undefined) throw new Error(`no file in the catalogue declares ${name}`);
  return file.path;
}

function listRules(entry: Integration): string {
  const rules = {
    health: entry.health,
    versions: entry.health?.filter(({ version }) => version !== undefined),
    order: entry.associations,
    fields: entry.ownership?.allow,
    secrets: entry.secrets?.references,
    data: entry.apply?.neverRecreate,
  };
  return Object.entries(rules)
    .flatMap(([name, list = []]) => (list.length > 0 ? name : []))
    .join(", ");
}

/** A kind is shown without its group, unless it is a pattern. */
function listKinds({ health = [] }: Integration): string {
  const kinds = health.map(({ kind }) => (kind.includes("*") ? `\`${kind}\`` : kind.split(".")[0]));
  return [...new Set(kinds)].join(", ");
}
