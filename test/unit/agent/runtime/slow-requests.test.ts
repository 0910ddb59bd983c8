import { describe, expect, onTestFinished, test } from "vitest";
import { pause } from "../../../../src/agent/runtime/timers.ts";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { FakeSource } from "../../../support/agent/fake-source.ts";
import { configMapText, type FakeStack, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { removeRevisions } from "../../../support/agent/pins.ts";
import { runFakeStack } from "../../../support/agent/run-fake-stack.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { versionedDeployment } from "../../../support/manifests/versioned-deployment.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const X = "ConfigMap/shop/x";

/** The ConfigMaps `x`, `y` and `z` with this value. `z` depends on `x`; `y` is unrelated. */
function files(value: string) {
  return {
    "x.yaml": configMapText("x", value),
    // An unquoted `y` is a boolean in YAML 1.1.
    "y.yaml": configMapText('"y"', value),
    "z.yaml": configMapText("z", value, `{ lockstep.dev/after: ${X} }`),
  };
}

async function openSynced() {
  const fake = openFakeStack();
  fake.source.commit(files("1"));
  const running = runFakeStack(fake);
  await fake.clock.advance(10_000);
  fake.cluster.requests.length = 0;
  return { ...fake, running };
}

/** Delays each matching request, which then succeeds or throws `error`. */
function delayRequests(
  { clock, cluster }: FakeStack,
  request: string | RegExp,
  delayMs: number,
  error?: Error,
) {
  const abortController = new AbortController();
  onTestFinished(() => abortController.abort());
  cluster.onRequest = async (line) => {
    if (!new RegExp(request).test(line)) return;
    await pause(clock, delayMs, abortController.signal);
    if (error !== undefined) throw error;
  };
}

function live({ cluster }: FakeStack, name: string) {
  return cluster.objects.get(keyFrom(`ConfigMap/shop/${name}`)) ?? {};
}

/** The live values of `x`, `y` and `z`, one character each. `9` is an edit, and `-` is absent. */
function liveValues(fake: FakeStack) {
  return ["x", "y", "z"].map((name) => textAt(live(fake, name), "data", "x") ?? "-").join("");
}

function edit(fake: FakeStack, name: string) {
  fake.cluster.put(editObject(live(fake, name), "kubectl-edit", { data: { x: "9" } }));
}

/** Whether the stack is in sync: first in memory, then in the state ConfigMap. */
async function readInSyncFlags({ reconciler }: FakeStack) {
  return [reconciler.status.inSync, (await reconciler.state.readStatus())?.inSync];
}

describe.each([`dry-run ${X}`, `apply ${X}`])("a slow %s", (request) => {
  test("does not delay the revert of another object, and its own revert is reported", async () => {
    const fake = await openSynced();
    delayRequests(fake, request, 30_000);
    edit(fake, "x");
    await fake.clock.advance(1_500);
    expect(await readInSyncFlags(fake)).toEqual([false, false]);
    edit(fake, "y");
    await fake.clock.advance(2_500);
    expect(liveValues(fake)).toBe("911");
    expect(await readInSyncFlags(fake)).toEqual([false, false]);
    expect(fake.reconciler.hasFinished).toBe(false);
    await fake.clock.advance(30_000);
    expect(liveValues(fake)).toBe("111");
    expect(await readInSyncFlags(fake)).toEqual([true, true]);
    expect(fake.reconciler.status.drift).toContainEqual(
      expect.objectContaining({ id: X, action: "reverted" }),
    );
    expect(fake.cluster.requests.filter((line) => line === request)).toHaveLength(1);
  });

  test("holds its dependents during a rollout, and nothing else", async () => {
    const fake = await openSynced();
    delayRequests(fake, request, 30_000);
    fake.source.commit(files("2"));
    await fake.clock.advance(29_000);
    expect(liveValues(fake)).toBe("121");
    await fake.clock.advance(40_000);
    expect([liveValues(fake), ...(await readInSyncFlags(fake))]).toEqual(["222", true, true]);
  });

  test("that always times out is reported, and the stack is never in sync", async () => {
    const fake = await openSynced();
    delayRequests(
      fake,
      new RegExp(`${request}|apply ${X}`),
      65_000,
      new ClusterError("unreachable", "timed out"),
    );
    fake.running.statuses.length = 0;
    edit(fake, "x");
    await fake.clock.advance(300_000);
    expect(fake.running.statuses.filter((each) => each.inSync)).toEqual([]);
    expect(JSON.stringify(fake.running.statuses)).toContain("timed out");
    expect(fake.reconciler.watchdog.stuckLoops).toEqual([]);
    fake.cluster.onRequest = () => undefined;
    await fake.clock.advance(130_000);
    expect([liveValues(fake), ...(await readInSyncFlags(fake))]).toEqual(["111", true, true]);
  });
});

test("a gate opens although every read of its target is slow", async () => {
  const fake = await openSynced();
  delayRequests(fake, `read ${X}`, 5_000);
  fake.source.commit({ ...files("2"), "x.yaml": configMapText("x", "1") });
  await fake.clock.advance(4_000);
  expect(liveValues(fake)).toBe("121");
  await fake.clock.advance(10_000);
  expect(liveValues(fake)).toBe("122");
});

describe("slow health checks", () => {
  const OUTSIDE = "ConfigMap/shop/outside";
  const outside = {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "outside", namespace: "shop" },
  };

  /** Starts a stack that checks a ConfigMap. A read sees the object at once and answers after 20 seconds. */
  function openChecked(): FakeStack {
    const config = [
      "gates: { healthChecks: [{ apiVersion: v1, kind: ConfigMap, name: outside }] }",
    ];
    const fake = openFakeStack({ config });
    const { cluster, clock } = fake;
    const read = cluster.read.bind(cluster);
    const abortController = new AbortController();
    cluster.read = async (ref) => {
      const observation = await read(ref);
      if (ref.id.name === "outside") await pause(clock, 20_000, abortController.signal);
      return observation;
    };
    cluster.put(outside);
    fake.source.commit(files("1"));
    runFakeStack(fake);
    onTestFinished(() => abortController.abort());
    return fake;
  }

  test("pass with their late result, and are sent once", async () => {
    const fake = openChecked();
    await fake.clock.advance(15_000);
    expect(fake.reconciler.status.inSync).toBe(false);
    await fake.clock.advance(15_000);
    expect(fake.reconciler.status.inSync).toBe(true);
    expect(fake.cluster.requests.filter((line) => line === `read ${OUTSIDE}`)).toHaveLength(1);
  });

  test("do not pass a newer commit, and are repeated until they pass for it", async () => {
    const fake = openChecked();
    await fake.clock.advance(10_000);
    fake.cluster.remove(OUTSIDE);
    fake.source.commit(files("2"));
    await fake.clock.advance(60_000);
    expect([liveValues(fake), fake.reconciler.status.inSync]).toEqual(["222", false]);
    expect(fake.reconciler.status.healthChecks?.[0]?.message).toBe("it does not exist");
    fake.cluster.put(outside);
    await fake.clock.advance(60_000);
    expect(fake.reconciler.status.inSync).toBe(true);
  });
});

test("an object that leaves Git during its slow create is pruned", async () => {
  const fake = await openSynced();
  delayRequests(fake, "apply Secret/shop/s", 30_000);
  fake.source.commit({
    ...files("1"),
    "s.yaml": "{ apiVersion: v1, kind: Secret, metadata: { name: s } }",
  });
  await fake.clock.advance(5_000);
  fake.source.commit(files("1"));
  await fake.clock.advance(10_000);
  expect(await readInSyncFlags(fake)).toEqual([false, false]);
  await fake.clock.advance(30_000);
  expect(fake.cluster.writes()).toContain("delete Secret/shop/s");
});

test("a slow delete is sent once and delays no revert", async () => {
  const fake = await openSynced();
  delayRequests(fake, "delete", 30_000);
  fake.source.commit({ ...files("1"), "z.yaml": "" });
  await fake.clock.advance(1_000);
  edit(fake, "y");
  await fake.clock.advance(5_000);
  expect([liveValues(fake), ...(await readInSyncFlags(fake))]).toEqual(["111", false, false]);
  await fake.clock.advance(30_000);
  expect([liveValues(fake), ...(await readInSyncFlags(fake))]).toEqual(["11-", true, true]);
  expect(fake.cluster.writes().filter((line) => line.startsWith("delete"))).toHaveLength(1);
});

test.each([
  ["is pruned", {}, "11-"],
  ["stays if it has moved to that stack", { "z.yaml": configMapText("z", "1") }, "111"],
])(
  "a slow repository of another stack delays no revert, and the orphan %s",
  async (_, otherStackFiles, finalValues) => {
    const source = new FakeSource();
    const fake = openFakeStack({ sibling: { name: "other", source } });
    fake.source.commit(files("1"));
    runFakeStack(fake);
    await fake.clock.advance(10_000);
    source.commit({ "other.yaml": configMapText("other", "1"), ...otherStackFiles });
    // "tip" is the request for the newest commit of the branch.
    source.onRequest = async (line) => (line === "tip" ? pause(fake.clock, 60_000) : undefined);
    fake.source.commit({ ...files("1"), "z.yaml": "" });
    await fake.clock.advance(1_000);
    edit(fake, "y");
    await fake.clock.advance(12_000);
    const earlyState = [liveValues(fake), ...(await readInSyncFlags(fake))];
    await fake.clock.advance(60_000);
    expect([...earlyState, liveValues(fake)]).toEqual(["111", false, false, finalValues]);
  },
);

test("a slow search for dependents holds only the downgrade", async () => {
  const fake = await openSynced();
  fake.source.commit({ ...files("1"), "db.yaml": versionedDeployment("db", "2.0.0") });
  await fake.clock.advance(10_000);
  fake.cluster.requests.length = 0;
  delayRequests(fake, "list ConfigMap", 30_000);
  fake.source.commit({ ...files("2"), "db.yaml": versionedDeployment("db", "1.0.0") });
  await fake.clock.advance(10_000);
  expect(liveValues(fake)).toBe("222");
  expect(fake.cluster.writes().join()).not.toContain("/db");
  await fake.clock.advance(60_000);
  expect(fake.cluster.writes().join()).toContain("/db");
});

test("a slow list of a kind that left Git delays no revert, and the kind stays in the inventory until a list succeeds", async () => {
  const fake = await openSynced();
  const secret = "{ apiVersion: v1, kind: Secret, metadata: { name: s } }";
  fake.source.commit({ ...files("1"), "s.yaml": secret });
  await fake.clock.advance(10_000);
  delayRequests(fake, "list Secret", 60_000);
  fake.source.commit(files("1"));
  await fake.clock.advance(1_000);
  edit(fake, "y");
  await fake.clock.advance(4_000);
  expect(liveValues(fake)).toBe("111");
  await fake.clock.advance(120_000);
  expect(fake.cluster.requests.filter((line) => line.startsWith("list Secret"))).toHaveLength(1);
  expect(fake.reconciler.state.current?.content.scope.kinds).toContain("Secret");
  fake.cluster.onRequest = () => undefined;
  await fake.clock.advance(600_000);
  edit(fake, "y");
  await fake.clock.advance(10_000);
  expect(fake.reconciler.state.current?.content.scope.kinds).not.toContain("Secret");
});

test("a slow Event write delays no revert", async () => {
  const fake = await openSynced();
  delayRequests(fake, "event", 60_000);
  edit(fake, "x");
  await fake.clock.advance(500);
  edit(fake, "y");
  await fake.clock.advance(3_500);
  expect(liveValues(fake)).toBe("111");
});

test("while a pass hangs, the stack is not in sync, and after 15 minutes the pass counts as stuck", async () => {
  const fake = await openSynced();
  // The pass waits for this request, to see whether the history was rewritten.
  fake.source.relate = async () => {
    await pause(fake.clock, 1_000_000);
    return "ancestor";
  };
  fake.source.commit(files("2"));
  await fake.clock.advance(899_000);
  expect([await readInSyncFlags(fake), fake.reconciler.watchdog.stuckLoops]).toEqual([
    [false, false],
    [],
  ]);
  await fake.clock.advance(2_000);
  expect(fake.reconciler.watchdog.stuckLoops).toEqual(["reconcile"]);
  await fake.clock.advance(3_600_000);
  expect([await readInSyncFlags(fake), fake.reconciler.watchdog.stuckLoops]).toEqual([
    [true, true],
    [],
  ]);
});

test("during a slow render, the stack is not in sync, and drift is still reverted", async () => {
  const fake = await openSynced();
  fake.source.onRequest = async (line) => {
    // "blob" is the request for the content of a file.
    if (line !== "blob") return;
    fake.source.onRequest = () => undefined;
    await pause(fake.clock, 30_000);
  };
  fake.source.commit(files("2"));
  edit(fake, "y");
  await fake.clock.advance(10_000);
  const stateDuringRender = [liveValues(fake), await readInSyncFlags(fake)];
  await fake.clock.advance(30_000);
  expect(stateDuringRender).toEqual(["111", [false, false]]);
  expect([liveValues(fake), await readInSyncFlags(fake)]).toEqual(["222", [true, true]]);
});

test("a stack whose watch has failed is not in sync", async () => {
  const fake = await openSynced();
  fake.cluster.unlistableKinds.add("ConfigMap");
  await fake.clock.advance(2_000);
  expect(await readInSyncFlags(fake)).toEqual([false, false]);
  fake.cluster.unlistableKinds.clear();
  await fake.clock.advance(2_000);
  expect(await readInSyncFlags(fake)).toEqual([true, true]);
});

test("a slow read of an earlier commit holds only the objects that were applied from it", async () => {
  const before = await openSynced();
  const firstCommit = before.source.tip;
  before.source.commit({ ...files("2"), "x.yaml": configMapText("x", "1") });
  await before.clock.advance(10_000);
  await before.running.stop();
  removeRevisions(before.cluster);
  const fake = openFakeStack({ reuseFrom: before });
  fake.source.onRequest = async (line) => {
    // `tree` is the request for the file list of a commit.
    if (line === `tree ${firstCommit.slice(0, 7)}`) await pause(fake.clock, 30_000);
  };
  edit(fake, "x");
  edit(fake, "y");
  runFakeStack(fake);
  await fake.clock.advance(11_000);
  const earlyValues = liveValues(fake);
  await fake.clock.advance(120_000);
  expect([earlyValues, liveValues(fake), ...(await readInSyncFlags(fake))]).toEqual([
    "922",
    "122",
    true,
    true,
  ]);
});

test("a stack that watches single namespaces is not in sync while a watch has failed", async () => {
  const fake = openFakeStack({ config: ["allow: { namespaces: [shop] }"] });
  const originalWatch = fake.cluster.watch.bind(fake.cluster);
  let isDown = false;
  const handlers: Parameters<typeof originalWatch>[1][] = [];
  fake.cluster.watch = (selection, onChange) => {
    const watch = originalWatch(selection, onChange);
    handlers.push(onChange);
    return {
      selection,
      stop: () => watch.stop(),
      relist: () => watch.relist(),
      state: () =>
        isDown
          ? { ...watch.state(), kind: "unreadable", code: "unreachable", reason: "no answer" }
          : watch.state(),
    };
  };
  fake.source.commit(files("1"));
  runFakeStack(fake);
  for (isDown of [false, true, false]) {
    for (const onChange of handlers) onChange(undefined);
    await fake.clock.advance(10_000);
    expect(await readInSyncFlags(fake)).toEqual([!isDown, !isDown]);
  }
});

test("when many objects are created, a slow read holds only its own object", async () => {
  const fake = await openSynced();
  const names = Array.from({ length: 30 }, (_, index) => `new-${index}`);
  delayRequests(fake, "read ConfigMap/shop/new-7", 30_000);
  const added = names.map((name) => [`${name}.yaml`, configMapText(name, "1")]);
  fake.source.commit({ ...files("2"), ...Object.fromEntries(added) });
  function missingNames() {
    return names.filter((name) => textAt(live(fake, name), "data", "x") === undefined);
  }
  await fake.clock.advance(10_000);
  expect([liveValues(fake), missingNames(), fake.reconciler.status.inSync]).toEqual([
    "222",
    ["new-7"],
    false,
  ]);
  await fake.clock.advance(120_000);
  expect([missingNames(), fake.reconciler.status.inSync]).toEqual([[], true]);
});

test("large CRDs are sent two at a time, so that none becomes slow by waiting for the others", async () => {
  const { clock, reconciler } = openFakeStack();
  reconciler.requests.enableBackground();
  let runningCount = 0;
  async function send(kind: string, length: number): Promise<number | undefined> {
    const spec = { versions: ["x".repeat(length)] };
    const body = { apiVersion: "apiextensions.k8s.io/v1", kind, spec };
    return reconciler.requests.run({
      keys: [],
      body,
      async send() {
        const countAtStart = (runningCount += 1);
        await pause(clock, 2_000, new AbortController().signal);
        runningCount -= 1;
        return countAtStart;
      },
    });
  }
  async function sendFive(kind: string, length: number): Promise<number> {
    const counts = Promise.all(Array.from({ length: 5 }, async () => send(kind, length)));
    await clock.advance(10_000);
    return Math.max(...(await counts));
  }
  expect(await sendFive("CustomResourceDefinition", 100_000)).toBe(2);
  expect(await sendFive("CustomResourceDefinition", 1_000)).toBe(5);
  expect(await sendFive("Other", 100_000)).toBe(5);
});
