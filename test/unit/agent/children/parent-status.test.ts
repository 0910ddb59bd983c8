import { expect, onTestFinished, test } from "vitest";
import { Trigger } from "../../../../src/agent/runtime/trigger.ts";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";

type Agent = Awaited<ReturnType<typeof runParent>>;

const FILES = {
  "clusters/prod/team.yaml": stackDocument("team", {
    source: { path: "team" },
    children: { from: ["lockstep"] },
  }),
  "team/db.yaml": stackDocument("db", { source: { path: "db" } }),
  "db/db.yaml": configMapText("db", "1"),
};

/** Starts a pass of the stack that hangs after it has summarized its children. */
async function hangPass(agent: Agent, name: string): Promise<void> {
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

test("the ancestors of a stack stop being in sync with it, even while their passes hang", async () => {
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
