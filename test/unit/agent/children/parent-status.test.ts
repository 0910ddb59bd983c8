import { expect, onTestFinished, test } from "vitest";
import type { Reconciler } from "../../../../src/agent/reconcile/reconciler.ts";
import { Trigger } from "../../../../src/agent/runtime/trigger.ts";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";

// `runParent` runs the stack `prod`, which reads `clusters/prod`. It has a child stack for each
// Stack document there and for each folder in `apps`.

type Agent = Awaited<ReturnType<typeof runParent>>;

const FILES = {
  "clusters/prod/team.yaml": stackDocument("team", {
    source: { path: "team" },
    children: { from: ["lockstep"] },
  }),
  "team/db.yaml": stackDocument("db", { source: { path: "db" } }),
  "db/db.yaml": configMapText("db", "1"),
};

/**
 * Starts a pass of the stack, and makes it hang after it has summarized the stack's children.
 * Returns a function that lets the pass finish.
 */
async function hangPass(agent: Agent, name: string): Promise<() => void> {
  const stack = agent.stackOf(name);
  if (stack === undefined) throw new Error(`stack ${name} does not run`);
  const trigger = new Trigger();
  const record = stack.recorder.record.bind(stack.recorder);
  stack.recorder.record = async () => {
    stack.recorder.record = record;
    await trigger.wait();
  };
  onTestFinished(() => trigger.fire());
  stack.queue.requestPass();
  await agent.clock.advance(100);
  return () => trigger.fire();
}

/** Makes the stack's next pass wait before it activates a revision, until the returned trigger fires. */
function delayActivation(stack: Reconciler): Trigger {
  const activation = new Trigger();
  const activate = stack.source.activate.bind(stack.source);
  stack.source.activate = async () => {
    stack.source.activate = activate;
    await activation.wait().then(activate);
  };
  return activation;
}

async function breakDb(agent: Agent): Promise<void> {
  const stack = agent.stackOf("db");
  stack?.errors.set("source", new SourceError("unsupported", "no such scheme"));
  stack?.queue.requestPass();
  await agent.clock.advance(100);
}

function shownInSync({ manager }: Agent): readonly string[] {
  return manager.view.read().stacks.flatMap(({ status }) => (status.inSync ? status.name : []));
}

test("when a stack goes out of sync, so do its ancestors, even while their passes hang", async () => {
  const agent = await runParent(FILES);
  await hangPass(agent, "prod");
  await hangPass(agent, "team");
  expect(shownInSync(agent)).toEqual(["prod", "team", "db"]);

  await breakDb(agent);
  expect(shownInSync(agent)).toEqual([]);
  expect(agent.manager.health.map(({ isInSync }) => isInSync)).toEqual([false, false, false]);

  await agent.clock.advance(1_000);
  for (const name of ["prod", "team"]) {
    expect(await agent.stackOf(name)?.state.readStatus()).toMatchObject({ inSync: false });
  }
});

test("the ancestors are in sync again when the stack is", async () => {
  const agent = await runParent(FILES);
  await breakDb(agent);
  expect(shownInSync(agent)).toEqual([]);
  agent.stackOf("db")?.errors.clear("source");
  await agent.clock.advance(10_000);
  expect(shownInSync(agent)).toEqual(["prod", "team", "db"]);
});

test("a parent is never shown in sync beside a child that is starting", async () => {
  const agent = await runParent(FILES);
  const shown: (readonly string[])[] = [];
  agent.hooks.onOpen = () => void shown.push(shownInSync(agent));
  await agent.push({ "apps/a/a.yaml": configMapText("a", "1") });
  expect(shown).toHaveLength(1);
  expect(shown.flat()).not.toContain("prod");
  expect(shownInSync(agent)).toContain("prod");
});

const WITH_APP = { ...FILES, "apps/a/a.yaml": configMapText("a", "1") };

// Columns: title, the parent whose pass hangs, the commit's changes, the stacks that stay in sync.
test.each([
  ["a child's files", "prod", { "apps/a/a.yaml": configMapText("a", "2") }, ["team", "db"]],
  ["a grandchild's files", "prod", { "db/db.yaml": configMapText("db", "2") }, ["a"]],
  ["a grandchild's files", "team", { "db/db.yaml": configMapText("db", "2") }, ["a"]],
  ["a declaration", "prod", { "team/db.yaml": `${FILES["team/db.yaml"]}\n` }, ["a"]],
  ["no stack", "prod", { "README.md": "text" }, ["a", "team", "db"]],
])(
  "if a commit changes %s while the pass of %s hangs, only untouched stacks stay in sync",
  async (_, parent, changes, untouched) => {
    const agent = await runParent(WITH_APP);
    const endPass = await hangPass(agent, parent);
    await agent.push(changes);
    expect(shownInSync(agent).toSorted()).toEqual(untouched.toSorted());
    for (const name of ["a", "db"]) {
      const stored = await agent.stackOf(name)?.state.readStatus();
      expect(stored?.inSync).toBe(untouched.includes(name));
    }

    endPass();
    await agent.clock.advance(10_000);
    expect(shownInSync(agent)).toHaveLength(4);
  },
);

test("a child is not in sync if the leader changes before its parent has forwarded a commit", async () => {
  const agent = await runParent(WITH_APP);
  const endPass = await hangPass(agent, "prod");
  agent.commit({ "apps/a/a.yaml": configMapText("a", "2") });
  await agent.stackOf("prod")?.source.fetch();
  const fetchEnd = new Trigger();
  onTestFinished(() => fetchEnd.fire());
  const source = agent.repository("prod");
  const findTip = source.findTip.bind(source);
  const hanging = fetchEnd.wait();
  source.findTip = async () => hanging.then(findTip);
  const stopped = agent.stop();
  endPass();
  await stopped;
  const next = runFakeManager(agent.world);
  await next.install({ prod: agent.prod });
  expect(next.manager.view.statusOf("a")?.inSync).toBe(false);
  fetchEnd.fire();
  await next.clock.advance(10_000);
  expect(next.manager.view.statusOf("a")).toMatchObject({ inSync: true, revision: source.tip });
});

test("a child whose pass hangs too is not in sync while its parent delays a commit", async () => {
  const agent = await runParent(WITH_APP);
  await hangPass(agent, "prod");
  await hangPass(agent, "a");
  await agent.push({ "apps/a/a.yaml": configMapText("a", "2") });
  expect(shownInSync(agent)).toEqual(["team", "db"]);
});

test("a child is not in sync if Git fails before its parent has forwarded a commit", async () => {
  const agent = await runParent(WITH_APP);
  const endPass = await hangPass(agent, "prod");
  await agent.push({ "apps/a/a.yaml": configMapText("a", "2") });
  agent.repository("prod").onRequest = (line) => {
    // "tip" is the request for the newest commit of the branch.
    if (line === "tip") throw new SourceError("unreachable", "down");
  };
  await agent.stackOf("prod")?.source.fetch();
  endPass();
  await agent.clock.advance(10_000);
  expect(shownInSync(agent)).toEqual([]);
  expect(agent.stackOf("a")?.status.refusals).toMatchObject([{ code: "held-by-parent" }]);

  agent.repository("prod").onRequest = () => undefined;
  await agent.stackOf("prod")?.source.fetch();
  await agent.clock.advance(10_000);
  expect(shownInSync(agent)).toHaveLength(4);
});

test("a stack whose pass hangs is not in sync once a watch of its objects has to relist", async () => {
  const agent = await runParent(WITH_APP);
  await hangPass(agent, "a");
  const watches = agent.stackOf("a")?.cache.watches.all;
  watches?.find(({ selection }) => selection.labelSelector !== "")?.relist();
  await agent.clock.advance(1_000);
  expect(shownInSync(agent)).toEqual(["team", "db"]);
});

test("a stack whose pass hangs is not in sync once a fetch fails", async () => {
  const agent = await runParent(WITH_APP);
  await hangPass(agent, "prod");
  agent.stackOf("prod")?.errors.set("source", new SourceError("unreachable", "down"));
  await agent.clock.advance(1_000);
  expect(shownInSync(agent)).toEqual(["a", "team", "db"]);
});

test("a long pass that has found the stack in sync again still notices the next commit", async () => {
  const agent = await runParent(WITH_APP);
  const stack = agent.stackOf("a");
  if (stack === undefined) throw new Error("stack a does not run");
  const activation = delayActivation(stack);
  await hangPass(agent, "a");
  stack.cache.relist();
  await agent.clock.advance(1_000);
  expect(stack.status.inSync).toBe(false);
  activation.fire();
  await agent.clock.advance(1_000);
  expect(stack.status.inSync).toBe(true);

  await agent.push({ "apps/a/a.yaml": configMapText("a", "2") });
  expect(stack.status.inSync).toBe(false);
});

test("a pass that finds the stack out of sync shows that, even if it then hangs", async () => {
  const agent = await runParent(WITH_APP);
  agent.stackOf("a")?.errors.set("source", new SourceError("unsupported", "no such scheme"));
  await hangPass(agent, "a");
  await agent.clock.advance(1_000);
  expect(shownInSync(agent)).toEqual(["team", "db"]);
  expect(await agent.stackOf("a")?.state.readStatus()).toMatchObject({ inSync: false });
});

test("a stack is not in sync for as long as its watches are reconnecting", async () => {
  const agent = await runParent(WITH_APP);
  agent.cluster.isListing = true;
  agent.stackOf("a")?.cache.relist();
  await agent.clock.advance(60_000);
  expect(shownInSync(agent)).not.toContain("a");
  expect(agent.stackOf("a")?.status.lints[0]?.what).toContain("drift is unknown");

  agent.cluster.catchUp();
  await agent.clock.advance(10_000);
  expect(shownInSync(agent)).toHaveLength(4);
});

test("a pass does not end in sync if a commit has arrived since it compared the objects", async () => {
  const agent = await runParent(WITH_APP);
  const endPass = await hangPass(agent, "a");
  agent.stackOf("a")?.source.observeTip("f".repeat(40));
  endPass();
  await agent.clock.advance(1);
  expect(shownInSync(agent)).toEqual(["team", "db"]);
});

test("a child whose declaration has changed does not end its last pass in sync", async () => {
  const agent = await runParent(WITH_APP);
  const stack = agent.stackOf("db");
  if (stack === undefined) throw new Error("stack db does not run");
  const activation = delayActivation(stack);
  stack.queue.requestPass();
  await agent.push({
    "team/db.yaml": stackDocument("db", { source: { path: "db2" } }),
    "db2/db.yaml": configMapText("db", "2"),
  });
  activation.fire();
  await agent.clock.advance(10_000);
  expect(stack.status.inSync).toBe(false);
  expect(shownInSync(agent)).toContain("db");
});

test("a child whose pass is running when the agent stops stays in sync", async () => {
  const agent = await runParent(WITH_APP);
  const stack = agent.stackOf("a");
  const activation = delayActivation(stack);
  stack.queue.requestPass();
  await agent.clock.advance(100);
  const stopped = agent.stop();
  activation.fire();
  await stopped;
  expect(stack.status.inSync).toBe(true);
});

test("a child's source error is checked again on its parent's schedule", async () => {
  const agent = await runParent(FILES);
  await breakDb(agent);
  for (const runSchedule of agent.schedules) runSchedule();
  await agent.clock.advance(10_000);
  expect(shownInSync(agent)).toEqual(["prod", "team", "db"]);
});

test("a parent stays in sync if the agent stops while its next pass waits for a turn", async () => {
  const agent = await runParent(FILES);
  const prod = agent.stackOf("prod");
  const turn = new Trigger();
  const turnTaken = turn.wait();
  Object.assign(agent.clock, { takeTurn: async () => turnTaken });
  prod?.queue.requestPass();
  await agent.clock.advance(100);
  const stopped = agent.stop();
  await agent.clock.advance(1);
  turn.fire();
  await stopped;
  expect(await prod?.state.readStatus()).toMatchObject({ inSync: true });
});
