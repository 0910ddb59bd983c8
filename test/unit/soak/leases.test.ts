import { expect, test } from "vitest";
import { checkLeases } from "../../soak/judge/checks/leases.ts";
import { configMap, messagesOf, RecordingBuilder } from "../../support/soak/recording-builder.ts";

// Times are in seconds. `a-1` is the first process of replica `a`, and `a-2` is its process after a
// restart.

/** The Lease that covers the child stack `shop`. */
const CHILDREN_LEASE = "lockstep.children.fleet.0";

/** Records that the process `by` acquires or renews a Lease. */
function hold(
  recording: RecordingBuilder,
  at: number,
  by: string,
  { name = CHILDREN_LEASE, holderIdentity = by } = {},
): RecordingBuilder {
  const lease = { kind: "Lease", metadata: { name }, spec: { holderIdentity } };
  return recording.write(at, lease, { by, namespace: "agents" });
}

function mayWrite(recording: RecordingBuilder, at: number, by: string, code = 200): boolean {
  const { violations } = checkLeases(recording.write(at, configMap("x"), { by, code }).end());
  recording.events.pop();
  return violations.length === 0;
}

test("only the process that holds the Lease may send a write, even one that is rejected", () => {
  const recording = hold(new RecordingBuilder(), 1, "a-1");
  expect(["a-1", "b-1", "a-2"].map((by) => mayWrite(recording, 2, by))).toEqual([
    true,
    false,
    false,
  ]);
  expect(mayWrite(recording, 2, "b-1", 409)).toBe(false);
});

test("a renewal allows writes for 13 seconds", () => {
  const recording = hold(new RecordingBuilder(), 1, "a-1");
  expect([0, 13.9, 14.1].map((at) => mayWrite(recording, at, "a-1"))).toEqual([false, true, false]);
});

test("a renewal that times out neither extends nor ends the right to write", () => {
  const lease = { kind: "Lease", metadata: { name: CHILDREN_LEASE } };
  const recording = hold(new RecordingBuilder(), 1, "a-1").write(5, lease, {
    namespace: "agents",
    code: 504,
  });
  expect([6, 15].map((at) => mayWrite(recording, at, "a-1"))).toEqual([true, false]);
});

test("a release or a take-over ends the right to write", () => {
  const released = hold(hold(new RecordingBuilder(), 1, "a-1"), 3, "a-1", { holderIdentity: "" });
  expect([2, 4].map((at) => mayWrite(released, at, "a-1"))).toEqual([true, false]);
  const taken = hold(hold(new RecordingBuilder(), 1, "a-1"), 3, "b-1");
  expect(["a-1", "b-1"].map((by) => mayWrite(taken, 4, by))).toEqual([false, true]);
  expect(checkLeases(taken.end()).cases["changes of leader"]).toBe(1);
});

test("a request from a paused leader may arrive up to 2 seconds after it resumes", () => {
  const recording = hold(hold(new RecordingBuilder(), 1, "a-1"), 20, "b-1").fault(
    "pause",
    2,
    30,
    "a",
  );
  expect([31.9, 32.1].map((at) => mayWrite(recording, at, "a-1"))).toEqual([true, false]);
  const standby = hold(new RecordingBuilder(), 1, "a-1").fault("pause", 2, 5, "b");
  expect(mayWrite(standby, 6, "b-1")).toBe(false);
});

test("the parent's Lease covers its own state, and not that of a child", () => {
  const recording = hold(new RecordingBuilder(), 1, "a-1", { name: "lockstep-fleet" })
    .write(2, configMap("lockstep-fleet"), { namespace: "agents" })
    .write(2, configMap("lockstep-shop"), { namespace: "agents" });
  expect(messagesOf(checkLeases(recording.end()))).toEqual([
    `agents/configmaps/lockstep-shop: patch without holding ${CHILDREN_LEASE}`,
  ]);
});
