import { expect, test } from "vitest";
import { findDriftWithDefaults } from "../../../support/drift/drift-finding.ts";
import { rawEntry, withManagedFields } from "../../../support/ownership/managed-object.ts";

function envOf(...names: readonly string[]) {
  return { spec: { env: names.map((name) => ({ name })) } };
}

function fieldsOf(...names: readonly string[]) {
  const items = names.map((name) => [`k:{"name":"${name}"}`, { ".": {}, "f:name": {} }]);
  return { "f:spec": { "f:env": Object.fromEntries(items) } };
}

test.each([
  [
    "its writer owns it",
    [
      rawEntry("lockstep/Apply", fieldsOf("MODE")),
      rawEntry("kubectl-edit", fieldsOf("ZONE", "HOST", "LAST")),
    ],
  ],
  [
    "an interrupted revert has transferred it",
    [rawEntry("lockstep/Apply", fieldsOf("ZONE", "HOST", "MODE", "LAST"))],
  ],
])("an added list item knows the next item of Git if %s", (_, entries) => {
  const { found } = findDriftWithDefaults({
    live: withManagedFields(envOf("ZONE", "HOST", "MODE", "LAST"), entries),
    desired: envOf("MODE"),
    dryRunApplied: envOf("MODE"),
  });
  expect(found.map(({ drift }) => [drift.path, drift.nextItem])).toEqual([
    ["/spec/env/[name=ZONE]", "/spec/env/[name=MODE]"],
    ["/spec/env/[name=HOST]", "/spec/env/[name=MODE]"],
    ["/spec/env/[name=LAST]", undefined],
  ]);
});
