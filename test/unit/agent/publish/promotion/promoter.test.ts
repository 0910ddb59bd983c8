import { expect, test } from "vitest";
import { pause } from "../../../../../src/agent/runtime/timers.ts";
import { StackRegistry } from "../../../../../src/agent/stacks/registry.ts";
import { ClusterError, SourceError } from "../../../../../src/core/model/base/errors.ts";
import { FakeSource } from "../../../../support/agent/fake-source.ts";
import { configMapText, openFakeStack } from "../../../../support/agent/fake-stack.ts";
import { loseLease } from "../../../../support/agent/leadership.ts";
import { setStateText, stateText } from "../../../../support/agent/pins.ts";
import { runFakeStack } from "../../../../support/agent/run-fake-stack.ts";

function openPromotingStack({
  config = [],
  after = "after: 1m",
  ...options
}: NonNullable<Parameters<typeof openFakeStack>[0]> & { after?: string } = {}) {
  const promotedCommits: string[] = [];
  const promotion = {
    contains: async () => false,
    previewMerge: async () => ({ commits: new Set<string>() }),
    fastForward: async (_branch: string, commit: string, mayPush: () => boolean) =>
      mayPush() && promotedCommits.push(commit) > 0,
    close: async () => undefined,
  };
  const fake = openFakeStack({
    ...options,
    promotion,
    config: [`promote: { branch: production, ${after} }`, ...config],
  });
  return {
    ...fake,
    promotedCommits,
    promotion,
    commit: fake.source.commit({ "a.yaml": configMapText("a", "1") }),
  };
}

test("a commit is promoted once it has been healthy for promote.after, and not again after a restart", async () => {
  const fake = openPromotingStack();
  const running = runFakeStack(fake);
  await fake.clock.advance(59_000);
  expect([fake.promotedCommits, fake.reconciler.status.promotion?.state]).toEqual([[], "waiting"]);
  await fake.clock.advance(10_000);
  expect(fake.promotedCommits).toEqual([fake.commit]);
  await running.stop();
  const next = openPromotingStack({ reuseFrom: fake });
  runFakeStack(next);
  await fake.clock.advance(120_000);
  expect([next.promotedCommits, next.reconciler.status.promotion?.state]).toEqual([[], "promoted"]);
});

test.each([
  ["neither after nor within", "", [], 600_000],
  ["only within", "", ["onFailure: { within: 2m }"], 120_000],
  ["a shorter after", "after: 1m", ["onFailure: { within: 2m }"], 60_000],
])("with %s, a commit waits for as long as it should", async (_, after, config, waitMs) => {
  const fake = openPromotingStack({ after, config });
  runFakeStack(fake);
  await fake.clock.advance(waitMs - 1_000);
  expect(fake.promotedCommits).toEqual([]);
  await fake.clock.advance(10_000);
  expect(fake.promotedCommits).toEqual([fake.commit]);
});

test("with after: 0s, a commit is promoted once it is ready", async () => {
  const fake = openPromotingStack({ after: "after: 0s" });
  runFakeStack(fake);
  await fake.clock.advance(5_000);
  expect(fake.promotedCommits).toEqual([fake.commit]);
});

test.each([
  [{ state: "promoted" }, 0],
  [{ state: "promoted", branch: "staging" }, 1],
  [{ state: "proposed", url: "https://forge.example/pulls/1" }, 0],
  [{ state: "waiting", dueAt: "2020-01-01T00:00:00Z" }, 1],
  [{ state: "held", reason: "stack shop is suspended" }, 1],
  [{ state: "failed", reason: "protected" }, 1],
])(
  "after an upgrade from a release that stored %j, it promotes %i times, and not early",
  async (stored, count) => {
    const fake = openPromotingStack();
    const running = runFakeStack(fake);
    await fake.clock.advance(5_000);
    await running.stop();
    // The builds 3eaf4ae and a0193d6 store these fields. Before them, there was no promotion.
    const promotion = { branch: "production", commit: fake.commit, ...stored };
    const document = JSON.parse(stateText(fake.cluster, "shop", "status.json"));
    Object.assign(document.stacks[0], { promotion, promotionLog: undefined });
    setStateText(fake.cluster, "shop", "status.json", JSON.stringify(document));
    setStateText(fake.cluster, "shop", "version", "3");
    const next = openPromotingStack({ reuseFrom: fake });
    runFakeStack(next);
    await fake.clock.advance(59_000);
    expect(next.promotedCommits).toEqual([]);
    await fake.clock.advance(5_000);
    expect(next.promotedCommits).toHaveLength(count);
  },
);

test.each([
  ["a change", 60_000],
  ["a missing object", 10_000],
  ["a restart", 10_000],
])("after 50 healthy seconds and %s, the promotion takes %i ms more", async (event, restMs) => {
  let fake = openPromotingStack();
  const running = runFakeStack(fake);
  await fake.clock.advance(50_100);
  if (event === "a change") fake.source.commit({ "a.yaml": configMapText("a", "2") });
  if (event === "a missing object") fake.cluster.remove("ConfigMap/shop/a");
  if (event === "a restart") {
    await running.stop();
    fake = openPromotingStack({ reuseFrom: fake });
    runFakeStack(fake);
  }
  await fake.clock.advance(restMs - 1_000);
  expect(fake.promotedCommits).toEqual([]);
  await fake.clock.advance(5_000);
  expect(fake.promotedCommits).toEqual([fake.source.tip]);
});

test("an idle stack writes nothing during the wait, and a restart keeps its due time", async () => {
  const fake = openPromotingStack();
  const running = runFakeStack(fake);
  await fake.clock.advance(5_000);
  const writes = fake.cluster.writes();
  await fake.clock.advance(20_000);
  expect(fake.cluster.writes()).toEqual(writes);
  const stored = stateText(fake.cluster, "shop", "status.json");
  await running.stop();
  runFakeStack(openPromotingStack({ reuseFrom: fake }));
  await fake.clock.advance(20_000);
  const [before, after] = [stored, stateText(fake.cluster, "shop", "status.json")].map((text) => {
    const { promotion, promotionLog } = JSON.parse(text).stacks[0];
    return { promotion, promotionLog };
  });
  expect(after).toEqual(before);
});

test.each(["mode: observe", "mode: off", "prune: { limit: { objects: 0, percent: 0 } }"])(
  "with `%s`, a commit that cannot roll out is not promoted",
  async (line) => {
    const fake = openPromotingStack({ config: [line] });
    runFakeStack(fake);
    await fake.clock.advance(5_000);
    fake.source.commit({ "b.yaml": configMapText("b", "1") });
    await fake.clock.advance(120_000);
    expect([fake.promotedCommits, fake.reconciler.status.promotion?.state]).toEqual([[], "held"]);
  },
);

test("a stack that has lost its Lease does not promote, and the next leader does", async () => {
  const former = openPromotingStack();
  const running = runFakeStack(former);
  await former.clock.advance(59_000);
  loseLease(former.reconciler);
  await former.clock.advance(120_000);
  await running.stop();
  const next = openPromotingStack({ reuseFrom: former });
  runFakeStack(next);
  await next.clock.advance(120_000);
  expect([former.promotedCommits, next.promotedCommits]).toEqual([[], [next.commit]]);
});

test("a stack that is in sync is not promoted while its dependsOn target fails", async () => {
  const [registry, source] = [new StackRegistry(), new FakeSource()];
  const fake = openPromotingStack({
    registry,
    config: ["dependsOn: [infra]"],
    sibling: { name: "infra", source },
  });
  source.commit({ "db.yaml": configMapText("db", "1") });
  runFakeStack(openFakeStack({ name: "infra", registry, reuseFrom: { ...fake, source } }));
  runFakeStack(fake);
  await fake.clock.advance(20_000);
  fake.cluster.onRequest = (line) => {
    if (line === "dry-run ConfigMap/shop/db") throw new ClusterError("invalid", "no");
  };
  source.commit({ "db.yaml": configMapText("db", "2") });
  await fake.clock.advance(120_000);
  expect(fake.promotedCommits).toEqual([]);
  expect(fake.reconciler.status).toMatchObject({
    inSync: true,
    promotion: { why: { code: "StackIncomplete", stack: "infra" } },
  });
});

test("a rejected push is reported, and tried again after a minute", async () => {
  const fake = openPromotingStack();
  const { fastForward } = fake.promotion;
  fake.promotion.fastForward = async () => {
    fake.promotion.fastForward = fastForward;
    throw new SourceError("push-refused", "protected");
  };
  runFakeStack(fake);
  await fake.clock.advance(110_000);
  expect(fake.reconciler.status).toMatchObject({
    inSync: true,
    promotion: { state: "failed", reason: "protected" },
  });
  expect(fake.warnings).toHaveLength(1);
  await fake.clock.advance(20_000);
  expect(fake.promotedCommits).toEqual([fake.commit]);
});

test("a commit that arrives just before the push stops it, because it may be a revert", async () => {
  const fake = openPromotingStack();
  const answers: boolean[] = [];
  fake.promotion.fastForward = async (_branch, _commit, mayPush) => {
    if (answers.length > 0) return false;
    answers.push(mayPush());
    fake.source.onRequest = async () => pause(fake.clock, 500);
    fake.reconciler.source.observeTip(fake.source.commit({ "a.yaml": configMapText("a", "2") }));
    await pause(fake.clock, 100);
    answers.push(mayPush());
    return false;
  };
  runFakeStack(fake);
  await fake.clock.advance(70_000);
  expect(answers).toEqual([true, false]);
});

test("a commit that the branch already has is not pushed", async () => {
  const fake = openPromotingStack();
  fake.promotion.contains = async () => true;
  runFakeStack(fake);
  await fake.clock.advance(70_000);
  expect([fake.promotedCommits, fake.reconciler.status.promotion?.state]).toEqual([[], "promoted"]);
});
