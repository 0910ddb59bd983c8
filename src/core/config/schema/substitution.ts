import { z } from "zod";
import { VARIABLE_NAME } from "../../manifests/inputs/variables/expansion.ts";
import { boundedList, dnsLabel, optionalFlag, plainString, section } from "./fields.ts";

const FROM_ENTRIES_MAX = 100;

const fromEntry = section({
  kind: z
    .enum(["ConfigMap", "Secret"])
    .describe("`ConfigMap` or `Secret` that holds variables. Later entries win."),
  name: plainString.describe("Name of the ConfigMap or Secret."),
  namespace: dnsLabel
    .optional()
    .describe("Namespace of the ConfigMap or Secret. If unset, the stack's."),
  optional: z.boolean().default(false).describe("Continue if the object does not exist."),
});

/**
 * A variable's value. Decimal numbers must be quoted, because YAML reads the version 1.10 as 1.1.
 */
const value = z
  .union([
    z.string(),
    z.boolean(),
    z.number().refine(Number.isSafeInteger, {
      message: "is a number that may have lost digits",
      params: { expected: "quotes around the value" },
    }),
  ])
  .transform(String);

/** The schema of `stacks[].substitute`. */
export const substituteConfig = section({
  vars: z
    .record(z.string(), value)
    .refine((vars) => Object.keys(vars).every((name) => VARIABLE_NAME.test(name)), {
      message: "has an invalid variable name",
      params: { expected: "letters, digits and underscores, with no digit first" },
    })
    .default({})
    .describe("Variables by name. They override `from`."),
  from: boundedList(
    fromEntry,
    FROM_ENTRIES_MAX,
    `at most ${FROM_ENTRIES_MAX} ConfigMaps and Secrets`,
  ).default([]),
  always: optionalFlag.describe(
    "Make the child of a Flux object substitute even if it has no variables, like `substituteStrategy: Always`.",
  ),
});

/** The schema of `stacks[].resourceSet`. */
export const resourceSetConfig = section({
  copyFrom: boundedList(
    section({
      kind: z
        .enum(["ConfigMap", "Secret"])
        .describe(
          "Kind of an object that a ResourceSet copies. Its `templates` and `inputs` are in `helm.values`, and no files are read.",
        ),
      namespace: dnsLabel.describe("Namespace of the object to copy."),
      name: plainString.describe("Name of the object to copy."),
    }),
    FROM_ENTRIES_MAX,
    `at most ${FROM_ENTRIES_MAX} ConfigMaps and Secrets`,
  ).default([]),
});
