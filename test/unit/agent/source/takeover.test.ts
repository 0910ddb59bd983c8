import { expect, test } from "vitest";
import { confirmReset } from "../../../../src/agent/operations/controls.ts";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import { child, live, PARENT } from "../../../support/agent/child-removal.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { FakeSource } from "../../../support/agent/fake-source.ts";
import { configMapText, type FakeStack, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { loseLease } from "../../../support/agent/leadership.ts";

// The recorded commit is the one that the state ConfigMap names as applied.

const DOWN = new SourceError("unreachable", "503");
// An unquoted `y` is a boolean in YAML 1.1.
const OLD_FILES = { "x.yaml": configMapText("x", "1"), "y.yaml": configMapText('"y"', "1") };

async function sync({ reconciler }: FakeStack) {
  await reconciler.source.fetch();
  for (let count = 0; count < 3; count += 1) await reconciler.pass();
}

/**
 * Opens a stack that has just taken over. Its repository has only the old commit; the last leader has
 * applied a newer one that drops `y`.
 */
async function openNextLeader(settings = {}) {
  const former = openFakeStack();
  former.source.commit(OLD_FILES);
  await sync(former);
  const newerFiles = { "x.yaml": configMapText("x", "2") };
  const recordedCommit = former.source.commit(newerFiles);
  await sync(former);
  loseLease(former.reconciler);
  await former.reconciler.close();
  former.cluster.requests.length = 0;
  const next = openFakeStack({ reuseFrom: { ...former, source: new FakeSource() } });
  Object.assign(next.reconciler.setup.config.source, settings);
  next.source.commit(OLD_FILES);
  return { ...next, newerFiles, recordedCommit };
}

function objectWrites({ cluster }: FakeStack) {
  return cluster.writes().filter((line) => line.includes("/shop/"));
}

test("a new leader writes no object until it can read the recorded commit", async () => {
  const next = await openNextLeader();
  const readCommit = next.source.readCommit.bind(next.source);
  next.source.readCommit = async (commit) =>
    commit === next.recordedCommit ? Promise.reject(DOWN) : readCommit(commit);
  await sync(next);
  expect(objectWrites(next)).toEqual([]);
  expect(next.reconciler.state.current?.content.revision).toBe(next.recordedCommit);
  // `refusals` are the errors from the API server, Git or the forge.
  expect(next.reconciler.status.refusals[0]?.message).toContain("which the cluster records");
  next.source.readCommit = readCommit;
  next.source.commit(next.newerFiles);
  await sync(next);
  expect([next.reconciler.status.inSync, objectWrites(next)]).toEqual([true, []]);
});

test("a new leader is not in sync at the recorded commit before it has fetched", async () => {
  const { reconciler, recordedCommit } = await openNextLeader();
  const { status } = await reconciler.pass();
  expect(status).toMatchObject({ tip: "", revision: recordedCommit, inSync: false });
});

test("a new leader waits for a mirror that lacks the recorded commit, and warns once", async () => {
  const next = await openNextLeader({ mirror: true });
  await sync(next);
  await sync(next);
  expect(next.reconciler.status).toMatchObject({
    inSync: false,
    refusals: [{ code: "behind-cluster" }],
  });
  expect(next.warnings.filter((line) => line.includes("--confirm-reset"))).toHaveLength(1);
  next.source.commit(next.newerFiles);
  await sync(next);
  expect([next.reconciler.status.inSync, objectWrites(next)]).toEqual([true, []]);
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
    const next = await openNextLeader({ mirror: true });
    const { source, reconciler, recordedCommit } = next;
    source.commit(next.newerFiles);
    source.commit(OLD_FILES);
    source.relation = relation;
    source.readCommit = async (commit) => ({
      message: "",
      author: "",
      committedAtMs: commit === recordedCommit ? 1 : tipCommittedAtMs,
    });
    await reconciler.pass();
    expect(reconciler.status.revision).toBe(recordedCommit);
    await sync(next);
    expect([reconciler.status.inSync, objectWrites(next).length > 0]).toEqual([
      isApplied,
      isApplied,
    ]);
  },
);

test("--confirm-reset changes the recorded commit only for a valid tip", async () => {
  const { source, reconciler, recordedCommit } = await openNextLeader();
  expect(await confirmReset(reconciler, recordedCommit)).toBe(false);
  await confirmReset(reconciler, source.commit({ "x.yaml": "kind: [" }));
  reconciler.state.invalidate();
  expect((await reconciler.state.read()).content.revision).toBe(recordedCommit);
});

test.each(["descendant", "diverged", "unknown"])(
  "without source.mirror, a new leader follows a force-push with a warning: %s",
  async (relation) => {
    const next = await openNextLeader();
    next.source.relation = relation;
    await sync(next);
    expect(next.reconciler.status).toMatchObject({ inSync: true, revision: next.source.tip });
    expect(next.warnings).toContainEqual(expect.stringContaining("is not a descendant"));
  },
);

test("a deleted tag holds a parent and its child, and one confirmation releases both", async () => {
  const source = { url: "https://git.example/team/prod", path: "clusters/prod", semver: "*" };
  const agent = await runParent(child("db"), { ...PARENT, source });
  const repository = agent.repository("prod");
  await agent.push({ "db/a.yaml": configMapText("db", "new") });
  Object.assign(repository, { isTagged: async () => false, relation: "descendant" });
  const older = await agent.push({ "db/a.yaml": configMapText("db", "old") });
  expect(live(agent, "ConfigMap/shop/db")).toMatchObject({ data: { x: "new" } });
  expect(agent.statusOf("prod")?.refusals).toMatchObject([{ code: "behind-cluster" }]);
  await agent.editState("prod", { revision: older });
  await agent.clock.advance(60_000);
  expect(live(agent, "ConfigMap/shop/db")).toMatchObject({ data: { x: "old" } });
});
