import { join } from "node:path";
import { expect, test } from "vitest";
import { parse, stringify } from "yaml";
import { z } from "zod";
import { findOpenDefaults } from "../../../src/cli/commands/setup/open-defaults.ts";
import { flattenKeys, readConfigKeys, writtenDefault } from "../../../src/cli/explain/keys.ts";
import { findPodProblems } from "../../../src/core/config/install/pod-config.ts";
import { parseConfig } from "../../../src/core/config/parsing/parser.ts";
import { configFileSchema } from "../../../src/core/config/schema/schema.ts";
import { formatJson } from "../../support/documents/format-json.ts";
import { configurationTables, LEFT_TO_EXPLAIN } from "./configuration-tables.ts";
import { withGeneratedParts } from "./generated-parts.ts";
import { codeBlocks, PAGES, ROOT, read } from "./manual.ts";

const PAGE = "docs/reference/configuration.md";

/** The keys that hold values, as in `stacks[].source.url`, and the sections that have a description. */
const FIELDS = flattenKeys(readConfigKeys())
  .filter(({ keys, schema }) => keys.length === 0 || schema.description !== undefined)
  .map(({ name, schema }) => [name, schema] as const);
const SCHEMA = z.toJSONSchema(configFileSchema, {
  io: "input",
  target: "draft-7",
  // Zod leaves out the default of a field that has a transform.
  override: ({ zodSchema, jsonSchema }) => {
    if (zodSchema instanceof z.ZodDefault) jsonSchema.default = writtenDefault(zodSchema);
  },
});
const editorSchema = z.fromJSONSchema(SCHEMA);

/** A manifest, or a block whose first line is a comment that names another file. */
const NOT_CONFIGURATION = /^# (?!\S*config\.yaml)\S+\.\w+\s|(^|\n)(apiVersion|kind|metadata):/;
const EXAMPLES = PAGES.flatMap((page) =>
  codeBlocks(page, "yaml")
    .map((code, index) => [`${page}, example ${index + 1}`, code] as const)
    .filter(([, code]) => !NOT_CONFIGURATION.test(code)),
);

test("every key has a description", () => {
  expect(FIELDS.filter(([, field]) => !field.description).map(([key]) => key)).toEqual([]);
});

test("every default is valid as the reference prints it", () => {
  const invalidFields = FIELDS.filter(([, field]) => {
    const written = writtenDefault(field);
    return written !== undefined && !field.safeParse(written).success;
  });
  expect(invalidFields.map(([key]) => key)).toEqual([]);
});

test("the reference is up to date (npm run docs)", async () => {
  await expect(withGeneratedParts(PAGE, { keys: configurationTables() })).toMatchFileSnapshot(
    join(ROOT, PAGE),
  );
});

test("every key that the reference leaves to explain exists", () => {
  const names = flattenKeys(readConfigKeys()).map(({ name }) => name.replace("stacks[].", ""));
  expect([...LEFT_TO_EXPLAIN].filter((name) => !names.includes(name))).toEqual([]);
});

test("the JSON Schema is up to date (npm run docs)", async () => {
  await expect(formatJson({ title: "Lockstep configuration", ...SCHEMA })).toMatchFileSnapshot(
    join(ROOT, "docs/reference/configuration.schema.json"),
  );
});

test.each([["agent.config.yaml", read("agent.config.yaml")] as const, ...EXAMPLES])(
  "%s is valid for Lockstep and for the JSON Schema",
  (name, code) => {
    const config = completeExample(code);
    const parsed = parseConfig(stringify(config), name);
    expect(parsed.ok ? [] : parsed.problems).toEqual([]);
    expect(editorSchema.safeParse(config).error).toBeUndefined();
  },
);

test("the production configuration is whole, fits a pod, and opens nothing", () => {
  const code = codeBlocks("docs/install.md", "yaml").find((each) => each.includes("onFailure"));
  const parsed = parseConfig(code ?? "", "agent.config.yaml");
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  const { config } = parsed.value;
  expect(findPodProblems(config)).toEqual([]);
  expect(findOpenDefaults(config, config.stacks)).toEqual([]);
});

test.each([
  "mdoe: observe",
  "mode: watch",
  "fights: { budget: 101 }",
  "fights: { budget: 1.5 }",
  "modes: [{ kind: Job.batch }]",
])("the JSON Schema rejects %s", (code) => {
  expect(editorSchema.safeParse(completeExample(code)).success).toBe(false);
});

/**
 * Adds the required keys that an example omits. An example may consist of just one stack's keys.
 */
function completeExample(code: string): object {
  const mapping = z.record(z.string(), z.unknown());
  const example = mapping.parse(parse(code));
  const isTopLevel = Object.keys(example).some((key) => key in configFileSchema.shape);
  const config = isTopLevel ? example : { stacks: [example] };
  const stacks = z
    .array(mapping)
    .parse(config["stacks"] ?? [{}])
    .map((stack) => ({
      name: "shop",
      ...stack,
      source: { url: "https://git.example/team/shop.git", ...mapping.parse(stack["source"] ?? {}) },
    }));
  return { cluster: { name: "demo", connect: "embedded" }, ...config, stacks };
}
