import { expect, test } from "vitest";
import { replacesSecretReference } from "../../../../../src/core/drift/secret-references.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  historyOf,
  NEW_COMMIT,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

const FROM_SECRET = { name: "CONN", valueFrom: { secretKeyRef: { name: "db", key: "conn" } } };
const FROM_CONFIG = { name: "MODE", valueFrom: { configMapKeyRef: { name: "a", key: "mode" } } };
const ENV = [FROM_CONFIG, FROM_SECRET];

test.each([
  ["/env/[name=CONN]/value", "typed", true],
  ["/env/[name=MODE]/value", "typed", false],
  ["/env/[name=CONN]/valueFrom", undefined, false],
  ["/env/[name=CONN]/valueFrom/secretKeyRef/key", "other", false],
  ["/env", [{ name: "CONN", value: "typed" }], true],
  ["/env", [FROM_SECRET, { name: "MODE", value: "typed" }], false],
])("whether %s with the value %j replaces a reference to a Secret", (path, live, expected) => {
  expect(replacesSecretReference({ env: ENV }, { path, live })).toBe(expected);
});

test("a value in the place of a reference to a Secret is sensitive, and is not adopted", () => {
  const id = "ConfigMap/shop/a";
  const git = manifest(id, { extraFields: `env: ${JSON.stringify(ENV)}` });
  const edit = yaml("env: [{name: CONN, value: typed}]");
  const snapshot = snapshotOf({
    git: [git],
    live: [editObject(appliedAt(git, NEW_COMMIT), "kubectl-edit", edit)],
    history: historyOf({ [id]: { appliedRevision: NEW_COMMIT } }),
  });
  const drifts = planWithQueryResults(snapshot).plan.active.flatMap((each) => each.drifts);
  expect(drifts.filter(({ drift }) => JSON.stringify(drift).includes("typed"))).toMatchObject([
    { drift: { isSensitive: true }, unadoptable: { reason: "credential" } },
  ]);
});
