import { assert, expect, test } from "vitest";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { labelOf } from "../../../../src/core/model/object/live-object.ts";
import { chooseRollback } from "../../../../src/core/state/rollback/rollback-target.ts";
import { child, live } from "../../../support/agent/child-removal.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { applyObject, editObject } from "../../../support/agent/server-side-apply.ts";
import { configMapManifest } from "../../../support/manifests/kube-manifests.ts";

type Agent = Awaited<ReturnType<typeof runParent>>;

const RENAME = { "clusters/prod/db.yaml": stackDocument("pg", { source: { path: "db" } }) };

/** The stack and the value of the child's ConfigMap. */
function describeDb(agent: Agent): string {
  const object = live(agent, "ConfigMap/shop/db");
  return `${labelOf(object, "lockstep.dev/stack")} ${textAt(object, "data", "x")}`;
}

test.each(["a gate", "a restart without Git"])(
  "drift is reverted while %s holds a move to a child's new name",
  async (cause) => {
    const agent = await runParent(child("db"));
    const annotations = { "lockstep.dev/after": "ConfigMap/shop/approval" };
    const gated = JSON.stringify(configMapManifest("db", { x: "2" }, { annotations }));
    await agent.push({ ...RENAME, "db/a.yaml": gated });
    const git = agent.repository("prod");
    if (cause !== "a gate") {
      git.error = new SourceError("unreachable", "Git is down");
      await agent.restart();
    }
    expect(agent.statusOf("pg")?.drift).toEqual([]);

    const patch = { data: { x: "by hand" } };
    agent.cluster.put(editObject(live(agent, "ConfigMap/shop/db"), "kubectl-edit", patch));
    await agent.clock.advance(2_000);
    expect(describeDb(agent)).toBe("db 1");

    git.error = undefined;
    await agent.push({ "db/a.yaml": configMapText("db", "3") });
    expect([describeDb(agent), agent.statusOf("prod")?.inSync]).toEqual(["pg 3", true]);
  },
);

test.each([
  ["resume", "pg 2"],
  ["rollback", "pg 1"],
])("a %s of the former name counts after the new name has read its state", async (order, want) => {
  const agent = await runParent(child("db"));
  await agent.push({ "db/a.yaml": configMapText("db", "2") });
  const records = agent.stackOf("db")?.state.rollouts ?? [];
  const choice = chooseRollback({ stack: "db", records, reason: "", nowMs: agent.clock.now() });
  assert(choice.kind === "chosen");
  const rollback = JSON.stringify(choice.rollback);
  if (order === "resume") await agent.editState("db", { rollback });

  agent.cluster.onRequest = (line) => {
    if (line !== "apply ConfigMap/agents/lockstep-pg") return;
    agent.cluster.onRequest = () => undefined;
    const data = { rollback: order === "resume" ? "" : rollback };
    agent.cluster.put(applyObject(live(agent, "ConfigMap/agents/lockstep-db"), { data }, "user"));
  };
  await agent.push(RENAME);
  await agent.clock.advance(30_000);
  expect(describeDb(agent)).toBe(want);
});
