import { describe, expect, test } from "vitest";
import { pause } from "../../../../src/agent/runtime/timers.ts";
import { Trigger } from "../../../../src/agent/runtime/trigger.ts";
import { ClusterError, SourceError } from "../../../../src/core/model/base/errors.ts";
import { configMapText, type FakeStack, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeStack as run } from "../../../support/agent/run-fake-stack.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { yaml } from "../../../support/plan/graph-builders.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";
import { settle } from "../../../support/time/fake-clock.ts";

const CONFIG_MAP_A = "ConfigMap/shop/a";

function valueOf({ cluster }: FakeStack, id = CONFIG_MAP_A): unknown {
  return cluster.objects.get(keyFrom(id))?.["data"];
}

/** The manifests of two ConfigMaps with this value. `b` depends on `a`. */
function twoConfigMaps(value: string): Record<string, string> {
  const annotations = "{ lockstep.dev/after: ConfigMap/shop/a@exists }";
  return { "a.yaml": configMapText("a", value), "b.yaml": configMapText("b", value, annotations) };
}

describe("runStack", () => {
  test("syncs the cluster, and then sends no more requests", async () => {
    const fake = openFakeStack();
    fake.source.commit(twoConfigMaps("1"));
    const running = run(fake);
    await fake.clock.advance(10_000);
    expect([valueOf(fake), valueOf(fake, "ConfigMap/shop/b")]).toEqual([{ x: "1" }, { x: "1" }]);
    const before = [running.passCount(), fake.cluster.requests.length];
    await fake.clock.advance(3_600_000);
    expect([running.passCount(), fake.cluster.requests.length]).toEqual(before);
  });

  test("a scheduled pass sends no API requests for a converged stack", async () => {
    const fake = openFakeStack();
    fake.source.commit(twoConfigMaps("1"));
    const running = run(fake);
    await fake.clock.advance(10_000);
    const before = fake.cluster.requests.length;
    running.fireSchedule();
    await fake.clock.advance(10_000);
    expect(fake.cluster.requests.length).toBe(before);
  });

  test("a foreign edit is seen by the watch and reverted", async () => {
    const fake = openFakeStack();
    fake.source.commit(twoConfigMaps("1"));
    run(fake);
    await fake.clock.advance(10_000);
    const live = fake.cluster.objects.get(keyFrom(CONFIG_MAP_A)) ?? {};
    fake.cluster.put(editObject(live, "kubectl-edit", yaml("data: {x: '9', y: '2'}")));
    await fake.clock.advance(1_000);
    expect(valueOf(fake)).toEqual({ x: "1" });
  });

  test("within a large fight budget, reverts against a persistent writer slow to one per second", {
    timeout: 20_000,
  }, async () => {
    const fake = openFakeStack({ config: ["fights: { budget: 100 }"] });
    fake.source.commit({ "a.yaml": configMapText("a", "1") });
    run(fake);
    await fake.clock.advance(10_000);
    function writesOfA(): number {
      return fake.cluster.writes().filter((line) => line.endsWith(CONFIG_MAP_A)).length;
    }
    /**
     * Edits the ConfigMap ten times a second for twenty seconds, and returns the number of reverts.
     */
    async function fight(): Promise<number> {
      const before = writesOfA();
      for (let round = 0; round < 200; round += 1) {
        const live = fake.cluster.objects.get(keyFrom(CONFIG_MAP_A)) ?? {};
        fake.cluster.put(editObject(live, "rival", { data: { x: `r${round}` } }));
        await fake.clock.advance(100);
      }
      return writesOfA() - before;
    }
    expect(await fight()).toBeGreaterThan(20);
    const laterReverts = await fight();
    expect(laterReverts).toBeGreaterThan(7);
    expect(laterReverts).toBeLessThanOrEqual(21);
  });

  test.each([
    { what: "before each dry run", request: `dry-run ${CONFIG_MAP_A}` },
    { what: "before each write", request: `apply ${CONFIG_MAP_A}` },
  ])(
    "another client that writes $what keeps the object `Contested` and the stack out of sync until it stops",
    async ({ request }) => {
      const fake = openFakeStack();
      fake.source.commit({ "a.yaml": configMapText("a", "1") });
      const { statuses } = run(fake);
      await fake.clock.advance(4_000);
      let round = 0;
      function editAsRival(): void {
        round += 1;
        const live = fake.cluster.objects.get(keyFrom(CONFIG_MAP_A)) ?? {};
        fake.cluster.put(editObject(live, "rival", { data: { x: `r${round}` } }));
      }
      fake.cluster.onRequest = (line) => {
        if (line === request) editAsRival();
      };
      statuses.length = 0;
      editAsRival();
      await fake.clock.advance(4_000);
      expect(statuses.filter(({ inSync }) => inSync)).toEqual([]);
      expect(statuses.at(-1)?.objects[0]?.conditions.map(({ type }) => type)).toContain(
        "Contested",
      );

      fake.cluster.onRequest = () => undefined;
      await fake.clock.advance(3_000);
      expect([statuses.at(-1)?.inSync, statuses.at(-1)?.objects[0]?.conditions]).toEqual([
        true,
        [],
      ]);
      expect(valueOf(fake)).toEqual({ x: "1" });
    },
  );

  test("a new commit supersedes the running pass between two steps", async () => {
    const fake = openFakeStack();
    fake.source.commit(twoConfigMaps("1"));
    fake.cluster.onRequest = async (line) => {
      if (line !== `apply ${CONFIG_MAP_A}` || valueOf(fake) !== undefined) return;
      fake.source.commit(twoConfigMaps("2"));
      await settle();
    };
    run(fake);
    await fake.clock.advance(0);
    await fake.clock.advance(10_000);
    expect([valueOf(fake), valueOf(fake, "ConfigMap/shop/b")]).toEqual([{ x: "2" }, { x: "2" }]);
    const writesOfB = fake.cluster.writes().filter((line) => line.endsWith("/b"));
    expect(writesOfB).toHaveLength(1);
  });

  test("a commit that arrives during the initial lists is applied without waiting for the schedule", async () => {
    const previousAgent = openFakeStack();
    previousAgent.source.commit(twoConfigMaps("1"));
    const previousRun = run(previousAgent);
    await previousAgent.clock.advance(10_000);
    await previousRun.stop();
    const fake = openFakeStack({ reuseFrom: previousAgent });
    fake.cluster.isListing = true;
    run(fake);
    await fake.clock.advance(1_000);
    fake.source.commit(twoConfigMaps("2"));
    await settle();
    fake.cluster.catchUp();
    await fake.clock.advance(10_000);
    expect(valueOf(fake)).toEqual({ x: "2" });
  });

  test("passes whose writes always conflict slow down, up to ten seconds apart", async () => {
    const fake = openFakeStack();
    fake.source.commit({ "a.yaml": configMapText("a", "1") });
    fake.cluster.onRequest = (line) => {
      if (line === `apply ${CONFIG_MAP_A}`) {
        throw new ClusterError("conflict", "somebody else was first");
      }
    };
    const running = run(fake);
    await fake.clock.advance(1_000);
    const passesInFirstSecond = running.passCount();
    await fake.clock.advance(600_000);
    const passesPerMinute = (running.passCount() - passesInFirstSecond) / 10;
    expect(passesInFirstSecond).toBeGreaterThan(5);
    expect(passesPerMinute).toBeGreaterThan(5);
    expect(passesPerMinute).toBeLessThan(8);
  });

  test("a rejected write is retried after its backoff, without waiting for the schedule", async () => {
    const fake = openFakeStack();
    fake.source.commit({ "a.yaml": configMapText("a", "1") });
    let remainingRejections = 2;
    fake.cluster.onRequest = (line) => {
      if (line !== `apply ${CONFIG_MAP_A}` || remainingRejections === 0) return;
      remainingRejections -= 1;
      throw new ClusterError("throttled", "later");
    };
    run(fake);
    await fake.clock.advance(2_900);
    expect(valueOf(fake)).toBeUndefined();
    await fake.clock.advance(1_000);
    expect(valueOf(fake)).toEqual({ x: "1" });
  });

  test.each([
    { change: "a new commit", value: "2", staysInSync: false },
    { change: "no change", value: "1", staysInSync: true },
  ])(
    "after a restart with $change and a slow first pass, the stored inSync is $staysInSync",
    async ({ value, staysInSync }) => {
      const previousAgent = openFakeStack();
      previousAgent.source.commit(twoConfigMaps("1"));
      const previousRun = run(previousAgent);
      await previousAgent.clock.advance(10_000);
      await previousRun.stop();
      previousAgent.source.commit(twoConfigMaps(value));
      const fake = openFakeStack({ reuseFrom: previousAgent });
      fake.source.onRequest = async (line) => pause(fake.clock, line === "blob" ? 7_000 : 1_500);
      run(fake);
      await fake.clock.advance(value === "1" ? 2_900 : 8_000);
      const stored = JSON.stringify(valueOf(fake, "ConfigMap/agents/lockstep-shop"));
      fake.source.onRequest = () => undefined;
      await fake.clock.advance(10_000);
      expect(stored).toContain(String.raw`\"inSync\":${staysInSync}`);
    },
  );

  test("an applied commit that was unreachable is read again without waiting for the schedule", async () => {
    const config = ["history: { revisions: 0 }"];
    const previousAgent = openFakeStack({ config });
    const applied = previousAgent.source.commit(twoConfigMaps("1"));
    const previousRun = run(previousAgent);
    await previousAgent.clock.advance(10_000);
    await previousRun.stop();
    previousAgent.source.commit(twoConfigMaps("2"));
    const fake = openFakeStack({ config, reuseFrom: previousAgent });
    fake.source.onRequest = (line) => {
      if (line === `tree ${applied.slice(0, 7)}`) throw new SourceError("unreachable", "down");
    };
    run(fake);
    await fake.clock.advance(3_000);
    expect(valueOf(fake)).toEqual({ x: "1" });
    fake.source.onRequest = () => undefined;
    await fake.clock.advance(6_000);
    expect(valueOf(fake)).toEqual({ x: "2" });
  });

  test("sends no more requests after it is stopped", async () => {
    const fake = openFakeStack();
    fake.source.commit(twoConfigMaps("1"));
    const running = run(fake);
    await fake.clock.advance(10_000);
    await running.stop();
    const before = fake.cluster.requests.length;
    fake.source.commit(twoConfigMaps("2"));
    running.fireSchedule();
    await fake.clock.advance(60_000);
    expect(fake.cluster.requests.length).toBe(before);
  });

  test("after a restart, no older revision is applied while the tip is being fetched", async () => {
    const previousAgent = openFakeStack();
    previousAgent.source.commit(twoConfigMaps("1"));
    const previousRun = run(previousAgent);
    await previousAgent.clock.advance(10_000);
    await previousRun.stop();
    previousAgent.cluster.put(
      editObject(
        previousAgent.cluster.objects.get(keyFrom(CONFIG_MAP_A)) ?? {},
        "kubectl-edit",
        yaml("data: {x: '9'}"),
      ),
    );
    previousAgent.source.commit(twoConfigMaps("2"));
    const trigger = new Trigger();
    // "tip" is the request for the newest commit of the branch.
    previousAgent.source.onRequest = async (line) => (line === "tip" ? trigger.wait() : undefined);
    const fake = openFakeStack({ reuseFrom: previousAgent });
    run(fake);
    await fake.clock.advance(9_000);
    expect(valueOf(fake)).toEqual({ x: "9" });
    // After ten seconds, the stored revision reverts the edit.
    await fake.clock.advance(2_000);
    expect([valueOf(fake), fake.reconciler.status.inSync]).toEqual([{ x: "1" }, false]);
    previousAgent.source.onRequest = () => undefined;
    trigger.fire();
    await fake.clock.advance(10_000);
    expect(valueOf(fake)).toEqual({ x: "2" });
  });
});
