import { z } from "zod";
import {
  boundedList,
  dnsLabel,
  optionalFlag,
  optionalString,
  plainString,
  section,
} from "./fields.ts";

const ENTRIES_MAX = 100;

const entry = section({
  kind: z
    .enum(["ConfigMap", "Secret"])
    .describe(
      "`ConfigMap` or `Secret` that holds values. Later entries win, and `values` overrides them.",
    ),
  name: plainString.describe("Name of the ConfigMap or Secret."),
  namespace: dnsLabel
    .optional()
    .describe("Namespace of the ConfigMap or Secret. If unset, the stack's."),
  valuesKey: optionalString.describe("The key that holds the values. If unset, `values.yaml`."),
  targetPath: z
    .string()
    .refine((path) => path.length <= 250 && /^(?:[\w.\\/-]|\[\d{1,5}\])+$/.test(path), {
      message: "is not a path of a value",
      params: { expected: "a path as in helm --set, such as auth.users[0].name" },
    })
    .optional()
    .describe("Set the key's content at this path, as `helm --set` does."),
  optional: optionalFlag.describe("Continue if the object or the key does not exist."),
  literal: optionalFlag.describe(
    "With `targetPath`: take the content as a string, without the syntax of `--set`.",
  ),
});

/** The schema of `stacks[].helm.valuesFrom`, which has the fields of Flux's `ValuesReference`. */
export const valuesFromConfig = boundedList(
  entry,
  ENTRIES_MAX,
  `at most ${ENTRIES_MAX} ConfigMaps and Secrets`,
);
