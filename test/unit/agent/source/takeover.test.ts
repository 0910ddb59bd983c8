import { expect, test } from "vitest";
import { confirmReset } from "../../../../src/agent/operations/controls.ts";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import { FakeSource } from "../../../support/agent/fake-source.ts";
import { configMapText, type FakeStack, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { setLeader } from "../../../support/agent/leadership.ts";

// The recorded commit is the one that the state ConfigMap names as applied.

const DOWN = new SourceError("unreachable", "503");
// An unquoted `y` is a boolean in YAML 1.1.
const OLD_FILES = { "x.yaml": configMapText("x", "1"), "y.yaml": configMapText('"y"', "1") };

async function sync({ reconciler }: FakeStack) {
  await reconciler.source.fetch();
  for (let count = 0; count < 3; count += 1) await reconciler.pass();
}

/**
 * Opens a leader and a standby, and returns the standby. It has only the old commit; the leader has
 * applied a newer one that drops `y`.
 */
async function openReplicas(settings = {}) {
  const leader = openFakeStack();
  const standby = openFakeStack({ reuseFrom: { ...leader, source: new FakeSource() } });
  Object.assign(standby.reconciler.setup.config.source, settings);
  setLeader(standby.reconciler, false);
  for (const each of [leader, standby]) {
    each.source.commit(OLD_FILES);
    await sync(each);
  }
  const newerFiles = { "x.yaml": configMapText("x", "2") };
  const recordedCommit = leader.source.commit(newerFiles);
  await sync(leader);
  leader.cluster.requests.length = 0;
  return { ...standby, newerFiles, recordedCommit };
}

function objectWrites({ cluster }: FakeStack) {
  return cluster.writes().filter((line) => line.includes("/shop/"));
}

test("a new leader writes no object until it can read the recorded commit", async () => {
  const standby = await openReplicas();
  const readCommit = standby.source.readCommit.bind(standby.source);
  standby.source.readCommit = async (commit) =>
    commit === standby.recordedCommit ? Promise.reject(DOWN) : readCommit(commit);
  setLeader(standby.reconciler, true);
  await sync(standby);
  expect(objectWrites(standby)).toEqual([]);
  expect(standby.reconciler.state.current?.content.revision).toBe(standby.recordedCommit);
  // `refusals` are the errors from the API server, Git or the forge.
  expect(standby.reconciler.status.refusals[0]?.message).toContain("which the cluster records");
  standby.source.readCommit = readCommit;
  standby.source.commit(standby.newerFiles);
  await sync(standby);
  expect([standby.reconciler.status.inSync, objectWrites(standby)]).toEqual([true, []]);
});

test("a pass that began before the Lease was acquired writes nothing", async () => {
  const standby = await openReplicas();
  standby.source.error = DOWN;
  standby.cluster.onRequest = () => setLeader(standby.reconciler, true);
  await sync(standby);
  expect([standby.reconciler.elector.isLeader, objectWrites(standby)]).toEqual([true, []]);
  expect(standby.reconciler.state.current?.content.revision).toBe(standby.recordedCommit);
});

test("a new leader that has seen a newer commit is not in sync at the recorded one", async () => {
  const { reconciler, source } = openFakeStack();
  source.commit(OLD_FILES);
  await sync({ reconciler });
  setLeader(reconciler, false);
  source.commit({ "x.yaml": configMapText("x", "2") });
  await reconciler.source.fetch();
  setLeader(reconciler, true);
  expect((await reconciler.pass()).status).toMatchObject({ tip: "", inSync: false });
});

test("a new leader that has seen only the recorded commit stays in sync until it fetches", async () => {
  const { reconciler, source } = openFakeStack();
  source.commit(OLD_FILES);
  await sync({ reconciler });
  setLeader(reconciler, false);
  setLeader(reconciler, true);
  expect((await reconciler.pass()).status).toMatchObject({ tip: "", inSync: true });
});

test("a tip that was fetched before the Lease was acquired is dropped", async () => {
  const { source, reconciler } = await openReplicas();
  source.onRequest = () => setLeader(reconciler, true);
  await reconciler.source.fetch();
  expect(reconciler.source.tip).toBe("");
});

test("a new leader waits for a mirror that lacks the recorded commit, and warns once", async () => {
  const standby = await openReplicas({ mirror: true });
  setLeader(standby.reconciler, true);
  await sync(standby);
  await sync(standby);
  expect(standby.reconciler.status).toMatchObject({
    inSync: false,
    refusals: [{ code: "behind-cluster" }],
  });
  expect(standby.warnings.filter((line) => line.includes("--confirm-reset"))).toHaveLength(1);
  standby.source.commit(standby.newerFiles);
  await sync(standby);
  expect([standby.reconciler.status.inSync, objectWrites(standby)]).toEqual([true, []]);
});

// `relation` is what the recorded commit, which was made at 1 ms, is to the mirror's tip.
test.each([
  { relation: "descendant", tipCommittedAtMs: 2, isApplied: false },
  { relation: "diverged", tipCommittedAtMs: 1, isApplied: false },
  { relation: "unknown", tipCommittedAtMs: 1, isApplied: false },
  { relation: "diverged", tipCommittedAtMs: 2, isApplied: true },
  { relation: "unknown", tipCommittedAtMs: 2, isApplied: true },
  { relation: "ancestor", tipCommittedAtMs: 0, isApplied: true },
])(
  "a new leader applies a mirror's tip only if it is newer than the recorded commit: %j",
  async ({ relation, tipCommittedAtMs, isApplied }) => {
    const standby = await openReplicas({ mirror: true });
    const { source, reconciler, recordedCommit } = standby;
    source.commit(standby.newerFiles);
    source.commit(OLD_FILES);
    source.relation = relation;
    source.readCommit = async (commit) => ({
      message: "",
      author: "",
      committedAtMs: commit === recordedCommit ? 1 : tipCommittedAtMs,
    });
    setLeader(reconciler, true);
    await reconciler.pass();
    expect(reconciler.status.revision).toBe(recordedCommit);
    await sync(standby);
    expect([reconciler.status.inSync, objectWrites(standby).length > 0]).toEqual([
      isApplied,
      isApplied,
    ]);
  },
);

test("--confirm-reset changes the recorded commit only for a valid tip", async () => {
  const { source, reconciler, recordedCommit } = await openReplicas();
  expect(await confirmReset(reconciler, recordedCommit)).toBe(false);
  await confirmReset(reconciler, source.commit({ "x.yaml": "kind: [" }));
  reconciler.state.invalidate();
  expect((await reconciler.state.read()).content.revision).toBe(recordedCommit);
});

test.each(["descendant", "diverged", "unknown"])(
  "without source.mirror, a new leader follows a force-push with a warning: %s",
  async (relation) => {
    const standby = await openReplicas();
    standby.source.relation = relation;
    setLeader(standby.reconciler, true);
    await sync(standby);
    expect(standby.reconciler.status).toMatchObject({ inSync: true, revision: standby.source.tip });
    expect(standby.warnings).toContainEqual(expect.stringContaining("is not a descendant"));
  },
);

test.for(["reports", "history", "forge", "branchPullRequest"] as const)(
  "a replica that loses the Lease stops showing its error of %s, which only the new leader can clear",
  async (origin) => {
    const stack = openFakeStack();
    stack.source.commit(OLD_FILES);
    await sync(stack);
    setLeader(stack.reconciler, false);
    // A request that was in flight fails after the Lease is lost.
    stack.reconciler.errors.set(origin, DOWN);
    await sync(stack);
    expect(stack.reconciler.status).toMatchObject({ inSync: true, refusals: [] });
  },
);
