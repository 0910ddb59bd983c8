import { expect, test } from "vitest";
import { assess } from "../../../../src/core/report/verdict/assessment.ts";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { runParentWithStatefulSets, workload } from "../../../support/agent/workload-parent.ts";

const DB = "StatefulSet.apps/db/db";
const API = "StatefulSet.apps/api/api";

function db(tag: string, after?: string) {
  return { "apps/db/db.yaml": workload("db", tag, after ? { "lockstep.dev/after": after } : {}) };
}

function api(tag: string, after = `${DB}@lockstep`) {
  return { "apps/api/api.yaml": workload("api", tag, { "lockstep.dev/after": after }) };
}

async function runFamily(files: Record<string, string> = { ...db("1.0.0"), ...api("1.0.0") }) {
  const agent = await runParentWithStatefulSets(files, { onFailure: {} });
  return {
    ...agent,
    blockersOf: (name: string) => agent.statusOf(name)?.objects.flatMap(({ blockers }) => blockers),
    isInProgress: (name: string) => !assess(agent.stackOf(name).status).isQuiescent,
    async release(changes: Record<string, string>): Promise<void> {
      agent.commit(changes);
      await agent.wait(8_000);
    },
  };
}

test.for([
  ["a dependent above its target", api("2.0.0"), "api", { to: DB, want: "2.0.0", have: "1.0.0" }],
  ["a range above its target", api("1.1.0", `${DB}@>=2`), "api", { to: DB, want: ">=2" }],
  ["a target below its dependent", db("0.5.0"), "db", { to: API, want: "0.5.0", have: "1.0.0" }],
] as const)("%s in another child is unsatisfiable", async ([, changes, held, blocker]) => {
  const agent = await runFamily();
  await agent.release(changes);
  expect(agent.blockersOf(held)).toMatchObject([{ reason: "VersionUnsatisfiable", ...blocker }]);
  expect(agent.isInProgress(held)).toBe(false);
  expect(["api/api", "db/db"].map(agent.tagOf)).toEqual(["1.0.0", "1.0.0"]);
  expect(agent.statusOf(held === "db" ? "api" : "db")?.inSync).toBe(true);
});

test("a commit to the target's child ends an unsatisfiable gate, even before the target is written", async () => {
  const agent = await runFamily();
  await agent.release(api("2.0.0"));
  await agent.release(db("2.0.0", "ConfigMap/db/missing"));
  expect(agent.blockersOf("api")).toMatchObject([{ reason: "VersionBehind" }]);
  await agent.release(db("2.0.0"));
  expect(agent.tagOf("api/api")).toBe("2.0.0");
});

test("an upgrade of both children is never called unsatisfiable", async () => {
  const agent = await runFamily();
  agent.commit({ ...api("2.0.0"), ...db("2.0.0") });
  const reasons = new Set<string>();
  agent.cluster.onRequest = () => {
    for (const { reason } of agent.blockersOf("api") ?? []) reasons.add(reason);
  };
  await agent.wait(8_000);
  expect([...reasons]).toEqual(["VersionBehind"]);
  expect(agent.tagOf("api/api")).toBe("2.0.0");
});

test("a cycle holds only the change that closes it, until any member opens it", async () => {
  const agent = await runFamily();
  await agent.release(db("1.1.0", API));
  const message = expect.stringContaining(`apps/db/db.yaml:1:1: ${DB} is in a dependency cycle`);
  const refusals = [{ id: DB, code: "refused-component", message }];
  expect(agent.statusOf("db")).toMatchObject({ refusals, cycles: [[DB, API]] });
  expect(agent.isInProgress("db")).toBe(false);

  await agent.setTag("db/db", "1.0.5");
  await agent.release(api("0.5.0"));
  await agent.restart();
  await agent.wait(8_000);
  expect(["api/api", "db/db"].map(agent.tagOf)).toEqual(["0.5.0", "1.0.0"]);
  expect(agent.statusOf("api")?.inSync).toBe(true);

  await agent.release({ "apps/api/api.yaml": workload("api", "0.5.0") });
  expect(agent.tagOf("db/db")).toBe("1.1.0");
  expect(agent.statusOf("prod")?.inSync).toBe(true);
});

test("a cycle of three new children is named in each of them", async () => {
  const web = workload("web", "1.0.0", { "lockstep.dev/after": API });
  const files = { ...db("1.0.0", "StatefulSet.apps/web/web"), ...api("1.0.0") };
  const agent = await runFamily({ ...files, "apps/web/web.yaml": web });
  const cycles = ["api", "db", "web"].map((name) => agent.statusOf(name)?.cycles.flat().length);
  expect(cycles).toEqual([3, 3, 3]);
});

test("objects that already run in a cycle still roll out", async () => {
  const agent = await runFamily({ ...db("1.0.0"), ...api("1.0.0", `${DB}@ready`) });
  // The other child is hidden from a tenant, which lets the cycle form as under an earlier release.
  const allow = { namespaces: ["db", "api"], kinds: ["Namespace", "StatefulSet.apps"] };
  const source = { path: "apps/db" };
  await agent.release({
    "clusters/prod/db.yaml": stackDocument("db", { source, allow }),
    ...db("1.1.0", `${API}@ready`),
  });
  expect(agent.tagOf("db/db")).toBe("1.1.0");
  await agent.release({
    "clusters/prod/db.yaml": stackDocument("db", { source }),
    ...db("1.2.0", `${API}@ready`),
    ...api("1.2.0", `${DB}@ready`),
  });
  expect(["api/api", "db/db"].map(agent.tagOf)).toEqual(["1.2.0", "1.2.0"]);
});

test("a cycle through a cluster-scoped object holds its newcomer", async () => {
  const metadata = { name: "shared", annotations: { "lockstep.dev/after": DB } };
  const namespace = JSON.stringify({ apiVersion: "v1", kind: "Namespace", metadata });
  const agent = await runFamily({ ...db("1.0.0"), "apps/infra/namespace.yaml": namespace });
  await agent.release(db("1.1.0", "Namespace/shared"));
  expect(agent.statusOf("db")?.cycles).toEqual([[DB, "Namespace/shared"]]);
});

test("one commit can reverse a dependency between children", async () => {
  const agent = await runFamily();
  await agent.release({ ...db("1.1.0", API), "apps/api/api.yaml": workload("api", "1.0.0") });
  expect(agent.tagOf("db/db")).toBe("1.1.0");
});

test("a tenant learns nothing from the Git of a stack that it may not read", async () => {
  const allow = { namespaces: ["db", "api"], kinds: ["Namespace", "StatefulSet.apps"] };
  const tenant = stackDocument("api", { source: { path: "apps/api" }, allow });
  const agent = await runFamily({
    ...db("1.0.0"),
    ...api("1.0.0"),
    "clusters/prod/a.yaml": tenant,
  });
  await agent.release(api("2.0.0"));
  expect(agent.blockersOf("api")).toMatchObject([{ reason: "VersionBehind" }]);
});

test("a missing target that another child has in Git is not said to be missing there", async () => {
  const agent = await runFamily({ ...db("1.0.0", "ConfigMap/db/missing"), ...api("1.0.0") });
  const have = "it is in stack db, which has not created it";
  expect(agent.blockersOf("api")).toMatchObject([{ reason: "TargetNotFound", have }]);
});

test("top-level stacks see each other's versions too", async () => {
  const agent = runFakeManager();
  agent.repository("db").commit({ "db.yaml": workload("db", "1.0.0") });
  agent.repository("api").commit(api("2.0.0"));
  for (const name of ["api", "db"]) agent.cluster.namespaces.add(name);
  await agent.install({ api: { namespace: "api" }, db: { namespace: "db" } });
  await agent.clock.advance(10_000);
  const blockers = [{ reason: "VersionUnsatisfiable" }];
  expect(agent.statusOf("api")?.objects).toMatchObject([{ blockers }]);
});
