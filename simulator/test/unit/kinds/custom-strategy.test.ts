import { expect, test } from "vitest";
import type { Json, JsonObject } from "../../../../src/core/model/object/json.ts";
import { StatusError } from "../../../src/base/status-error.ts";
import { customStrategy } from "../../../src/kinds/custom-resources.ts";
import { schemaOfCrd } from "../../../src/schema/crd-schema.ts";
import { openClusterContext } from "../requests/cluster-context.ts";

const TIMEOUT_ERROR =
  "504 the embedded cluster gave up: this object, or a schema with such patterns or defaults, takes it too long";

/** The result of defaulting and validating an object whose `spec` has this schema. */
function summarize(spec: JsonObject, value: Json, timeMsMax: number | undefined): string {
  const schema = schemaOfCrd({ type: "object", properties: { spec } });
  const kind = { group: "x.io", version: "v1", kind: "X", isNamespaced: true, hasStatus: false };
  const strategy = customStrategy({ ...kind, schema }, timeMsMax);
  try {
    const object = strategy.setDefaults({ spec: value });
    return strategy.validate(object, openClusterContext()).length === 0
      ? JSON.stringify(object)
      : "invalid";
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    return `${String(error.code)} ${error.message}`;
  }
}

const PATTERN = { type: "string", pattern: "^(a|a)*$" };

// Columns: the value, the time limit (`undefined` for the default), the expected summary.
test.each([
  ["aaa", undefined, '{"spec":"aaa"}'],
  ["ab", undefined, "invalid"],
  // Backtracking would take 2^60 steps.
  [`${"a".repeat(60)}!`, undefined, "invalid"],
  ["aaa", 0, TIMEOUT_ERROR],
])(
  "validating %s against an ambiguous pattern, with the time limit %s",
  (value, timeMsMax, expected) => {
    expect(summarize(PATTERN, value, timeMsMax)).toBe(expected);
  },
);
