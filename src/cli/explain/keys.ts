import { z } from "zod";
import { findRefusedKeys } from "../../core/children/declarations/spec.ts";
import { decodeIssueData } from "../../core/config/schema/fields.ts";
import { configFileSchema } from "../../core/config/schema/schema.ts";
import type { NamedTopic, Topic } from "./topic.ts";

/** A key of the configuration file, such as `stacks[].source.url`. */
interface ConfigKey {
  readonly name: string;
  readonly schema: z.ZodType;
  /** Empty unless it is a section, or a list of sections. */
  readonly keys: readonly ConfigKey[];
}

/** The top-level keys, read from the schema. */
export function readConfigKeys(schema: z.ZodType = configFileSchema, prefix = ""): ConfigKey[] {
  return Object.entries<z.ZodType>(sectionOf(schema)?.shape ?? {}).map(([key, field]) => {
    const name = `${prefix}${key}`;
    const keys = readConfigKeys(
      field,
      `${name}${unwrap(field) instanceof z.ZodArray ? "[]" : ""}.`,
    );
    return { name, schema: field, keys };
  });
}

/** The keys at every depth, each section before its keys. */
export function flattenKeys(keys: readonly ConfigKey[]): readonly ConfigKey[] {
  return keys.flatMap((key) => [key, ...flattenKeys(key.keys)]);
}

function sectionOf(schema: z.core.$ZodType): z.ZodObject | undefined {
  const inner = unwrap(schema);
  if (inner instanceof z.ZodArray) return sectionOf(inner.element);
  if (inner instanceof z.ZodUnion) return inner.options.map(sectionOf).find(Boolean);
  return inner instanceof z.ZodObject ? inner : undefined;
}

function unwrap(schema: z.core.$ZodType): z.core.$ZodType {
  if (schema instanceof z.ZodPipe) return unwrap(schema.in);
  const isWrapper =
    schema instanceof z.ZodOptional ||
    schema instanceof z.ZodDefault ||
    schema instanceof z.ZodPrefault;
  return isWrapper ? unwrap(schema.unwrap()) : schema;
}

/**
 * A field's default as a user would write it. If parsing converts the value, as with `10m`, the
 * schema must declare it with `prefault`, because `default` holds the converted value.
 */
export function writtenDefault(field: z.ZodType): unknown {
  return field instanceof z.ZodDefault || field instanceof z.ZodPrefault
    ? field.def.defaultValue
    : undefined;
}

/** The default as a code span, or `required`. Empty for an optional key without a default. */
export function describeDefault(field: z.ZodType): string {
  const value = writtenDefault(field);
  if (value === undefined) return field.safeParse(undefined).success ? "" : "required";
  if (Array.isArray(value)) return `\`[${value.join(", ")}]\``;
  return `\`${typeof value === "string" ? value : JSON.stringify(value)}\``;
}

function describeValues(schema: z.core.$ZodType): string {
  const inner = unwrap(schema);
  if (inner instanceof z.ZodEnum) return inner.options.map((each) => `\`${each}\``).join(", ");
  if (inner instanceof z.ZodBoolean) return "`true`, `false`";
  if (inner instanceof z.ZodNumber) return "a number";
  if (inner instanceof z.ZodRecord || inner instanceof z.ZodObject) return "a mapping";
  if (inner instanceof z.ZodArray) return `a list; each item: ${describeValues(inner.element)}`;
  // A checked string states its format in the error for a value of another type.
  return decodeIssueData(z.safeParse(inner, null).error?.issues[0]?.message ?? "") ?? "text";
}

function stepsOf({ name }: ConfigKey): readonly string[] {
  return name.replaceAll("[]", "").split(".");
}

/** Whether a `Stack` document may have the key in its `spec`. */
function isChildKey(key: ConfigKey): boolean {
  const [top, first, second] = stepsOf(key);
  // The schema accepts `verify.keysFile` in a child, but a child may not name the agent's files.
  if (top !== "stacks" || first === undefined || key.name.endsWith(".keysFile")) return false;
  const spec = { [first]: second === undefined ? {} : { [second]: null } };
  return findRefusedKeys(spec, "").length === 0;
}

function adviseOn(key: ConfigKey): string {
  const [top, first] = stepsOf(key);
  const check = "Then run `lockstep validate`.";
  if (top !== "stacks" || first === undefined) return `Set it in the configuration file. ${check}`;
  const place = "Set it on a stack in the configuration file";
  if (key.name === "stacks[].name") return `${place}. A child has \`metadata.name\`. ${check}`;
  return isChildKey(key)
    ? `${place}, or as \`${key.name.replace("stacks[]", "spec")}\` in a child's Stack document. ${check}`
    : `${place}; a child's Stack document cannot set it. ${check}`;
}

function topicOf(key: ConfigKey): Topic {
  const { name, schema, keys } = key;
  const meaning = schema.description ?? "";
  const nextStep = adviseOn(key);
  if (keys.length > 0) {
    return { kind: "section", name, meaning, nextStep, keys: keys.map(topicOf) };
  }
  const fallback = describeDefault(schema) || "not set";
  return {
    kind: "key",
    name,
    meaning,
    values: describeValues(schema),
    default: fallback,
    nextStep,
  };
}

/** It has no default, because a child inherits many settings. */
function childTopicOf(key: ConfigKey): Topic {
  const { default: _, ...topic } = topicOf(key);
  const keys = key.keys.filter(isChildKey);
  return { ...topic, ...(keys.length > 0 && { keys: keys.map(childTopicOf) }) };
}

/** Every key and section. Each end of its path finds it, and so does its path in a child's file. */
export function indexKeys(): readonly NamedTopic[] {
  const keys = flattenKeys(readConfigKeys());
  const entries = keys.map((key): NamedTopic => {
    const steps = stepsOf(key);
    const ends = steps.map((_, index) => steps.slice(index).join("."));
    const [path = "", pathInStack] = ends;
    const names =
      steps[0] === "stacks" && pathInStack !== undefined
        ? [...ends.slice(1), path, `spec.${pathInStack}`]
        : ends;
    const isMapping = unwrap(key.schema) instanceof z.ZodRecord;
    // `spec.` starts a child's key, although `applicationSet.spec` is a mapping.
    const prefixes = names.flatMap((each) => (isMapping && each !== "spec" ? `${each}.` : []));
    return { topic: topicOf(key), names, prefixes };
  });
  const stackKeys = keys.find(({ name }) => name === "stacks")?.keys ?? [];
  const spec: Topic = {
    kind: "section",
    name: "spec",
    meaning: "The keys of a child's Stack document. Its other settings come from its parent.",
    nextStep: "Set it in a document with `apiVersion: lockstep.dev/v1` and `kind: Stack`.",
    keys: stackKeys.filter(isChildKey).map(childTopicOf),
  };
  return [{ topic: spec, names: ["spec", "Stack"] }, ...entries];
}
