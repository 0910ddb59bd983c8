import { expect, test } from "vitest";
import { withBlankValuesHeld } from "../../../../../src/core/plan/desired/blank-values.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { appliedAt, snapshotOf } from "../../../../support/plan/snapshot-builder.ts";

const rendered = manifest("Secret/shop/db", { extraFields: 'data: { password: "", user: YQ== }' });
const request = { apiVersion: "v1", kind: "Secret", namespace: "shop", name: "db" };

test.each([
  { secret: "lacks the key", data: {}, isApplied: false, isHeld: true },
  { secret: "has it empty", data: { password: "" }, isApplied: false, isHeld: false },
  { secret: "lacks it, but is the stack's", data: {}, isApplied: true, isHeld: false },
])("an empty value is held: $isHeld, if the looked-up Secret $secret", (row) => {
  const secret = { ...rendered.body, data: row.data };
  const snapshot = snapshotOf({
    git: [rendered],
    live: row.isApplied ? [appliedAt(rendered)] : [],
  });
  const { desired } = withBlankValuesHeld(snapshot, [{ ...request, objects: [secret] }]);
  expect(desired.graph.refused.size).toBe(row.isHeld ? 1 : 0);
});
