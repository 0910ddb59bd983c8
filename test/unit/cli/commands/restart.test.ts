import { describe, expect, test } from "vitest";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { child, live } from "../../../support/agent/child-removal.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { runParentWithStatefulSets, workload } from "../../../support/agent/workload-parent.ts";
import { openSyncedStack, runFakeCommand } from "../../../support/cli/fake-command.ts";
import { actOnPage } from "../../../support/cli/page-actions.ts";
import { helmHook, hookJob } from "../../../support/manifests/hook-manifests.ts";

const DB = "StatefulSet.apps/shop/db";
const RESTARTED_AT = ["spec", "template", "metadata", "annotations", "lockstep.dev/restarted-at"];

async function run(settings = {}) {
  const files = { ...child("web"), ...child("other"), "web/db.yaml": workload("db", "1.0.0") };
  const agent = await runParentWithStatefulSets(files, settings);
  return {
    ...agent,
    act: async (stack = "web", object = DB) => actOnPage(agent, { stack, verb: "restart", object }),
    restartedAt: () => textAt(agent.find("shop/db"), ...RESTARTED_AT),
  };
}
type Agent = Awaited<ReturnType<typeof run>>;

describe("restart", () => {
  test("is recorded, happens once, is no drift, and leaves a held change held", async () => {
    const ownership = { revert: ["/spec/template/metadata/annotations/*"] };
    const agent = await run({ ownership });
    await agent.push({
      ...child("web", { apply: { manual: true } }),
      "web/db.yaml": workload("db", "1.1.0"),
    });
    expect((await agent.act()).outcome).toBe("done");
    const time = agent.restartedAt();
    await agent.wait();
    await agent.restart();
    await agent.wait();
    expect([agent.tagOf("shop/db"), time]).toEqual(["1.0.0", expect.any(String)]);
    expect(agent.statusOf("web")).toMatchObject({
      drift: [],
      approval: { changes: 1 },
      actions: [{ verb: "restart", user: "alice", object: DB }],
    });
    expect(agent.notifications.filter(({ event }) => event === "action")).toHaveLength(1);
    await agent.push(child("web"));
    await agent.wait();
    expect([agent.tagOf("shop/db"), agent.restartedAt()]).toEqual(["1.1.0", time]);
  });

  test("tries again after a conflict", async () => {
    const agent = await run();
    const patch = agent.cluster.patchMetadata.bind(agent.cluster);
    agent.cluster.patchMetadata = async () => {
      agent.cluster.patchMetadata = patch;
      throw new ClusterError("conflict", "has changed");
    };
    expect((await agent.act()).outcome).toBe("done");
    expect(agent.restartedAt()).toBeDefined();
  });

  const labels = { "lockstep.dev/skip-reconciliation": "true" };
  const onDelete = workload("db", "1.0.0").replace(
    '"replicas"',
    '"updateStrategy": {"type": "OnDelete"}, "replicas"',
  );
  test.each<[string, (agent: Agent) => Promise<unknown>]>([
    ["is suspended", async (agent) => agent.editState("prod", { suspendedSince: "2030-01-01" })],
    ["its mode is observe", async (agent) => agent.push(child("web", { mode: "observe" }))],
    ["has the label", async (agent) => agent.edit("shop/db", { metadata: { labels } })],
    ["keeps its pods", async (agent) => agent.push({ "web/db.yaml": onDelete })],
  ])("is refused: %s", async (message, prepare) => {
    const agent = await run();
    await prepare(agent);
    await agent.wait();
    expect(await agent.act()).toEqual({
      outcome: "refused",
      message: expect.stringContaining(message),
    });
    expect(agent.restartedAt()).toBeUndefined();
  });

  test("is only for a workload of that stack", async () => {
    const agent = await run();
    expect((await agent.act("other")).message).toContain("stack other has not applied it");
    expect((await agent.act("web", "ConfigMap/shop/web")).outcome).toBe("invalid");
  });
});

describe("retry", () => {
  const JOB = "Job.batch/shop/migrate";
  async function runWithHook(spec = {}) {
    const hook = JSON.stringify(hookJob("migrate", helmHook("pre-install,pre-upgrade")));
    const agent = await runParent({ ...child("web", spec), "web/hook.yaml": hook });
    let reruns = 0;
    agent.cluster.onRequest = (line) => {
      if (line === `delete ${JOB}`) reruns += 1;
    };
    return {
      ...agent,
      retry: async () => actOnPage(agent, { stack: "web", verb: "retry" }),
      async approve() {
        const { plan } = await actOnPage(agent, { stack: "web", verb: "sync" });
        await actOnPage(agent, { stack: "web", verb: "sync", plan });
      },
      reruns: () => reruns,
      async end(type: string): Promise<void> {
        const status = { conditions: [{ type, status: "True" }] };
        agent.cluster.put(editObject(live(agent, JOB), "job", { status }));
        await agent.clock.advance(10_000);
      },
    };
  }

  test("runs a failed hook once for each failure, although the agent restarts", async () => {
    const agent = await runWithHook();
    expect((await agent.retry()).message).toBe("web has no failed hook");
    for (const count of [1, 2]) {
      await agent.end("Failed");
      const [first] = await Promise.all([agent.retry(), agent.retry()]);
      expect(first.message).toBe(`web: retrying ${JOB}`);
      await agent.restart();
      expect([agent.reruns(), (await agent.retry()).outcome]).toEqual([count, "refused"]);
    }
    await agent.end("Complete");
    expect(agent.statusOf("web")?.inSync).toBe(true);
  });

  test("of a manual stack waits for an approval", async () => {
    const agent = await runWithHook({ apply: { manual: true } });
    await agent.approve();
    await agent.end("Failed");
    expect(agent.statusOf("web")).not.toHaveProperty("approval");
    expect((await agent.retry()).message).toContain("once the stack is approved again");
    expect([agent.reruns(), agent.statusOf("web")?.approval?.stack]).toEqual([0, "web"]);
    await agent.approve();
    expect(agent.reruns()).toBe(1);
  });
});

test.each([
  ["restart cm/a", "is not a Deployment"],
  ["retry shop", "shop has no failed hook"],
])("the command %s writes nothing: %s", async (line, error) => {
  const fake = await openSyncedStack({ "a.yaml": configMapText("a", "1") });
  const { code, stderr } = await runFakeCommand(fake, line);
  expect([code, stderr, fake.cluster.writes()]).toEqual([2, expect.stringContaining(error), []]);
});
