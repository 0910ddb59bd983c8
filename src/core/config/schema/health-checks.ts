import { type Checked, invalid } from "../values/checked.ts";
import { checkNamePattern } from "../values/rules.ts";
import { STRING_CHECKS } from "../values/text.ts";
import { boundedList, section, text } from "./fields.ts";

const CHECKS_MAX = 100;
const CEL_LENGTH_MAX = 4096;

const healthCheck = section({
  stack: text(STRING_CHECKS.stackName).optional(),
  apiVersion: text(checkApiVersion).optional(),
  kind: text(STRING_CHECKS.kind).optional(),
  namespace: text(STRING_CHECKS.label).optional(),
  name: text(checkNamePattern).optional(),
}).refine(
  ({ stack, ...object }) =>
    stack === undefined
      ? object.kind !== undefined && object.name?.includes("*") === false
      : Object.keys(object).length === 0,
  {
    message: "does not name one object or one stack",
    params: { expected: "either apiVersion, kind, namespace and name, or only stack" },
  },
);

/** `stacks[].gates.healthChecks`. */
export const healthChecksConfig = boundedList(
  healthCheck,
  CHECKS_MAX,
  `at most ${CHECKS_MAX} entries`,
);

/** `stacks[].health[].cel`. */
export const celConfig = section({
  current: text(checkCel),
  inProgress: text(checkCel).optional(),
  failed: text(checkCel).optional(),
});

function checkApiVersion(value: string): Checked<string> {
  if (/^(?:[a-z0-9.-]{1,253}\/)?[a-z0-9]{1,63}$/.test(value)) return { ok: true, value };
  return invalid("is not a valid API version", "a version such as v1 or apps/v1");
}

function checkCel(value: string): Checked<string> {
  if (value.trim() !== "" && value.length <= CEL_LENGTH_MAX) return { ok: true, value };
  return invalid(
    "is empty or too long",
    `a CEL expression of at most ${CEL_LENGTH_MAX} characters`,
  );
}
