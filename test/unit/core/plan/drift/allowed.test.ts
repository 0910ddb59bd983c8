import { expect, test } from "vitest";
import type { Manifest } from "../../../../../src/core/manifests/manifest.ts";
import type { Json, JsonObject } from "../../../../../src/core/model/object/json.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { allowing } from "../../../../support/drift/drift-finding.ts";
import { decide } from "../../../../support/plan/decide.ts";
import { manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import {
  appliedAt,
  OLD,
  snapshotOf,
  type WrittenSnapshot,
} from "../../../../support/plan/snapshot-builder.ts";

const RULES = { allow: [allowing("tuner", ["/data/depth"])] };

function sea(data: string): Manifest {
  return manifest("ConfigMap/shop/sea", { rest: `data: {${data}}` });
}

const before = sea("depth: '9', sky: blue");
const tuned = editObject(appliedAt(before, OLD), "tuner", yaml("data: {depth: '11'}"));

/** The `data` of the planned apply, or `undefined` if there is no write. */
function sent(
  git: Manifest,
  live: JsonObject,
  more: Partial<WrittenSnapshot> = {},
): Json | undefined {
  const snapshot = snapshotOf({
    git: [git],
    before: [before],
    live: [live],
    rules: RULES,
    ...more,
  });
  return decide(snapshot).plan.objects[0]?.step?.desired["data"];
}

test("a value that an allow rule covers causes no write", () => {
  expect(sent(before, tuned)).toBeUndefined();
});

test("reverting another field keeps an allowed value", () => {
  const edited = editObject(tuned, "anna", yaml("data: {sky: red}"));
  expect(sent(before, edited)).toEqual({ sky: "blue" });
  const snapshot = snapshotOf({ git: [before], before: [before], live: [edited], rules: RULES });
  const expected = decide(snapshot).plan.objects[0]?.step?.expected;
  expect(expected?.["data"]).toEqual({ depth: "11", sky: "blue" });
});

test("changing another field in Git keeps an allowed value", () => {
  expect(sent(sea("depth: '9', sky: grey"), tuned)).toEqual({ sky: "grey" });
});

test("the dry run keeps an allowed value, like the apply", () => {
  const git = [sea("depth: '9', sky: grey")];
  const rules = { ...RULES, isPreflighted: true };
  const { snapshot } = decide(snapshotOf({ git, before: [before], live: [tuned], rules }));
  const answers = [...snapshot.dryRuns].flatMap(([key, answer]) =>
    key.startsWith("preflight") && answer.kind === "accepted" ? [answer.object["data"]] : [],
  );
  expect(answers).toEqual([{ depth: "11", sky: "grey" }]);
});

test("an allowed value is overwritten if Git changes that field", () => {
  expect(sent(sea("depth: '10', sky: blue"), tuned)).toEqual({ depth: "10", sky: "blue" });
});

test("the first apply overwrites an allowed value", () => {
  const theirs = editObject(
    yaml("{apiVersion: v1, kind: ConfigMap, metadata: {name: sea, namespace: shop, uid: u1}}"),
    "tuner",
    yaml("data: {depth: '11'}"),
  );
  expect(sent(before, theirs)).toEqual({ depth: "9", sky: "blue" });
});
