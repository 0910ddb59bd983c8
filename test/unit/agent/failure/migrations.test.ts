import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { parseRollouts } from "../../../../src/core/state/records/rollout-history.ts";
import { runFailingParent } from "../../../support/agent/failing-parent.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { stateText } from "../../../support/agent/pins.ts";
import { helmHook, hookJob } from "../../../support/manifests/hook-manifests.ts";

const UPGRADE = helmHook("pre-install,pre-upgrade");
const COMPLETE = { conditions: [{ type: "Complete", status: "True" }] };

/** The files of the child `web`. The cluster rejects the value `bad`. */
function release(value: string, task: JsonObject) {
  return {
    "apps/web/a.yaml": configMapText("a", value),
    "apps/web/job.yaml": JSON.stringify(task),
  };
}

function certificates(tag = "1.0.0"): JsonObject {
  return hookJob("certificates", UPGRADE, { tag });
}

async function start(task: JsonObject) {
  const files = { ...release("1", task), "clusters/prod/own.yaml": configMapText("own", "1") };
  const agent = await runFailingParent(files, { apply: { preflight: false } });
  async function wait(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second += 2) {
      for (const live of agent.cluster.objects.values()) {
        if (live["kind"] === "Job" && !live["status"]) {
          agent.cluster.put({ ...live, status: COMPLETE });
        }
      }
      await agent.clock.advance(2_000);
    }
  }
  await wait(10);
  return {
    ...agent,
    wait,
    async deploy(changes: Record<string, string>, seconds = 60): Promise<void> {
      agent.commit(changes);
      await wait(seconds);
    },
    /** Restarts the agent with the history of `web` as version 0.5.0 stored it. */
    async upgrade(): Promise<void> {
      await agent.uninstall();
      const rollouts = parseRollouts(stateText(agent.cluster, "web", "rollouts"))
        .map((record) => JSON.stringify({ ...record, migrations: undefined, tasks: undefined }))
        .join("\n");
      await agent.editState("web", { rollouts, version: "6" });
      await agent.install({ prod: agent.prod });
    },
  };
}

test.each([
  ["hook", certificates(), certificates()],
  ["Job", hookJob("warm-1", {}, { tag: "1.0.0" }), hookJob("warm-2", {}, { tag: "1.0.0" })],
])("a %s that equals the target's stops no rollback", async (_, before, after) => {
  const agent = await start(before);
  await agent.deploy(release("bad", after));
  expect(agent.statusOf("web")?.rollback?.to).toBe(agent.firstCommit);
  expect(agent.stackOf("web")?.rollouts.records[1]?.migrations).toEqual([]);
});

test("a hook with a new image stops it and is named, also after a commit that restores the old image", async () => {
  const agent = await start(certificates());
  for (const tag of ["1.1.0", "1.0.0"]) {
    await agent.deploy(release("bad", certificates(tag)));
    expect(agent.statusOf("web")?.onFailure?.noRollback).toBe(
      "Job.batch/web/certificates has started, and its work may not be reversible (if it changes no data, annotate it with lockstep.dev/harmless)",
    );
  }
});

test("the reason against a rollback is not shown while the fix rolls out", async () => {
  const agent = await start(certificates());
  await agent.deploy(release("bad", certificates("1.1.0")));
  // Nothing completes the fix's hook.
  await agent.push(release("2", certificates("1.2.0")));
  expect(agent.stackOf("web")?.rollouts.records[0]?.outcome).toBe("in-progress");
  expect(agent.statusOf("web")?.onFailure?.noRollback).toBeUndefined();
});

test.each([
  { tag: "1.0.0", value: "1" },
  { tag: "1.1.0", value: "2" },
])(
  "a parent's rollback after a child's hook at $tag leaves it at $value",
  async ({ tag, value }) => {
    const agent = await start(certificates());
    const own = { "clusters/prod/own.yaml": configMapText("own", "bad") };
    await agent.deploy({ ...release("2", certificates(tag)), ...own });
    expect(agent.valueOf("web/a")).toBe(value);
  },
);

test("a parent's automatic rollback takes no child past the migration of an earlier failed release", async () => {
  // Unlike a hook, the Job does not run again with the fix.
  const agent = await start(hookJob("migrate-1", {}, { tag: "1.0.0" }));
  await agent.deploy(release("bad", hookJob("migrate-2", {}, { tag: "1.1.0" })));
  await agent.deploy({ "clusters/prod/own.yaml": configMapText("own", "2") });
  const own = { "clusters/prod/own.yaml": configMapText("own", "bad") };
  await agent.deploy({ "apps/web/a.yaml": configMapText("a", "2"), ...own });
  expect(agent.statusOf("prod")?.rollback).toBeDefined();
  expect(agent.valueOf("web/a")).toBe("2");
  expect(agent.stackOf("web")?.rollouts.records[0]?.outcome).toBe("succeeded");
});

test("after an upgrade, the running release's hooks are known", async () => {
  const agent = await start(certificates());
  await agent.upgrade();
  await agent.wait(10);
  await agent.deploy(release("bad", certificates()));
  expect(agent.statusOf("web")?.rollback?.to).toBe(agent.firstCommit);
});

test("an upgrade starts no rollback that a hook has stopped", async () => {
  const agent = await start(certificates());
  await agent.deploy(release("bad", certificates()), 20);
  await agent.upgrade();
  await agent.wait(60);
  expect(agent.statusOf("web")?.onFailure?.noRollback).toContain("a hook has started");
});
