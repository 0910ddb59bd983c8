import { expect, test } from "vitest";
import { assess } from "../../../../src/core/state/verdict/assessment.ts";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { requestRollback } from "../../../support/agent/pins.ts";
import { runParentWithStatefulSets, workload } from "../../../support/agent/workload-parent.ts";

const DB = "StatefulSet.apps/db/db";
const API = "StatefulSet.apps/api/api";

function db(tag: string, after?: string) {
  return { "apps/db/db.yaml": workload("db", tag, after ? { "lockstep.dev/after": after } : {}) };
}

function api(tag: string, after = `${DB}@lockstep`) {
  return { "apps/api/api.yaml": workload("api", tag, { "lockstep.dev/after": after }) };
}

async function runFamily(
  files: Record<string, string> = { ...db("1.0.0"), ...api("1.0.0") },
  settings = {},
) {
  const agent = await runParentWithStatefulSets(files, { onFailure: {}, ...settings });
  return {
    ...agent,
    blockersOf: (name: string) => agent.statusOf(name)?.objects.flatMap(({ blockers }) => blockers),
    warningsOf: (name: string) => agent.statusOf(name)?.lints.map(({ what }) => what),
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
  expect([...reasons].filter((each) => each !== "RollingOut")).toEqual(["VersionBehind"]);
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

test("a child that waits for a change which a cycle holds is not in progress", async () => {
  const agent = await runFamily();
  await agent.release(api("2.0.0"));
  await agent.release(db("2.0.0", API));
  expect(agent.blockersOf("api")).toMatchObject([{ to: DB, reason: "Refused" }]);
  expect(["api", "db", "prod"].map(agent.isInProgress)).toEqual([false, false, false]);
  await agent.release(db("2.0.0"));
  expect(["api/api", "db/db"].map(agent.tagOf)).toEqual(["2.0.0", "2.0.0"]);
});

test("a child that waits for a stalled object of another is not in progress", async () => {
  const agent = await runFamily();
  await agent.deploy({ ...api("2.0.0"), ...db("2.0.9") });
  expect(["api", "db", "prod"].map(agent.isInProgress)).toEqual([false, false, false]);
});

test("a cycle of three new children is named in each of them", async () => {
  const web = workload("web", "1.0.0", { "lockstep.dev/after": API });
  const files = { ...db("1.0.0", "StatefulSet.apps/web/web"), ...api("1.0.0") };
  const agent = await runFamily({ ...files, "apps/web/web.yaml": web });
  const cycles = ["api", "db", "web"].map((name) => agent.statusOf(name)?.cycles.flat().length);
  expect(cycles).toEqual([3, 3, 3]);
});

test("objects that already run in a cycle still roll out, with a warning until it is opened", async () => {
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
  await agent.restart();
  await agent.wait(8_000);
  const named = [expect.stringContaining(`is in a dependency cycle: ${API} → ${DB}`)];
  expect(["api", "db"].map(agent.warningsOf)).toEqual([named, named]);
  await agent.release(db("1.2.0"));
  expect(["api", "db"].map(agent.warningsOf)).toEqual([[], []]);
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

test.for([
  ["name", `${DB}b`, `did you mean ${DB}?`],
  ["namespace", "StatefulSet.apps/db", `did you mean ${DB}?`],
  ["kind", "StatefullSet.apps/db/db", `did you mean ${DB}?`],
  ["group", "StatefulSet.example.org/db/db", `did you mean ${DB}?`],
] as const)("a target with a wrong %s in another child is named", async ([, target, text]) => {
  const agent = await runFamily();
  await agent.release(api("1.1.0", target));
  expect(agent.warningsOf("api")?.[0]).toContain(text);
  expect(agent.tagOf("api/api")).toBe("1.0.0");
});

function service(name: string, app = name): string {
  const spec = { selector: { app }, ports: [{ port: 80 }] };
  return JSON.stringify({ apiVersion: "v1", kind: "Service", metadata: { name }, spec });
}

const DB_SERVICE = { "apps/db/service.yaml": service("db") };

test("a Service of another child stands for its workloads", async () => {
  const agent = await runFamily({
    ...db("1.0.0"),
    ...DB_SERVICE,
    ...api("1.0.0", "Service/db/db"),
  });
  await agent.release({ ...db("2.0.9"), ...api("2.0.0", "Service/db/db") });
  expect(agent.tagOf("api/api")).toBe("1.0.0");
  expect(agent.blockersOf("api")).toMatchObject([{ to: DB }]);
  await agent.release(db("2.0.1"));
  expect(agent.tagOf("api/api")).toBe("2.0.0");
});

test("a revert through a Service of another child goes in reverse", async () => {
  const first = { ...db("1.0.0"), ...DB_SERVICE, ...api("1.0.0", "Service/db/db") };
  const agent = await runFamily(first);
  await agent.release({ ...db("2.0.0"), ...api("2.0.0", "Service/db/db") });
  const states = new Set<string>();
  agent.cluster.onRequest = () => {
    states.add(`api ${agent.tagOf("api/api")}, db ${agent.tagOf("db/db")}`);
  };
  await agent.release(first);
  expect([...states]).toEqual([
    "api 2.0.0, db 2.0.0",
    "api 1.0.0, db 2.0.0",
    "api 1.0.0, db 1.0.0",
  ]);
});

test("a Service without workloads holds a change until it has some, and drift is still reverted", async () => {
  const agent = await runFamily({ ...db("1.0.0"), ...api("1.0.0", "StatefulSet/db/db") });
  const typo = { "apps/db/service.yaml": service("db", "bd") };
  await agent.release({ ...typo, ...api("2.0.0", "Service/db/db") });
  const message = expect.stringContaining("or Service/db/db@exists");
  expect(agent.statusOf("api")?.refusals).toMatchObject([{ id: API, message }]);
  await agent.setTag("api/api", "1.0.5");
  expect(agent.tagOf("api/api")).toBe("1.0.0");
  await agent.deploy(DB_SERVICE);
  expect(agent.tagOf("api/api")).toBe("2.0.0");
});

test("a misspelled target is reported alike within one stack and across children", async () => {
  const agent = await runFamily();
  const proxy = workload("proxy", "1.0.0", { "lockstep.dev/after": `${DB}b` });
  await agent.release({ ...api("1.1.0", `${DB}b`), "apps/db/proxy.yaml": proxy });
  const [within, across] = ["db", "api"].map((name) => [
    agent.blockersOf(name),
    agent.warningsOf(name)?.map((each) => each.replace(/^\S+/, "")),
    assess(agent.stackOf(name).status).reasons,
  ]);
  expect(across).toEqual(within);
  expect(agent.warningsOf("db")).toHaveLength(1);
});

test("a gate on a child that is rolled back names the rollback", async () => {
  const agent = await runFamily();
  await agent.release(db("2.0.0"));
  requestRollback(agent.cluster, "db", agent.clock.now());
  await agent.wait(8_000);
  await agent.release(api("2.0.0"));
  const have = "its stack db is rolled back";
  expect(agent.blockersOf("api")).toMatchObject([{ reason: "RolledBack", have }]);
  expect(agent.isInProgress("api")).toBe(false);
});

test.for(["own", "parent's"])(
  "a gate on a child that its %s window holds names the window",
  async (owner) => {
    // The fake clock starts at 00:16:40.
    const windows = [{ kind: "deny", schedule: "18 0 * * *", duration: "1m", allowOverride: true }];
    const own = {
      "clusters/prod/db.yaml": stackDocument("db", { source: { path: "apps/db" }, windows }),
    };
    const files = { ...db("1.0.0"), ...api("1.0.0"), ...(owner === "own" && own) };
    const agent = await runFamily(files, owner === "own" ? {} : { windows });
    await agent.clock.advance(18 * 60_000 - agent.clock.now());
    agent.commit({ ...db("2.0.0"), ...api("2.0.0") }, "Release\n\nLockstep-Override-Window: api");
    await agent.wait(8_000);
    expect(agent.blockersOf("api")).toMatchObject([{ reason: "WaitingForWindow", to: DB }]);
    await agent.clock.advance(52_000);
    await agent.wait(10_000);
    expect(["api/api", "db/db"].map(agent.tagOf)).toEqual(["2.0.0", "2.0.0"]);
  },
);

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
