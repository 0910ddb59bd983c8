import { expect, test } from "vitest";
import type { Manifest } from "../../../../../src/core/manifests/manifest.ts";
import type { Json, JsonObject } from "../../../../../src/core/model/object/json.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { allowRule } from "../../../../support/drift/drift-finding.ts";
import { manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  OLD_COMMIT,
  type SnapshotOptions,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

const RULES = { allow: [allowRule("tuner", ["/data/depth"])] };

function configMapWith(data: string): Manifest {
  return manifest("ConfigMap/shop/sea", { extraFields: `data: {${data}}` });
}

const before = configMapWith("depth: '9', sky: blue");
const editedByTuner = editObject(
  appliedAt(before, OLD_COMMIT),
  "tuner",
  yaml("data: {depth: '11'}"),
);

/** The `data` of the planned apply, or `undefined` if there is no write. */
function appliedData(
  git: Manifest,
  live: JsonObject,
  overrides: Partial<SnapshotOptions> = {},
): Json | undefined {
  const snapshot = snapshotOf({
    git: [git],
    before: [before],
    live: [live],
    rules: RULES,
    ...overrides,
  });
  return planWithQueryResults(snapshot).plan.objects[0]?.step?.desired["data"];
}

test("a value that an allow rule covers causes no write", () => {
  expect(appliedData(before, editedByTuner)).toBeUndefined();
});

test("reverting another field keeps an allowed value", () => {
  const edited = editObject(editedByTuner, "anna", yaml("data: {sky: red}"));
  expect(appliedData(before, edited)).toEqual({ sky: "blue" });
  const snapshot = snapshotOf({ git: [before], before: [before], live: [edited], rules: RULES });
  const expected = planWithQueryResults(snapshot).plan.objects[0]?.step?.expected;
  expect(expected?.["data"]).toEqual({ depth: "11", sky: "blue" });
});

test("changing another field in Git keeps an allowed value", () => {
  expect(appliedData(configMapWith("depth: '9', sky: grey"), editedByTuner)).toEqual({
    sky: "grey",
  });
});

test("the dry run keeps an allowed value, like the apply", () => {
  const git = [configMapWith("depth: '9', sky: grey")];
  const rules = { ...RULES, isPreflighted: true };
  const { snapshot } = planWithQueryResults(
    snapshotOf({ git, before: [before], live: [editedByTuner], rules }),
  );
  const dryRunData = [...snapshot.dryRuns].flatMap(([key, dryRun]) =>
    key.startsWith("preflight") && dryRun.kind === "accepted" ? [dryRun.object["data"]] : [],
  );
  expect(dryRunData).toEqual([{ depth: "11", sky: "grey" }]);
});

test("an allowed value is overwritten if Git changes that field", () => {
  expect(appliedData(configMapWith("depth: '10', sky: blue"), editedByTuner)).toEqual({
    depth: "10",
    sky: "blue",
  });
});

test("the first apply overwrites an allowed value", () => {
  const unmanagedObject = editObject(
    yaml("{apiVersion: v1, kind: ConfigMap, metadata: {name: sea, namespace: shop, uid: u1}}"),
    "tuner",
    yaml("data: {depth: '11'}"),
  );
  expect(appliedData(before, unmanagedObject)).toEqual({ depth: "9", sky: "blue" });
});
