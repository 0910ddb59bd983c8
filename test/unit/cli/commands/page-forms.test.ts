import { describe, expect, test } from "vitest";
import type { Action } from "../../../../src/core/config/access/verbs.ts";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { child, live } from "../../../support/agent/child-removal.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { requestRollback, stateText } from "../../../support/agent/pins.ts";
import { openPageActions } from "../../../support/cli/page-actions.ts";

const MANUAL = { apply: { manual: true } };
const EXTRAS = Array.from({ length: 12 }, (_, at) => `extra${at}`);
const WITH_EXTRAS = Object.fromEntries(
  EXTRAS.map((name) => [`web/${name}.yaml`, configMapText(name, "1")]),
);
const WITHOUT_EXTRAS = Object.fromEntries(Object.keys(WITH_EXTRAS).map((path) => [path, null]));

function version(name: string, value: string): Record<string, string> {
  return { [`${name}/a.yaml`]: configMapText(name, value) };
}

/** The children `web` and `other` belong to two teams. */
async function run({ web = {}, parent = {} } = {}) {
  const agent = await runParent({ ...child("web", web), ...child("other") }, parent);
  const standby = runFakeManager(agent.world);
  await standby.install({ prod: agent.prod });
  const leader = await openPageActions(agent);
  const follower = await openPageActions(agent, standby.manager);
  async function act(stack: string, verb: Action, plan?: string, actions = leader) {
    const fields = { user: "alice", reason: "", isPreview: false, showsSteps: verb === "resume" };
    const result = actions({ ...fields, stack, verb, plan }, async () => true);
    await agent.clock.advance(1_000);
    return result;
  }
  return {
    ...agent,
    act,
    /** Opens a form on the leader. @returns the function that sends it to a standby. */
    async open(stack: string, verb: Action) {
      const { plan, outcome } = await act(stack, verb, verb === "resume" ? "none" : undefined);
      expect(outcome).toMatch(/^plan/);
      return async () => (await act(stack, verb, plan, follower)).outcome;
    },
    async send(stack: string, verb: Action): Promise<void> {
      await act(stack, verb, (await act(stack, verb)).plan);
      await agent.clock.advance(10_000);
    },
  };
}
type Agent = Awaited<ReturnType<typeof run>>;

function isAtSecondVersion(agent: Agent): boolean {
  return textAt(live(agent, "ConfigMap/shop/web"), "data", "x") === "2";
}

function hasPruned(agent: Agent): boolean {
  return !agent.has("ConfigMap/shop/extra0");
}

async function removeExtras(agent: Agent): Promise<void> {
  await agent.push(WITH_EXTRAS);
  await agent.push(WITHOUT_EXTRAS);
}

async function releaseTwice(agent: Agent): Promise<void> {
  await agent.push(version("web", "2"));
  await agent.push(version("web", "3"));
}

interface Case {
  readonly verb: Action;
  readonly web?: object;
  readonly prepare: (agent: Agent) => Promise<unknown>;
  readonly isDone: (agent: Agent) => boolean;
}

const FORMS: Readonly<Record<string, Case>> = {
  Approve: {
    verb: "sync",
    web: MANUAL,
    prepare: async (agent) => agent.push(version("web", "2")),
    isDone: isAtSecondVersion,
  },
  Confirm: { verb: "confirm", prepare: removeExtras, isDone: hasPruned },
  "Confirm after an approval": {
    verb: "confirm",
    web: MANUAL,
    async prepare(agent) {
      for (const change of [WITH_EXTRAS, WITHOUT_EXTRAS]) {
        await agent.push(change);
        await agent.send("web", "sync");
      }
    },
    isDone: hasPruned,
  },
  Rollback: { verb: "rollback", prepare: releaseTwice, isDone: isAtSecondVersion },
  "Resume of a suspension": {
    verb: "resume",
    async prepare(agent) {
      await agent.act("web", "suspend");
      await agent.push(version("web", "2"));
    },
    isDone: isAtSecondVersion,
  },
  "Resume of a rollback": {
    verb: "resume",
    async prepare(agent) {
      await agent.push(version("web", "2"));
      await agent.send("web", "rollback");
    },
    isDone: isAtSecondVersion,
  },
};

describe.each(Object.entries(FORMS))("a child's form %s", (_, { isDone, prepare, verb, web }) => {
  async function open() {
    const agent = await run({ web });
    await prepare(agent);
    return { agent, submit: await agent.open("web", verb) };
  }

  test("outlasts another team's pushes, before and after it is sent", async () => {
    const { agent, submit } = await open();
    await agent.push(version("other", "2"));
    expect(isDone(agent)).toBe(false);
    agent.commit(version("other", "3"));
    expect(await submit()).toBe("done");
    await agent.push(version("other", "4"));
    expect(isDone(agent)).toBe(true);
  });

  test("is void after a push to the stack", async () => {
    const { agent, submit } = await open();
    agent.commit({ "web/b.yaml": configMapText("b", "1") });
    expect(await submit()).toBe("plan-changed");
  });
});

describe("a parent's form", () => {
  const PARENT_FORMS: Readonly<Record<string, (agent: Agent) => Promise<unknown>>> = {
    sync: async (agent) => agent.push(version("web", "2")),
    rollback: releaseTwice,
    resume: async (agent) => agent.act("prod", "suspend"),
  };

  test.each(["sync", "rollback", "resume"] as const)(
    "%s outlasts a push that changes no stack, but not one to a child that it affects",
    async (verb) => {
      for (const [change, outcome] of [
        [{ "README.md": "new" }, "done"],
        [version("web", "9"), "plan-changed"],
      ] as const) {
        const agent = await run({ parent: verb === "sync" ? MANUAL : {} });
        await PARENT_FORMS[verb](agent);
        const submit = await agent.open("prod", verb);
        agent.commit(change);
        expect(await submit()).toBe(outcome);
      }
    },
  );

  test("Approve shows the diffs of a child, as that child's form does", async () => {
    const agent = await run({ parent: MANUAL });
    await agent.send("prod", "sync");
    await agent.push(version("web", "2"));
    const { blocks, message } = await agent.act("prod", "sync");
    const own = (await agent.act("web", "sync")).blocks.filter((each) => "step" in each);
    expect(own[0].entries[0].diff).not.toEqual([]);
    expect(blocks.filter((each) => "step" in each)).toEqual(own);
    expect(message).not.toMatch(/nothing to do|suspended/);
  });
});

describe("the form Confirm", () => {
  test("lists the deletions, and no change that needs an approval", async () => {
    const agent = await run({ web: MANUAL });
    await agent.push(WITH_EXTRAS);
    await agent.send("web", "sync");
    await agent.push({ ...WITHOUT_EXTRAS, ...version("web", "2") });
    const { blocks, message } = await agent.act("web", "confirm");
    const entries = blocks.flatMap((each) => each.entries ?? []);
    expect(entries.map(({ verb }) => verb)).toEqual(EXTRAS.map(() => "delete"));
    expect(message).toContain("needs its approval too");
  });

  test("is void if a change that came and went has left another object", async () => {
    const agent = await run();
    await removeExtras(agent);
    const submit = await agent.open("web", "confirm");
    await agent.push({ "web/b.yaml": configMapText("b", "1") });
    await agent.push({ "web/b.yaml": null });
    expect(await submit()).toBe("plan-changed");
  });

  test("of a removed child outlasts another team's push", async () => {
    const agent = await run();
    await agent.push(WITH_EXTRAS);
    await agent.push({ "clusters/prod/web.yaml": null });
    const submit = await agent.open("web", "confirm");
    await agent.push(version("other", "2"));
    expect(await submit()).toBe("done");
    await agent.clock.advance(30_000);
    expect(hasPruned(agent)).toBe(true);
  });

  test("of a reset outlasts a push that changes no stack", async () => {
    const source = { url: "https://git.example/team/prod", path: "clusters/prod", mirror: true };
    const agent = await run({ parent: { source } });
    await agent.push({ "clusters/prod/own.yaml": configMapText("own", "2") });
    agent.repository("prod").relation = "descendant";
    await agent.push({ "clusters/prod/own.yaml": configMapText("own", "1") });
    const submit = await agent.open("prod", "confirm");
    await agent.push({ "README.md": "new" });
    expect(await submit()).toBe("done");
    await agent.clock.advance(10_000);
    expect(textAt(live(agent, "ConfigMap/shop/own"), "data", "x")).toBe("1");
  });

  test("lists what a rollback deletes, and not the newest commit's steps", async () => {
    const agent = await run();
    await agent.push(WITH_EXTRAS);
    requestRollback(agent.cluster, "web", agent.clock.now());
    await agent.clock.advance(10_000);
    expect((await agent.act("web", "confirm")).message).toContain("delete ConfigMap/shop/extra0");
    const submit = await agent.open("web", "confirm");
    await agent.push(version("other", "2"));
    expect(await submit()).toBe("done");
    await agent.clock.advance(10_000);
    expect(hasPruned(agent)).toBe(true);
  });
});

test("a fetch that finds nothing is not recorded", async () => {
  const agent = await run();
  expect((await agent.act("web", "fetch")).outcome).toBe("done");
  expect(stateText(agent.cluster, "web", "actions")).toBe("");
});
