import { expect, test } from "vitest";
import { z } from "zod";
import { describeIssue } from "../../../../src/core/config/parsing/issues.ts";
import { parseLocatedYaml } from "../../../../src/core/config/parsing/locations.ts";

// These schemas stand in for a future configuration key without a custom error message.
test.each([
  {
    schema: z.object({ a: z.string() }),
    text: "a: 1",
    message: "a has the wrong type -> a string",
  },
  { schema: z.object({ a: z.string() }), text: "b: 1", message: "a is missing -> a string" },
  {
    schema: z.object({ a: z.strictObject({}) }),
    text: "a: { b: 1 }",
    message: 'unknown key "b" in a -> the key to be removed',
  },
  {
    schema: z.object({ a: z.record(z.string(), z.string()) }),
    text: "a: 1",
    message: "a has the wrong type -> a mapping",
  },
  {
    schema: z.object({ a: z.bigint() }),
    text: "a: x",
    message: "a has the wrong type -> a value of another type",
  },
  {
    schema: z.object({ a: z.string().min(3) }),
    text: "a: x",
    message: "a has an unsupported value -> another value",
  },
])("zod's own messages are never shown: $message", ({ schema, text, message }) => {
  const yaml = parseLocatedYaml(text, "a.yaml");
  if (!yaml.ok) throw new Error("the test's YAML is invalid");
  const parsed = schema.safeParse(yaml.value.json);
  const problems = (parsed.error?.issues ?? []).flatMap((issue) =>
    describeIssue(issue, yaml.value),
  );
  expect(problems.map(({ what, expected }) => `${what} -> ${expected}`)).toEqual([message]);
});
