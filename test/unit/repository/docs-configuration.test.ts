import { join } from "node:path";
import { expect, test } from "vitest";
import { parse, stringify } from "yaml";
import { z } from "zod";
import { parseConfig } from "../../../src/core/config/parsing/parser.ts";
import { configFileSchema } from "../../../src/core/config/schema/schema.ts";
import { formatJson } from "../../support/documents/format-json.ts";
import { codeBlocks, PAGES, ROOT, read, tableRows } from "./manual.ts";

type JsonSchema = z.core.JSONSchema.JSONSchema;

const REFERENCE_ROWS = new Map(
  tableRows(read("docs/reference/configuration.md")).map(
    ([key = "", defaultValue = "", text = ""]) => [
      key.replaceAll("`", ""),
      { defaultCell: defaultValue, description: text.replaceAll(/\[([^\]]+)\]\([^)]+\)/g, "$1") },
    ],
  ),
);
const SCHEMA_FIELDS = new Map(listFields(configFileSchema, ""));
const SCHEMA = withDescriptions(
  z.toJSONSchema(configFileSchema, { io: "input", target: "draft-7" }),
  "",
);
const editorSchema = z.fromJSONSchema(SCHEMA);

/** A manifest, or a block whose first line is a comment that names another file. */
const NOT_CONFIGURATION = /^# (?!\S*config\.yaml)\S+\.\w+\s|(^|\n)(apiVersion|kind|metadata):/;
const EXAMPLES = PAGES.flatMap((page) =>
  codeBlocks(page, "yaml")
    .map((code, index) => [`${page}, example ${index + 1}`, code] as const)
    .filter(([, code]) => !NOT_CONFIGURATION.test(code)),
);

test("the reference lists exactly the keys of the configuration", () => {
  expect([...REFERENCE_ROWS.keys()].toSorted()).toEqual([...SCHEMA_FIELDS.keys()].toSorted());
});

test.each([...SCHEMA_FIELDS])("the reference gives the default of %s", (key, field) => {
  const cell = REFERENCE_ROWS.get(key)?.defaultCell ?? "";
  const parsedDefault = z.safeParse(field, undefined);
  expect(parsedDefault.success).toBe(cell !== "required");
  expect(parsedDefault.data).toEqual(
    cell.startsWith("`") ? z.parse(field, parseDefault(cell)) : undefined,
  );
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

/** The keys that hold values rather than sections, as in `stacks[].source.url`. */
function listFields(schema: z.core.$ZodType, key: string): [string, z.core.$ZodType][] {
  const inner = unwrap(schema);
  if (inner instanceof z.ZodArray && inner.element instanceof z.ZodObject) {
    return listFields(inner.element, `${key}[]`);
  }
  if (!(inner instanceof z.ZodObject)) return [[key, schema]];
  return Object.entries<z.ZodType>(inner.shape).flatMap(([name, field]) =>
    listFields(field, childKey(key, name)),
  );
}

function unwrap(schema: z.core.$ZodType): z.core.$ZodType {
  if (schema instanceof z.ZodPipe && schema.in instanceof z.ZodObject) return schema.in;
  const isWrapper =
    schema instanceof z.ZodOptional ||
    schema instanceof z.ZodDefault ||
    schema instanceof z.ZodPrefault;
  return isWrapper ? unwrap(schema.unwrap()) : schema;
}

/**
 * Adds descriptions and defaults from the reference page. The code has only parsed defaults, such
 * as 600000 for `10m`.
 */
function withDescriptions(schema: JsonSchema, key: string): JsonSchema {
  const row = REFERENCE_ROWS.get(key);
  if (row !== undefined) {
    const defaultValue = row.defaultCell.startsWith("`")
      ? { default: parseDefault(row.defaultCell) }
      : {};
    return { description: row.description, ...schema, ...defaultValue };
  }
  if (typeof schema.items === "object" && !Array.isArray(schema.items)) {
    return { ...schema, items: withDescriptions(schema.items, `${key}[]`) };
  }
  const properties = Object.entries(schema.properties ?? {}).map(
    ([name, each]) =>
      [
        name,
        typeof each === "object" ? withDescriptions(each, childKey(key, name)) : each,
      ] as const,
  );
  return { ...schema, properties: Object.fromEntries(properties) };
}

function childKey(parent: string, name: string): string {
  return parent === "" ? name : `${parent}.${name}`;
}

function parseDefault(cell: string): unknown {
  const text = cell.slice(1, -1);
  // YAML would read a cron expression as an alias.
  return text.startsWith("*") ? text : parse(text);
}
