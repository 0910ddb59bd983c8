import { expect, test } from "vitest";
import { SourceError } from "../../../../src/core/base/errors.ts";
import { FakeSource } from "../../../support/agent/fake-source.ts";
import { configMapText, type FakeStack, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { setLeader } from "../../../support/agent/leadership.ts";

const DOWN = new SourceError("unreachable", "503");
const OLD = { "x.yaml": configMapText("x", "1"), "y.yaml": configMapText('"y"', "1") };

async function sync({ stack }: FakeStack) {
  await stack.source.fetch();
  for (let count = 0; count < 3; count += 1) await stack.pass();
}

/** The standby knows only the old commit. The leader has applied a newer one that drops `y`. */
async function openReplicas() {
  const leader = openFakeStack();
  const standby = openFakeStack({ like: { ...leader, source: new FakeSource() } });
  setLeader(standby.stack, false);
  for (const each of [leader, standby]) {
    each.source.commit(OLD);
    await sync(each);
  }
  const newer = { "x.yaml": configMapText("x", "2") };
  const recorded = leader.source.commit(newer);
  await sync(leader);
  leader.cluster.requests.length = 0;
  return { ...standby, newer, recorded };
}

function objectWrites({ cluster }: FakeStack) {
  return cluster.writes().filter((line) => line.includes("/shop/"));
}

test("a new leader writes no object until it can read the recorded commit", async () => {
  const standby = await openReplicas();
  const readCommit = standby.source.readCommit.bind(standby.source);
  standby.source.readCommit = async (commit) =>
    commit === standby.recorded ? Promise.reject(DOWN) : readCommit(commit);
  setLeader(standby.stack, true);
  await sync(standby);
  expect(objectWrites(standby)).toEqual([]);
  expect(standby.stack.state.current?.content.revision).toBe(standby.recorded);
  expect(standby.stack.status.refusals[0]?.message).toContain("which the cluster records");
  standby.source.readCommit = readCommit;
  standby.source.commit(standby.newer);
  await sync(standby);
  expect([standby.stack.status.inSync, objectWrites(standby)]).toEqual([true, []]);
});

test("a pass that began before the Lease was acquired writes nothing", async () => {
  const standby = await openReplicas();
  standby.source.refusal = DOWN;
  standby.cluster.onRequest = () => setLeader(standby.stack, true);
  await sync(standby);
  expect([standby.stack.elector.isLeader, objectWrites(standby)]).toEqual([true, []]);
  expect(standby.stack.state.current?.content.revision).toBe(standby.recorded);
});

test("a tip that was fetched before the Lease was acquired is dropped", async () => {
  const { source, stack } = await openReplicas();
  source.onRequest = () => setLeader(stack, true);
  await stack.source.fetch();
  expect(stack.source.tip).toBe("");
});
