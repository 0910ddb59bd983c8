import { expect, test } from "vitest";
import { pause } from "../../../../src/agent/runtime/timers.ts";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import { runParentWithStatefulSets, workload } from "../../../support/agent/workload-parent.ts";
import { openPageActions } from "../../../support/cli/page-actions.ts";

const MANUAL = { apply: { manual: true } };
/** Denies rollouts from 00:18 to 00:20. The fake clock starts at 00:16:40. */
const FREEZE = {
  windows: [{ kind: "deny", schedule: "18 0 * * *", duration: "2m", allowOverride: true }],
};
const OVERRIDE = "Fix\n\nLockstep-Override-Window: a";

function app(name: string, tag: string) {
  return { [`apps/${name}/a.yaml`]: workload(name, tag) };
}

function declare(folder: string, name: string, path: string, spec = {}) {
  const document = stackDocument(name, { source: { path }, namespace: "shop", ...spec });
  return { [`${folder}/${name}.yaml`]: document };
}

/** Runs `prod` with `a` and `b` at 3.0.0. With `isNested`, `a` is a child of the child `team`. */
async function runFamily(settings = {}, isNested = false, ownChildren?: object) {
  const children = { from: ["lockstep"] };
  const files = {
    ...(isNested && declare("clusters/prod", "team", "teams", { children })),
    ...declare(isNested ? "teams" : "clusters/prod", "a", "apps/a"),
    ...declare("clusters/prod", "b", "apps/b"),
    ...app("a", "3.0.0"),
    ...app("b", "3.0.0"),
  };
  const agent = await runParentWithStatefulSets(files, {
    onFailure: {},
    ...settings,
    ...(ownChildren && { children: ownChildren }),
  });
  // Requests take time, so that a rollout starts later than the one before it ends.
  agent.cluster.onRequest = async () => pause(agent.clock, 20, new AbortController().signal);
  async function ask(request: object) {
    const actions = await openPageActions(agent);
    const result = actions({ user: "ada", reason: "", ...request }, async () => true);
    await agent.clock.advance(2_000);
    return result;
  }
  async function act(request: object, waitMs = 10_000): Promise<string> {
    const { message, plan } = await ask(request);
    expect(await ask({ ...request, plan })).toEqual(expect.objectContaining({ outcome: "done" }));
    await agent.wait(waitMs);
    return message;
  }
  if (settings === MANUAL) await act({ stack: "prod", verb: "sync" });
  return {
    ...agent,
    act,
    first: agent.repository("prod").tip,
    approve: async (stack: string) => act({ stack, verb: "sync" }),
    async release(changes: Record<string, string>, message?: string): Promise<string> {
      const commit = agent.commit(changes, message);
      await agent.wait(10_000);
      return commit;
    },
    async suspend(stack: string, isSuspended = true): Promise<void> {
      await agent.editState(stack, { suspendedSince: isSuspended ? "2026-01-01T00:00:00Z" : "" });
      await agent.wait(isSuspended ? 1_000 : 10_000);
    },
    /** Rolls `prod` back. @returns the tags afterwards, and the workloads that the form named. */
    async rollBack(to?: string) {
      const form = await act({ stack: "prod", verb: "rollback", to }, 15_000);
      return {
        tags: [isNested ? "a/a" : "shop/a", "shop/b"].map(agent.tagOf).join(" "),
        planned: [...new Set(form.match(/(?<=StatefulSet.apps\/\w+\/)[ab]\b/g))]
          .toSorted()
          .join(" "),
      };
    },
  };
}

const BOTH_BACK = { tags: "3.0.0 3.0.0", planned: "a b" };
const A_BACK = { tags: "3.0.0 3.0.0", planned: "a" };

test.for([
  ["child", false],
  ["grandchild", true],
] as const)("a %s that was approved alone goes back with its parent", async ([, isNested]) => {
  const agent = await runFamily(MANUAL, isNested);
  await agent.release(app("a", "4.0.0"));
  await agent.approve("a");
  await agent.release(app("b", "4.0.0"));
  await agent.approve("prod");
  expect(await agent.rollBack(agent.first)).toEqual(BOTH_BACK);
});

test.for([
  ["child", false],
  ["grandchild", true],
] as const)(
  "a parent goes back for a %s alone, if only that was approved",
  async ([, isNested]) => {
    const agent = await runFamily(MANUAL, isNested);
    await agent.release(app("a", "4.0.0"));
    await agent.approve("a");
    expect(await agent.rollBack(agent.first)).toEqual(A_BACK);
  },
);

test("a rollback undoes the parent's approval of a commit that one child had already, and can then go further", async () => {
  const agent = await runFamily(MANUAL);
  const shared = await agent.release({ ...app("a", "4.0.0"), ...app("b", "4.0.0") });
  await agent.approve("a");
  await agent.release(app("a", "5.0.0"));
  await agent.approve("prod");
  expect(await agent.rollBack()).toEqual({ tags: "4.0.0 3.0.0", planned: "a b" });
  expect(agent.statusOf("prod")?.rollback?.toChange).toBe(shared);
  expect((await agent.rollBack(agent.first)).tags).toBe("3.0.0 3.0.0");
});

test("a child with its own repository goes back for a declaration that was approved alone", async () => {
  const url = "https://git.example/team/other";
  const agent = await runFamily(MANUAL, false, {
    from: ["lockstep"],
    allow: { repositories: [url] },
  });
  agent.repository("other").commit({ "c.yaml": workload("c", "${TAG}") });
  function declareAt(TAG: string) {
    return declare("clusters/prod", "c", ".", { source: { url }, substitute: { vars: { TAG } } });
  }
  const target = await agent.release(declareAt("3.0.0"));
  await agent.approve("prod");
  await agent.release(declareAt("4.0.0"));
  await agent.approve("c");
  expect(agent.tagOf("shop/c")).toBe("4.0.0");
  await agent.release(app("b", "4.0.0"));
  await agent.approve("prod");
  await agent.rollBack(target);
  expect(agent.tagOf("shop/c")).toBe("3.0.0");
});

test("a child that was approved alone before the target stays", async () => {
  const agent = await runFamily(MANUAL);
  await agent.release(app("a", "4.0.0"));
  await agent.approve("a");
  const target = await agent.release(app("b", "4.0.0"));
  await agent.approve("prod");
  await agent.release(app("b", "5.0.0"));
  await agent.approve("prod");
  expect(await agent.rollBack(target)).toEqual({ tags: "4.0.0 4.0.0", planned: "b" });
});

test.for([
  ["child", false],
  ["grandchild", true],
] as const)("a %s that a trailer released goes back with its parent", async ([, isNested]) => {
  const agent = await runFamily(FREEZE, isNested);
  await agent.clock.advance(18 * 60_000 - agent.clock.now());
  await agent.release(app("a", "4.0.0"), OVERRIDE);
  await agent.release(app("b", "4.0.0"));
  await agent.wait(110_000);
  expect(await agent.rollBack(agent.first)).toEqual(BOTH_BACK);
});

test("a parent goes back for a child that a trailer released, while its window is closed", async () => {
  const agent = await runFamily(FREEZE);
  await agent.clock.advance(18 * 60_000 - agent.clock.now());
  await agent.release(app("a", "4.0.0"), OVERRIDE);
  expect(agent.tagOf("shop/a")).toBe("4.0.0");
  expect(await agent.rollBack(agent.first)).toEqual(A_BACK);
});

test.for([
  ["child", false],
  ["grandchild", true],
] as const)("a %s that caught up late with the target stays", async ([, isNested]) => {
  const agent = await runFamily({}, isNested);
  await agent.suspend("a");
  await agent.release(app("a", "4.0.0"));
  const target = await agent.release(app("b", "4.0.0"));
  await agent.release(app("b", "5.0.0"));
  await agent.suspend("a", false);
  expect(await agent.rollBack(target)).toEqual({ tags: "4.0.0 4.0.0", planned: "b" });
});

test("a child that caught up with a commit after the target goes back", async () => {
  const agent = await runFamily();
  await agent.suspend("a");
  const target = await agent.release(app("b", "4.0.0"));
  await agent.release(app("a", "4.0.0"));
  await agent.suspend("a", false);
  await agent.release(app("b", "5.0.0"));
  expect(await agent.rollBack(target)).toEqual({ tags: "3.0.0 4.0.0", planned: "a b" });
});

test("a child that was resumed after its own rollback goes back only for a change since the target", async () => {
  const agent = await runFamily();
  await agent.release(app("a", "4.0.0"));
  await agent.act({ stack: "a", verb: "rollback" });
  const target = await agent.release(app("b", "4.0.0"));
  await agent.release(app("b", "5.0.0"));
  await agent.act({ stack: "a", verb: "resume" });
  expect(await agent.rollBack(target)).toEqual({ tags: "4.0.0 4.0.0", planned: "b" });
  expect(await agent.rollBack(agent.first)).toMatchObject({ tags: "3.0.0 3.0.0" });
});

test("a child goes back again after a rollback of its parent was resumed", async () => {
  const agent = await runFamily(MANUAL);
  await agent.release(app("a", "4.0.0"));
  await agent.approve("a");
  await agent.release(app("b", "4.0.0"));
  await agent.approve("prod");
  await agent.rollBack(agent.first);
  await agent.act({ stack: "prod", verb: "resume" });
  await agent.approve("a");
  await agent.approve("prod");
  expect(await agent.rollBack(agent.first)).toEqual(BOTH_BACK);
});
