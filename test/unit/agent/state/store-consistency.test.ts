import { describe, expect, test } from "vitest";
import { confirmPrune, suspendStack } from "../../../../src/agent/operations/controls.ts";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { configMapText, type FakeStack, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

// The `() => true` arguments say that this process is the leader, and so may write.

const STATE = "ConfigMap/agents/lockstep-shop";
const COPY = "Lease.coordination.k8s.io/agents/lockstep-shop.controls";
const OLD_STATE = "ConfigMap/agents/lockstep-store";
const A_FILES = { "a.yaml": configMapText("a", "1") };

async function pass({ reconciler, clock }: FakeStack): Promise<void> {
  await clock.advance(10_000);
  await reconciler.source.fetch();
  await reconciler.pass();
}

async function planOnce({ reconciler: { source, planning } }: FakeStack) {
  await source.fetch();
  await source.activate();
  if (source.active === undefined) throw new Error("no revision is active");
  return planning.plan(source.active, { mayWrite: true, isSinglePass: false });
}

describe("a prune confirmation", () => {
  test("is kept by an agent that cannot fetch its commit", async () => {
    const agent = openFakeStack();
    agent.source.commit(A_FILES);
    await pass(agent);
    const cli = openFakeStack({ reuseFrom: agent });
    const tip = agent.source.commit({ "readme.md": "nothing" });
    expect(await confirmPrune(cli.reconciler, tip)).toBe(true);
    agent.reconciler.state.invalidate();
    agent.source.error = new SourceError("unreachable", "the remote is down");
    agent.cluster.remove("ConfigMap/shop/a");
    await agent.reconciler.pass();
    await agent.clock.advance(10_000);
    await agent.reconciler.pass();
    agent.reconciler.state.invalidate();
    expect((await agent.reconciler.state.read()).content.confirmedPrune).toBe(tip);
  });

  test("makes the agent fetch once if it does not know the commit", async () => {
    const agent = openFakeStack();
    agent.source.commit(A_FILES);
    await pass(agent);
    const cli = openFakeStack({ reuseFrom: agent });
    const tip = agent.source.commit({ "readme.md": "nothing" });
    await confirmPrune(cli.reconciler, tip);
    await agent.reconciler.pass();
    expect(agent.reconciler.source.tip).toBe(tip);
    agent.source.requests.length = 0;
    await agent.reconciler.pass();
    await agent.reconciler.pass();
    // "tip" is the request for the newest commit of the branch.
    expect(agent.source.requests).not.toContain("tip");
  });

  test("is cleared by the next commit", async () => {
    const fake = openFakeStack();
    fake.source.commit(A_FILES);
    await pass(fake);
    expect(await confirmPrune(fake.reconciler, fake.reconciler.source.tip)).toBe(true);
    await pass(fake);
    expect(fake.reconciler.state.current?.content.confirmedPrune).toBe(fake.reconciler.source.tip);
    fake.source.commit({ "a.yaml": configMapText("a", "2") });
    await pass(fake);
    expect(fake.reconciler.state.current?.content.confirmedPrune).toBe("");
  });

  test("in a commit message applies only to that commit", async () => {
    const fake = openFakeStack();
    const confirmedCommit = fake.source.commit(A_FILES);
    fake.source.readCommit = async (commit) => ({
      author: "someone",
      message: commit === confirmedCommit ? "Drop\n\nLockstep-Confirm-Prune: shop" : "Change",
    });
    const confirmedPlan = await planOnce(fake);
    fake.source.commit({ "a.yaml": configMapText("a", "2") });
    const laterPlan = await planOnce(fake);
    expect([laterPlan.snapshot.confirmedPrune, confirmedPlan.snapshot.confirmedPrune]).toEqual([
      "",
      confirmedCommit,
    ]);
  });
});

describe("a state ConfigMap that has not been read", () => {
  test("allows no writes, because it may hold a suspension", async () => {
    const fake = openFakeStack();
    fake.source.commit(A_FILES);
    const { plan, index } = await planOnce(fake);
    await suspendStack(fake.reconciler, { reason: "look", until: "" });
    // This happens after a write conflict in the middle of a pass.
    fake.reconciler.state.invalidate();
    expect(fake.reconciler.holds.allowsWrites).toBe(false);
    await fake.reconciler.executor.execute(
      plan,
      { scope: index.scope, stacks: fake.reconciler.setup.stacks.current },
      () => true,
    );
    expect(fake.cluster.writes()).toEqual([`apply ${STATE}`, `apply ${COPY}`]);
    expect(fake.reconciler.state.current).toBeDefined();
  });
});

describe("watch updates of the state ConfigMap", () => {
  // The large versions are 2^53 and 2^53 + 1, which would be equal as JavaScript numbers.
  test.each([
    ["9007199254740993", "9007199254740992", "watched"],
    ["9007199254740992", "9007199254740993", "cached"],
    ["9007199254740993", "9007199254740993", "cached"],
    ["10", "9", "watched"],
  ])(
    "with version %s from the watch and %s in the cache, the %s content is used",
    async (watchedVersion, cachedVersion, expectedContent) => {
      const { reconciler, cluster } = openFakeStack();
      await reconciler.state.write(() => ({ revision: "cached" }));
      const live = withVersion(reconciler.state.current?.live, cachedVersion);
      cluster.read = async () => ({ kind: "present", object: live });
      reconciler.state.invalidate();
      await reconciler.state.read();
      reconciler.state.onWatchUpdate({
        ...withVersion(live, watchedVersion),
        data: { revision: "watched" },
      });
      expect(reconciler.state.current?.content.revision).toBe(expectedContent);
    },
  );

  test("a ConfigMap of another ApplySet is rejected", async () => {
    const { reconciler, cluster } = openFakeStack();
    await reconciler.state.write(() => ({ revision: "cached" }));
    const live = cluster.objects.get(keyFrom(STATE));
    const labels = { "applyset.kubernetes.io/id": "applyset-other-v1" };
    const foreign = {
      ...live,
      metadata: { ...metadataOf(live), labels, resourceVersion: "9007199254740993" },
    };
    cluster.put(foreign);
    reconciler.state.onWatchUpdate(foreign);
    expect(reconciler.holds.allowsWrites).toBe(false);
    await expect(reconciler.state.read()).rejects.toMatchObject({ code: "not-ours" });
  });
});

describe("the state ConfigMap of a stack's previous name", () => {
  test("is deleted after its content is taken over", async () => {
    const fake = await openRenamed((live) => live);
    await fake.reconciler.state.deleteEarlierStates(() => true);
    expect(fake.cluster.writes()).toEqual([`delete ${OLD_STATE}`]);
    expect(fake.reconciler.state.current?.content.revision).toBe("c0ffee");
  });

  test.each(["labels", "annotations"])(
    "is neither used nor deleted if it lacks our %s",
    async (key) => {
      const fake = await openRenamed(withoutMetadataField(key));
      await fake.reconciler.state.deleteEarlierStates(() => true);
      expect(fake.cluster.writes()).toEqual([]);
      expect(fake.reconciler.state.current?.content.revision).toBe("");
    },
  );

  test("stays while the stack is suspended", async () => {
    const fake = await openRenamed((live) => live);
    await suspendStack(fake.reconciler, { reason: "look", until: "" });
    await fake.reconciler.state.deleteEarlierStates(() => fake.reconciler.holds.allowsWrites);
    expect(fake.cluster.writes()).toEqual([`apply ${STATE}`, `apply ${COPY}`]);
  });
});

describe("SourceTracker.activate", () => {
  test("concurrent calls run one at a time, and the newer commit becomes active", async () => {
    const fake = openFakeStack();
    const first = fake.source.commit(A_FILES);
    await fake.reconciler.source.fetch();
    let runningReads = 0;
    let maxRunningReads = 0;
    fake.source.onRequest = async (line) => {
      if (!line.startsWith("tree")) return;
      runningReads += 1;
      maxRunningReads = Math.max(maxRunningReads, runningReads);
      await Promise.resolve();
      await Promise.resolve();
      runningReads -= 1;
    };
    const activations = [fake.reconciler.source.activate()];
    const second = fake.source.commit({ "a.yaml": configMapText("a", "2") });
    fake.reconciler.source.observeTip(second);
    activations.push(fake.reconciler.source.activate());
    await Promise.all(activations);
    expect([maxRunningReads, first === second, fake.reconciler.source.desired?.revision]).toEqual([
      1,
      false,
      second,
    ]);
  });
});

function metadataOf(object: JsonObject | undefined): JsonObject {
  const metadata = object?.["metadata"];
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- made by this test
  return (metadata ?? {}) as JsonObject;
}

function withVersion(live: JsonObject | undefined, resourceVersion: string): JsonObject {
  return { ...live, metadata: { ...metadataOf(live), resourceVersion } };
}

/** A stack renamed from `store`, whose old state ConfigMap is modified by `change`. */
async function openRenamed(change: (live: JsonObject) => JsonObject): Promise<FakeStack> {
  const fake = openFakeStack({ config: ["renamedFrom: [store]"] });
  const [applySetId = ""] = fake.reconciler.setup.rules.earlierApplySetIds;
  fake.cluster.put(
    change({
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: {
        name: "lockstep-store",
        namespace: "agents",
        uid: "u",
        resourceVersion: "1",
        labels: { "applyset.kubernetes.io/id": applySetId },
        annotations: { "applyset.kubernetes.io/tooling": "lockstep/1" },
      },
      data: { revision: "c0ffee" },
    }),
  );
  await fake.reconciler.state.read();
  return fake;
}

function withoutMetadataField(key: string): (live: JsonObject) => JsonObject {
  return (live) => ({ ...live, metadata: { ...metadataOf(live), [key]: {} } });
}
