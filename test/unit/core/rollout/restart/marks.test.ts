import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { formatMarks, readMarks } from "../../../../../src/core/rollout/restart/marks.ts";

const KEY = "lockstep.dev/seen-0123456789abcdef";

function entry(manager: string, operation: "Apply" | "Update"): JsonObject {
  const fieldsV1 = { "f:metadata": { "f:annotations": { [`f:${KEY}`]: {} } } };
  return { manager, operation, apiVersion: "apps/v1", fieldsType: "FieldsV1", fieldsV1 };
}

describe("which restart marks (annotations) count as Lockstep's", () => {
  test.each([
    { what: "Lockstep applied it", owners: [entry("lockstep", "Apply")], isOurs: true },
    {
      what: "Lockstep applied it under an earlier name",
      owners: [entry("oldstep", "Apply")],
      isOurs: true,
    },
    {
      what: "another manager co-owns it",
      owners: [entry("kubectl", "Update"), entry("lockstep", "Apply")],
      isOurs: true,
    },
    { what: "managedFields was reset", owners: [], isOurs: true },
    { what: "another manager wrote it", owners: [entry("kubectl", "Update")], isOurs: false },
    {
      what: "an Update under Lockstep's name wrote it",
      owners: [entry("lockstep", "Update")],
      isOurs: false,
    },
  ])("if $what, the mark counts: $isOurs", ({ owners, isOurs }) => {
    const live = { metadata: { annotations: { [KEY]: "k1.one" }, managedFields: owners } };
    const marks = readMarks(live, {
      managers: ["lockstep", "oldstep"],
      templatePath: ["spec", "template"],
    });
    expect(formatMarks(marks)).toBe(isOurs ? "0123456789abcdef k1.one" : "");
  });
});
