import { type Checked, invalid } from "../../model/values/checked.ts";
import { checkNamePattern } from "../values/rules.ts";
import { boundedList, dnsLabel, kindName, section, stackName, text } from "./fields.ts";

const CHECKS_MAX = 100;
const CEL_LENGTH_MAX = 4096;

const healthCheck = section({
  stack: stackName.optional().describe("Instead of an object, a stack that must have rolled out."),
  apiVersion: text(checkApiVersion)
    .optional()
    .describe("The object's API version; `v1` if omitted. Only the group matters."),
  kind: kindName
    .optional()
    .describe("Kind of an object that must be ready for the stack to count as rolled out."),
  namespace: dnsLabel.optional().describe("The object's namespace, if not the stack's."),
  name: text(checkNamePattern).optional().describe("The object's name."),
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
  current: text(checkCel).describe("CEL expression that is true when the object is ready."),
  inProgress: text(checkCel)
    .optional()
    .describe("CEL expression that is true during a rollout. It is evaluated first."),
  failed: text(checkCel)
    .optional()
    .describe("CEL expression that is true when the object has failed. It is evaluated second."),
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
