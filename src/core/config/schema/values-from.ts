import { z } from "zod";
import { STRING_CHECKS } from "../values/text.ts";
import { boundedList, section, text } from "./fields.ts";

const ENTRIES_MAX = 100;

const entry = section({
  kind: z.enum(["ConfigMap", "Secret"]),
  name: text(STRING_CHECKS.plain),
  namespace: text(STRING_CHECKS.label).optional(),
  valuesKey: text(STRING_CHECKS.plain).optional(),
  targetPath: z
    .string()
    .refine((path) => path.length <= 250 && /^(?:[\w.\\/-]|\[\d{1,5}\])+$/.test(path), {
      message: "is not a path of a value",
      params: { expected: "a path as in helm --set, such as auth.users[0].name" },
    })
    .optional(),
  optional: z.boolean().optional(),
  literal: z.boolean().optional(),
});

/** The schema of `stacks[].helm.valuesFrom`, which has the fields of Flux's `ValuesReference`. */
export const valuesFromConfig = boundedList(
  entry,
  ENTRIES_MAX,
  `at most ${ENTRIES_MAX} ConfigMaps and Secrets`,
);
