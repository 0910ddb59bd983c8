import { describe, expect, test } from "vitest";
import { Trigger } from "../../../../src/agent/runtime/trigger.ts";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import { labelOf } from "../../../../src/core/model/object/live-object.ts";
import { type FakeManager, runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

/** The manifests of ConfigMaps whose names are separated by spaces. */
function files(names: string, value = "1"): Record<string, string> {
  return Object.fromEntries(
    names.split(" ").map((name) => [`${name}.yaml`, configMapText(name, value)]),
  );
}

/** Runs a manager. Each value lists the ConfigMaps of a repository, separated by spaces. */
function runWithRepositories(repositories: Record<string, string>): FakeManager {
  const fake = runFakeManager();
  for (const [name, names] of Object.entries(repositories)) {
    fake.repository(name).commit(files(names));
  }
  return fake;
}

function ownerOf({ cluster }: FakeManager, name: string): string | undefined {
  const live = cluster.objects.get(keyFrom(`ConfigMap/shop/${name}`));
  return live && labelOf(live, "lockstep.dev/stack");
}

function deleteRequests({ cluster }: FakeManager): readonly string[] {
  return cluster.writes().filter((line) => /^delete \w+\/shop\//.test(line));
}

function stackNamesInViewAndHealth({ manager }: FakeManager): readonly (readonly string[])[] {
  return [
    manager.view.read().stacks.map(({ status }) => status.name),
    manager.health.map(({ name }) => name).toSorted(),
  ];
}

/** Makes the stack's next starts wait until the trigger fires. */
function delayStart({ hooks }: FakeManager, stack: string): Trigger {
  const trigger = new Trigger();
  hooks.onOpen = async (name) => (name === stack ? trigger.wait() : undefined);
  return trigger;
}

/** Makes the next apply of a ConfigMap wait until the trigger fires. */
function delayApply({ cluster }: FakeManager, name: string): Trigger {
  const trigger = new Trigger();
  const apply = cluster.apply.bind(cluster);
  cluster.apply = async (request) => {
    if (request.ref.id.name === name && !request.isDryRun) {
      cluster.apply = apply;
      await trigger.wait();
    }
    return apply(request);
  };
  return trigger;
}

function failStart({ hooks }: FakeManager, stack: string): void {
  hooks.onOpen = (name) => {
    if (name === stack) throw new SourceError("unsupported", "no such scheme");
  };
}

const CHANGED_SETTINGS = { schedule: "*/5 * * * *" };

describe("a change of the configured stacks", () => {
  test("starts and stops only those that differ, and causes no pass in the others", async () => {
    const fake = runWithRepositories({ a: "a", b: "b", c: "c", d: "d" });
    await fake.install({ a: {}, b: {}, c: {} });
    fake.declare({ d: {}, b: CHANGED_SETTINGS, a: {} });
    await fake.clock.advance(10_000);
    expect(fake.events.toSorted()).toEqual([
      "release lockstep-c",
      "start b",
      "start d",
      "stopped b",
      "stopped c",
    ]);
    expect(new Set(fake.passes)).toEqual(new Set(["b", "d"]));
    expect(stackNamesInViewAndHealth(fake)).toEqual([
      ["d", "b", "a"],
      ["a", "b", "d"],
    ]);
    expect(fake.manager.health.every(({ isInSync, holdsLease }) => isInSync && holdsLease)).toBe(
      true,
    );
  });

  test("a removed stack deletes nothing, gets no webhooks, and resumes when it is added again", async () => {
    const fake = runWithRepositories({ a: "a", b: "b" });
    await fake.install({ a: {}, b: {} });
    fake.declare({ a: {} });
    fake.repository("b").commit(files("b2"));
    await fake.clock.advance(10_000);
    expect(fake.cluster.writes()).toEqual([]);
    expect(fake.manager.webhooks.trigger(["https://git.example/team/b"])).toBe(0);
    await fake.install({ a: {}, b: {} });
    expect([ownerOf(fake, "b"), ownerOf(fake, "b2")]).toEqual([undefined, "b"]);
    expect(fake.manager.webhooks.trigger(["https://git.example/team/b"])).toBe(1);
  });

  // Columns: title, the successive configurations, the expected events.
  test.each([
    ["changed", [{ a: CHANGED_SETTINGS }], ["stopped a", "start a"]],
    [
      "changed twice",
      [{ a: CHANGED_SETTINGS }, { a: { mode: "observe" } }],
      ["stopped a", "stopped a", "start a"],
    ],
    [
      "renamed",
      [{ b: { repository: "a", renamedFrom: ["a"] } }],
      ["stopped a", "release lockstep-a", "start b"],
    ],
  ])("a stack that is %s starts only after its last write has ended", async (_, edits, events) => {
    const fake = runWithRepositories({ a: "x" });
    await fake.install({ a: {} });
    const write = delayApply(fake, "x");
    fake.repository("a").commit(files("x", "2"));
    await fake.clock.advance(1_000);
    for (const stacks of edits) fake.declare(stacks);
    await fake.clock.advance(3_000);
    expect(fake.events).toEqual([]);
    expect(fake.manager.view.read().stacks.map(({ status }) => status.inSync)).toEqual([false]);
    write.fire();
    await fake.clock.advance(10_000);
    expect(fake.events).toEqual(events);
    expect(fake.manager.health.map(({ isInSync }) => isInSync)).toEqual([true]);
  });

  test("a stack that is changed and then removed releases its Lease", async () => {
    const fake = runWithRepositories({ a: "a", b: "b" });
    await fake.install({ a: {}, b: {} });
    fake.declare({ a: {}, b: CHANGED_SETTINGS });
    fake.declare({ a: {} });
    await fake.clock.advance(10_000);
    expect([...fake.heldLeases]).toEqual(["lockstep-a"]);
  });
});

describe("during start-up", () => {
  test("a configuration edit replaces a stack that is still being opened", async () => {
    const fake = runWithRepositories({ old: "x", new: "z" });
    const start = delayStart(fake, "a");
    await fake.install({ a: { repository: "old" } });
    fake.declare({ a: { repository: "new" } });
    fake.hooks.onOpen = undefined;
    start.fire();
    await fake.clock.advance(10_000);
    expect([ownerOf(fake, "x"), ownerOf(fake, "z")]).toEqual([undefined, "a"]);
  });

  test("a configuration edit does not wait for a repository that hangs", async () => {
    const fake = runWithRepositories({ new: "z" });
    fake.repository("old").onRequest = async () => new Trigger().wait();
    await fake.install({ a: { repository: "old" } });
    await fake.install({ a: { repository: "new" } });
    expect(ownerOf(fake, "z")).toBe("a");
  });

  test("a stop ends the run without a write", async () => {
    const fake = runWithRepositories({ a: "a" });
    const start = delayStart(fake, "a");
    await fake.install({ a: {} });
    const stopped = fake.stop();
    start.fire();
    await stopped;
    fake.declare({ a: {}, b: {} });
    await fake.clock.advance(10_000);
    expect([fake.cluster.writes(), [...fake.heldLeases]]).toEqual([[], []]);
  });
});

describe("a stack that cannot start", () => {
  test("shows its error, does not hold other stacks, and is tried again", async () => {
    const fake = runWithRepositories({ a: "a x", b: "b" });
    failStart(fake, "b");
    await fake.install({ a: {}, b: {} });
    fake.repository("a").commit(files("a"));
    await fake.clock.advance(2_000);
    expect([deleteRequests(fake), fake.manager.isReady]).toEqual([
      ["delete ConfigMap/shop/x"],
      true,
    ]);
    expect(fake.manager.view.read().stacks[1]?.status.refusals).toEqual([
      { id: "", code: "unsupported", message: "the stack cannot start: no such scheme" },
    ]);
    fake.hooks.onOpen = undefined;
    await fake.clock.advance(20_000);
    expect(ownerOf(fake, "b")).toBe("b");
  });

  test("releases the Lease that it held before its settings changed", async () => {
    const fake = runWithRepositories({ a: "a" });
    await fake.install({ a: {} });
    failStart(fake, "a");
    await fake.install({ a: CHANGED_SETTINGS });
    expect([...fake.heldLeases]).toEqual([]);
  });

  test("what `onStartError` throws stops all stacks, and is thrown", async () => {
    const fake = runWithRepositories({ a: "a" });
    await fake.install({ a: {} });
    fake.hooks.onOpen = () => {
      throw new TypeError("bug");
    };
    await fake.install({ a: {}, b: {} });
    await expect(fake.run).rejects.toThrow("bug");
    expect([...fake.heldLeases]).toEqual([]);
  });
});

/** Lets the stacks `a` and `b` settle, and describes what became of the ConfigMap `x`. */
async function settleMove(fake: FakeManager): Promise<object> {
  await fake.clock.advance(15_000);
  const inSync = ["a", "b"].map((name) => fake.statusOf(name)?.inSync);
  return { deletes: deleteRequests(fake), owner: ownerOf(fake, "x"), inSync };
}

/** Gives a repository the earlier commits of the one that it replaces. */
function addHistory(fake: FakeManager, name: string, ...commits: Record<string, string>[]): void {
  const repository = fake.repository(name);
  const { tip } = repository;
  for (const each of commits) repository.commit(each);
  repository.tip = tip;
}

const MOVED_OUTCOME = { deletes: [], owner: "b", inSync: [true, true] };

describe("an object that moves to another stack is not deleted", () => {
  test("if one configuration edit drops it from its stack and adds the other stack", async () => {
    const fake = runWithRepositories({ a: "a x", narrow: "a", b: "x" });
    addHistory(fake, "narrow", files("a x"));
    await fake.install({ a: {} });
    fake.declare({ a: { repository: "narrow" }, b: {} });
    expect(await settleMove(fake)).toEqual(MOVED_OUTCOME);
  });

  test("if its stack keeps running, and the new one is slow to start", async () => {
    const fake = runWithRepositories({ a: "a x", b: "x" });
    await fake.install({ a: {} });
    const start = delayStart(fake, "b");
    fake.declare({ a: {}, b: {} });
    fake.repository("a").commit(files("a"));
    await fake.clock.advance(60_000);
    start.fire();
    expect(await settleMove(fake)).toEqual(MOVED_OUTCOME);
  });

  test("if the other stack still runs with its previous settings", async () => {
    const fake = runWithRepositories({ a: "a x", narrow: "a", b: "b", wide: "b x" });
    addHistory(fake, "narrow", files("a x"));
    addHistory(fake, "wide", files("b"), files("b", "2"));
    await fake.install({ a: {}, b: {} });
    const write = delayApply(fake, "b");
    fake.repository("b").commit(files("b", "2"));
    await fake.clock.advance(1_000);
    fake.declare({ a: { repository: "narrow" }, b: { repository: "wide" } });
    await fake.clock.advance(40_000);
    write.fire();
    expect(await settleMove(fake)).toEqual(MOVED_OUTCOME);
  });

  test("if the configuration edit is noticed only after the prune was planned", async () => {
    const fake = runWithRepositories({ a: "a x", b: "x" });
    await fake.install({ a: {} });
    fake.hooks.onRefresh = () => fake.declare({ a: {}, b: {} });
    fake.repository("a").commit(files("a"));
    expect(await settleMove(fake)).toEqual(MOVED_OUTCOME);
  });

  test("if the other stack runs in another process and its repository changes", async () => {
    const fake = runWithRepositories({ a: "a x z", b: "b", wide: "b x" });
    await fake.install({ a: {}, b: {} }, ["a"]);
    fake.repository("a").commit(files("a x"));
    await fake.clock.advance(10_000);
    expect(deleteRequests(fake)).toEqual(["delete ConfigMap/shop/z"]);
    await fake.install({ a: {}, b: { repository: "wide" } }, ["a"]);
    fake.repository("a").commit(files("a"));
    await fake.clock.advance(60_000);
    expect(deleteRequests(fake)).toEqual([]);
  });
});

describe("a stack that keeps running", () => {
  test("prunes once the broken stack that held its prune is removed", async () => {
    const fake = runWithRepositories({ a: "a x" });
    fake.repository("b").commit({ "broken.yaml": "kind: [" });
    await fake.install({ a: {}, b: {} });
    fake.repository("a").commit(files("a"));
    await fake.clock.advance(5_000);
    expect(deleteRequests(fake)).toEqual([]);
    fake.declare({ a: {} });
    await fake.clock.advance(1_000);
    expect(deleteRequests(fake)).toEqual(["delete ConfigMap/shop/x"]);
  });

  test("may not manage another stack's state ConfigMap while that stack is configured", async () => {
    const fake = runWithRepositories({ a: "lockstep-b", b: "b" });
    const a = { namespace: "agents" };
    const problems = [];
    for (const stacks of [{ a }, { a, b: {} }, { a }]) {
      await fake.install(stacks, ["a"]);
      problems.push(fake.statusOf("a")?.problems.map(({ what }) => what));
    }
    expect(problems).toEqual([[], [expect.stringContaining("the name is reserved")], []]);
  });

  // Columns: title, the new configuration of the other stacks, the stack that is slow to start.
  test.each([
    ["restarts", { b: CHANGED_SETTINGS }, "b"],
    ["gains a dependency", { b: { dependsOn: ["c"] }, c: {} }, "c"],
  ])("waits while its dependency %s", async (_, stacks, slowStack) => {
    const fake = runWithRepositories({ a: "a", b: "b", c: "c" });
    const a = { dependsOn: ["b"] };
    await fake.install({ a, b: {} });
    const start = delayStart(fake, slowStack);
    fake.declare({ a, ...stacks });
    fake.repository("a").commit(files("a a2"));
    await fake.clock.advance(30_000);
    expect(ownerOf(fake, "a2")).toBeUndefined();
    start.fire();
    await fake.clock.advance(10_000);
    expect(ownerOf(fake, "a2")).toBe("a");
  });

  test("promotes only while all stacks that share its branch are healthy, including a newly added one", async () => {
    const fake = runWithRepositories({ a: "a" });
    const pushed: string[] = [];
    fake.hooks.promotion = {
      contains: async () => false,
      previewMerge: async () => ({ commits: new Set<string>() }),
      async fastForward(_branch, commit) {
        pushed.push(commit);
        return true;
      },
      close: async () => undefined,
    };
    const a = { repository: "a", promote: { branch: "production", after: "1m" } };
    await fake.install({ a });
    failStart(fake, "b");
    fake.declare({ a, b: a });
    await fake.clock.advance(90_000);
    expect(pushed).toEqual([]);
    fake.declare({ a });
    await fake.clock.advance(90_000);
    expect(pushed).toEqual([fake.repository("a").tip]);
  });
});
