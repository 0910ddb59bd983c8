import { expect, test } from "vitest";
import { exists } from "../../soak/judge/evidence/cluster.ts";
import { configMap, RecordingBuilder, withMetadata } from "../../support/soak/recording-builder.ts";

/**
 * The values that the ConfigMap `x` may have had at a time, according to the recorded requests. All
 * times are in seconds.
 */
function valuesAt(recording: RecordingBuilder, at: number): readonly unknown[] {
  return recording
    .end()
    .cluster.statesDuring("shop", "configmaps/x", { startMs: at * 1000, endMs: at * 1000 })
    .map((state) => (exists(state) ? state.data?.["v"] : state));
}

const [ONE, TWO] = [configMap("x", { v: "1" }), configMap("x", { v: "2" })];

test("the old and the new state are both possible only while a request is in flight", () => {
  const recording = new RecordingBuilder()
    .write(1, ONE)
    .write(3, TWO, { seconds: 2 })
    .delete(7, TWO);
  expect([0, 2, 4, 6, 8].map((at) => valuesAt(recording, at))).toEqual([
    ["absent"],
    ["1"],
    ["1", "2"],
    ["2"],
    ["absent"],
  ]);
});

test("resource versions and uids order writes whose responses arrive out of order", () => {
  const slow = { seconds: 3, resourceVersion: 1 };
  expect(
    valuesAt(new RecordingBuilder().write(2, TWO, { resourceVersion: 2 }).write(1, ONE, slow), 9),
  ).toEqual(["2"]);
  expect(valuesAt(new RecordingBuilder().delete(2, ONE).write(1, ONE, slow), 9)).toEqual([
    "absent",
  ]);
  const recreated = new RecordingBuilder()
    .write(0, ONE)
    .write(2, withMetadata(TWO, { uid: "new" }));
  expect(valuesAt(recreated.delete(1, ONE, slow), 9)).toEqual(["2"]);
});

test.each([
  ["a dry run", { query: "?dryRun=All" }, "1"],
  ["a conflict", { code: 409 }, "1"],
  ["a timeout", { code: 504 }, "unknown"],
  ["a 404", { code: 404 }, "absent"],
])("the state after %s", (_, request, state) => {
  expect(valuesAt(new RecordingBuilder().write(1, ONE).write(2, TWO, request), 3)).toEqual([state]);
});

test("a terminating object exists until its grace period is 0 and it has no finalizer", () => {
  const states = [{ deletionGracePeriodSeconds: 30 }, { finalizers: ["f"] }, {}].map((fields) => {
    const terminating = withMetadata(ONE, { deletionTimestamp: "now", ...fields });
    return valuesAt(new RecordingBuilder().write(1, ONE).write(2, terminating), 3);
  });
  expect(states).toEqual([["1"], ["1"], ["absent"]]);
});
