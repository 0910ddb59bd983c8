// Writes the paths of a CRD's `spec` to test/fixtures/tool-fields. See test/README.md.

import { readFileSync, writeFileSync } from "node:fs";
import { parse } from "yaml";

const [origin, ...files] = process.argv.slice(2);

interface Schema {
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
}

/** Lists the paths of the schema's leaf fields, without list indexes. */
function listPaths(schema: Schema, path: string): string[] {
  const members = Object.entries((schema.items ?? schema).properties ?? {});
  if (members.length === 0) return [path];
  return members.flatMap(([name, member]) => listPaths(member, `${path}.${name}`));
}

for (const file of files) {
  const { names, group, versions } = parse(readFileSync(file, "utf8")).spec;
  const { name, schema } = versions.find(({ storage }: { storage: boolean }) => storage);
  const lines = [
    `# The fields of ${group}/${name} ${names.kind}, from the CRD in ${origin}.`,
    ...listPaths(schema.openAPIV3Schema.properties.spec, "spec"),
  ];
  const target = new URL(`../../fixtures/tool-fields/${names.kind}.${group}.txt`, import.meta.url);
  writeFileSync(target, `${lines.join("\n")}\n`);
}
