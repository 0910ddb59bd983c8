import { join } from "node:path";
import { expect, test } from "vitest";
import { Document, isScalar, visit } from "yaml";
import { CATALOGUE } from "../../../src/core/catalogue/catalogue.ts";
import type { Integration } from "../../../src/core/catalogue/schema/integration.ts";
import { ROOT } from "./manual.ts";

const INTRODUCTION = `# Integrations

<!-- Generated from src/core/catalogue by npm run docs. -->

Lockstep applies these settings to every stack. They use the keys of the [configuration](configuration.md), so you can
copy an entry into a stack and change it. [Health](../concepts/health.md#your-own-rules) explains how your rules combine
with these, and how other kinds are judged.`;

test("the integrations page is up to date (npm run docs)", async () => {
  const sorted = CATALOGUE.toSorted((a, b) => a.name.localeCompare(b.name, "en"));
  const contents = sorted.map(({ name }) => `[${name}](#${anchorOf(name)})`).join(",\n");
  await expect(
    `${[INTRODUCTION, contents, ...sorted.map(section)].join("\n\n")}\n`,
  ).toMatchFileSnapshot(join(ROOT, "docs/reference/integrations.md"));
});

function anchorOf(name: string): string {
  return name
    .toLowerCase()
    .replaceAll(/[^\w -]/g, "")
    .replaceAll(" ", "-");
}

function section({ name, sources, ...keys }: Integration): string {
  const document = new Document(keys, { aliasDuplicateObjects: false });
  visit(document, {
    Seq(_key, list) {
      list.flow = list.items.every(isScalar);
    },
  });
  const yaml = document.toString({ lineWidth: 120, flowCollectionPadding: false });
  const links = sources.map((url) => `- <${url}>`).join("\n");
  return `## ${name}\n\n\`\`\`yaml\n${yaml}\`\`\`\n\nSources:\n\n${links}`;
}
