import { describe, expect, test } from "vitest";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { uidOf } from "../../../../src/core/model/object/live-object.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { requestRollback } from "../../../support/agent/pins.ts";
import { runParentWithStatefulSets, workload } from "../../../support/agent/workload-parent.ts";

const PATH = "apps/web/a.yaml";
/** Denies rollouts from 00:18 to 00:28. The fake clock starts at 00:16:40. */
const DENY_WINDOW = { windows: [{ kind: "deny", schedule: "18 0 * * *", duration: "10m" }] };

function manifest(x: string, w = "git"): string {
  return `apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: a\ndata:\n  x: ${x}\n  w: ${w}\n`;
}

type Agent = Awaited<ReturnType<typeof runParentWithStatefulSets>>;

function newestProposal({ forge }: Agent) {
  const { branchTip, pulls } = [...forge.branches.values()].at(-1) ?? {};
  return { base: branchTip?.base, text: branchTip?.files.get(PATH), body: pulls?.[0]?.body };
}

/** `api` depends on `db` through this gate. A pod whose tag ends in 9 never becomes ready. */
function gatedFiles(tag: string, gate: string): Record<string, string> {
  const after = { "lockstep.dev/after": `StatefulSet.apps/web/db${gate}` };
  return {
    "apps/web/db.yaml": workload("db", tag),
    "apps/web/api.yaml": workload("api", tag, after),
  };
}

describe("with version gates", () => {
  test.each(["", "@lockstep"])(
    "a dependency that a hot-fix returned to its old version holds its dependent (gate '%s')",
    async (gate) => {
      const agent = await runParentWithStatefulSets(gatedFiles("1.0.0", gate), { onFailure: {} });
      await agent.deploy(gatedFiles("1.0.9", gate));
      await agent.hotfix("web/db");
      await agent.setTag("web/db", "1.0.0");
      expect([agent.tagOf("web/db"), agent.tagOf("web/api")]).toEqual(["1.0.0", "1.0.0"]);
      await agent.deploy(gatedFiles("1.1.0", gate));
      expect([agent.tagOf("web/db"), agent.tagOf("web/api")]).toEqual(["1.1.0", "1.1.0"]);
    },
  );

  test("the end of a dependency's hot-fix does not downgrade it below a hot-fixed dependent", async () => {
    const agent = await runParentWithStatefulSets(gatedFiles("1.0.0", "@lockstep"), {
      onFailure: {},
    });
    for (const id of ["web/db", "web/api"]) {
      await agent.hotfix(id);
      await agent.setTag(id, "1.1.0");
    }
    await agent.hotfix("web/db", "end");
    expect([agent.tagOf("web/db"), agent.tagOf("web/api")]).toEqual(["1.1.0", "1.1.0"]);
    await agent.hotfix("web/api", "end");
    expect([agent.tagOf("web/db"), agent.tagOf("web/api")]).toEqual(["1.0.0", "1.0.0"]);
  });
});

async function runRolledBack(stack = "web") {
  const agent = await runParentWithStatefulSets({ [PATH]: manifest("old") });
  const tip = await agent.deploy({ [PATH]: manifest("new") });
  requestRollback(agent.cluster, stack, agent.clock.now());
  await agent.hotfix("web/a");
  return { ...agent, tip };
}

describe("while the stack is rolled back", () => {
  test.each(["web", "prod"])(
    "by %s, the pull request is based on the tip, and says when a merge ends the rollback",
    async (stack) => {
      const agent = await runRolledBack(stack);
      await agent.edit("web/a", { data: { w: "fix" } });
      expect(agent.find("web/a")["data"]).toEqual({ x: "old", w: "fix" });
      expect(newestProposal(agent)).toEqual({
        base: agent.tip,
        text: manifest("new", "fix"),
        body: expect.stringContaining("does not end the rollback"),
      });
      expect(newestProposal(agent).body).not.toContain("conflict");
    },
  );

  test("the pull request warns of a conflict if the tip changes the same field", async () => {
    const agent = await runRolledBack();
    await agent.edit("web/a", { data: { x: "fix" } });
    expect(newestProposal(agent)).toEqual({
      base: agent.firstCommit,
      text: manifest("fix"),
      body: expect.stringMatching(/is rolled back.*may conflict/s),
    });
  });
});

test("a merged hot-fix stays live until the deployment window opens", async () => {
  const path = "clusters/prod/a.yaml";
  const agent = await runParentWithStatefulSets({ [path]: manifest("old") }, DENY_WINDOW);
  await agent.wait(60_000);
  const tip = await agent.deploy({ [path]: manifest("new") });
  await agent.hotfix("shop/a", "2m");
  await agent.edit("shop/a", { data: { w: "fix" } });
  expect(newestProposal(agent)).toMatchObject({ base: tip, body: expect.stringMatching(/window/) });
  expect(agent.proposed()).toEqual({ [path]: manifest("new", "fix") });

  for (const branch of agent.forge.branches.values()) {
    branch.editPullRequest(1, { state: "merged" });
  }
  await agent.deploy({ [path]: manifest("new", "fix") });
  await agent.clock.advance(180_000);
  expect(agent.find("shop/a")["data"]).toEqual({ x: "old", w: "fix" });
  await agent.clock.advance(300_000);
  expect(agent.find("shop/a")["data"]).toEqual({ x: "new", w: "fix" });
  expect(agent.statusOf("prod")).toMatchObject({
    inSync: true,
    endedHotfixes: [{ why: "merged" }],
  });
});

describe.each([
  ["a stack's own window", "clusters/prod/a.yaml", "shop/a", "prod"],
  ["an inherited window", PATH, "web/a", "web"],
])("in %s", (_, path, id, stack) => {
  async function runHotfixInWindow(heldFirst?: string) {
    const agent = await runParentWithStatefulSets({ [path]: manifest("old") }, DENY_WINDOW);
    await agent.wait(60_000);
    if (heldFirst !== undefined) await agent.push({ [path]: manifest(heldFirst) });
    await agent.hotfix(id, "2m");
    await agent.edit(id, { data: { x: "fix" } });
    return agent;
  }

  test("an edit that equals the held commit counts as merged", async () => {
    const agent = await runHotfixInWindow("fix");
    await agent.clock.advance(180_000);
    expect(agent.statusOf(stack)?.hotfixes).toMatchObject([{ state: "merged" }]);
    expect([agent.find(id)["data"], newestProposal(agent).body]).toEqual([
      { x: "fix", w: "git" },
      undefined,
    ]);
    await agent.clock.advance(400_000);
    expect(agent.statusOf(stack)).toMatchObject({
      inSync: true,
      endedHotfixes: [{ why: "merged" }],
    });
  });

  test("a commit of the edit closes its pull request, and counts until it is changed again", async () => {
    const agent = await runHotfixInWindow("other");
    expect(agent.statusOf(stack)?.hotfixes).toMatchObject([{ state: "active", pullRequest: {} }]);
    await agent.push({ [path]: manifest("fix") });
    await agent.clock.advance(180_000);
    expect([...agent.forge.branches.values()].flatMap(({ pulls }) => pulls)).toMatchObject([
      { state: "closed" },
    ]);
    expect(agent.find(id)["data"]).toMatchObject({ x: "fix" });
    await agent.push({ [path]: manifest("third") });
    expect(agent.find(id)["data"]).toMatchObject({ x: "old" });
  });
});

test("a recreate waits for the end of the hot-fix", async () => {
  const recreateAllowed = "{ lockstep.dev/recreate: allowed }";
  const agent = await runParentWithStatefulSets(
    { [PATH]: configMapText("a", "1", recreateAllowed) },
    { onFailure: {} },
  );
  const { cluster } = agent;
  const uid = uidOf(agent.find("web/a"));
  const apply = cluster.apply.bind(cluster);
  cluster.apply = async (request) => {
    const isChanged = textAt(request.body, "data", "x") === "2";
    if (!isChanged || uidOf(agent.find("web/a")) !== uid) return apply(request);
    throw new ClusterError("immutable", "x is immutable");
  };
  await agent.hotfix("web/a");
  await agent.edit("web/a", { data: { z: "fix" } });
  await agent.deploy({ [PATH]: configMapText("a", "2", recreateAllowed) });
  expect([agent.deletes(), agent.find("web/a")["data"]]).toEqual([[], { x: "1", z: "fix" }]);
  await agent.hotfix("web/a", "end");
  expect([agent.deletes().length, agent.find("web/a")["data"]]).toEqual([1, { x: "2" }]);
});
