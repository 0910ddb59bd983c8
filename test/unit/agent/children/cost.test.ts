import { expect, test, vi } from "vitest";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";

// `runParent` runs the stack `prod`, which reads `clusters/prod`. It has a child stack for each
// Stack document there and for each folder in `apps`.
// The state ConfigMap of a stack is `agents/lockstep-<name>`.

const NAMES = Array.from({ length: 30 }, (_, index) => `app${index}`);

function appFilesWithValue(value: string, names = NAMES): Record<string, string> {
  return Object.fromEntries(
    names.map((name) => [`apps/${name}/x.yaml`, configMapText("x", value)]),
  );
}

type Agent = Awaited<ReturnType<typeof runParent>>;

/** Stops all stacks, makes a commit, and starts them again. Returns their API requests. */
async function restart(agent: Agent, changes: Record<string, string>): Promise<readonly string[]> {
  await agent.install({ prod: agent.prod }, []);
  agent.commit(changes);
  agent.declare({ prod: agent.prod });
  await agent.clock.advance(10_000);
  expect(agent.statusOf("prod")).toMatchObject({ inSync: true, children: { total: 30 } });
  return agent.cluster.requests;
}

/** The name of the child, once for each write of a child's state ConfigMap. */
function stateWrites(requests: readonly string[]): readonly string[] {
  return requests.flatMap(
    (line) => /^apply ConfigMap\/agents\/lockstep-(app\d+)/.exec(line)?.[1] ?? [],
  );
}

test("after a restart, children share the reads of their state ConfigMaps, and an unchanged child writes nothing", async () => {
  const agent = await runParent(appFilesWithValue("1"));
  const requests = await restart(agent, appFilesWithValue("2", ["app7"]));
  expect(stateWrites(requests)).toEqual(["app7", "app7"]);
  expect(requests.filter((line) => !/app7|lockstep-prod/.test(line)).length).toBeLessThan(15);
});

test("each child reads its own state ConfigMap if listing ConfigMaps is forbidden", async () => {
  const agent = await runParent(appFilesWithValue("1"));
  agent.cluster.onRequest = (line) => {
    if (line === "list ConfigMap") throw new ClusterError("forbidden", "no");
  };
  const requests = await restart(agent, {});
  expect(
    requests.filter((line) => line.startsWith("read ConfigMap/agents/lockstep-app")),
  ).toHaveLength(30);
  expect(stateWrites(requests)).toEqual([]);
});

test("a new child writes its state ConfigMap twice, and records no Event", async () => {
  const agent = await runParent(appFilesWithValue("1", ["app0"]));
  await agent.push(appFilesWithValue("1", ["app1"]));
  expect(stateWrites(agent.cluster.requests)).toEqual(["app1", "app1"]);
  expect(agent.cluster.events).toEqual([]);
});

test("a commit for one child costs its parent one revision, two states and two passes", async () => {
  const agent = await runParent(appFilesWithValue("1", ["app6", "app7"]));
  const declarations = agent.stackOf("prod")?.source.active?.declarations;
  const commit = await agent.push(appFilesWithValue("2", ["app7"]));
  expect(agent.cluster.requests.filter((line) => line.includes("lockstep-prod"))).toEqual([
    "apply ConfigMap/agents/lockstep-prod",
    "patch Secret/agents/lockstep-prod.revisions",
    "apply ConfigMap/agents/lockstep-prod",
  ]);
  expect(agent.passes).toEqual(["app7", "app7", "prod", "prod", "app7"]);
  expect(agent.stackOf("prod")?.source.active?.declarations).toBe(declarations);
  expect(agent.stackOf("prod")?.state.rollouts[0]).toMatchObject({ commit, outcome: "succeeded" });
  expect(agent.stackOf("app7")?.state.rollouts[0]).toMatchObject({ commit, outcome: "succeeded" });
});

test.each([
  { name: "for half a second at most", own: {}, waitMs: 500 },
  {
    name: "only if its own objects are unchanged",
    own: { "clusters/prod/own.yaml": configMapText("own", "1") },
    waitMs: 0,
  },
])("a parent waits for a slow child $name", async ({ own, waitMs }) => {
  const agent = await runParent(appFilesWithValue("1", ["slow"]));
  agent.cluster.onRequest = async (line) => {
    if (line.endsWith("/slow/x")) await new Promise<void>((end) => agent.clock.after(2_000, end));
  };
  const commit = agent.commit({ ...appFilesWithValue("2", ["slow"]), ...own });
  await agent.clock.advance(waitMs + 100);
  expect(agent.statusOf("prod")).toMatchObject({ revision: commit, inSync: false });
  await agent.clock.advance(10_000);
  expect(agent.statusOf("prod")?.inSync).toBe(true);
});

test("eight children at a time begin to apply a new commit, and slow ones do not hold the others", async () => {
  const names = NAMES.slice(0, 10);
  const agent = await runParent(appFilesWithValue("1", names));
  const dryRunsStarted = new Set<string>();
  agent.cluster.onRequest = async (line) => {
    if (!/^(?:dry-run|apply) ConfigMap\/app/.test(line)) return;
    if (line.startsWith("dry-run")) dryRunsStarted.add(line);
    await new Promise<void>((resolve) => agent.clock.after(2_900, resolve));
  };
  agent.commit(appFilesWithValue("2", names));
  await agent.clock.advance(1_000);
  expect(dryRunsStarted.size).toBe(8);
  expect(agent.statusOf("prod")?.inSync).toBe(false);
  await agent.clock.advance(4_500);
  expect(dryRunsStarted.size).toBe(10);
  agent.cluster.onRequest = () => undefined;
  await agent.clock.advance(10_000);
  expect(agent.statusOf("prod")?.inSync).toBe(true);
});

test("a child that has released its working set still reverts an edit and applies a commit", async () => {
  const agent = await runParent(appFilesWithValue("1", ["edited", "changed"]));
  for (const name of ["edited", "changed"]) agent.stackOf(name).releaseWorkingSet();
  agent.cluster.remove("ConfigMap/edited/x");
  await agent.push(appFilesWithValue("2", ["changed"]));
  expect(agent.cluster.writes().filter((line) => line.endsWith("/x"))).toEqual([
    "apply ConfigMap/edited/x",
    "apply ConfigMap/changed/x",
  ]);
  expect(agent.statusOf("prod")?.inSync).toBe(true);
});

test("an idle child releases its parsed files, unless its tip is invalid or it has children", async () => {
  const agent = await runParent(appFilesWithValue("1", ["valid", "invalid"]));
  await agent.push({ "apps/invalid/x.yaml": "kind: [" });
  const released = ["valid", "invalid", "prod"].filter((name) => {
    const stack = agent.stackOf(name);
    const clear = vi.spyOn(stack.setup.renderSet, "clear");
    stack.releaseWorkingSet();
    return clear.mock.calls.length > 0;
  });
  expect(released).toEqual(["valid"]);
});

test("a released working set costs the next pass no request", async () => {
  const agent = await runParent(appFilesWithValue("1", ["idle"]));
  const stack = agent.stackOf("idle");
  stack.releaseWorkingSet();
  agent.cluster.requests.splice(0);
  expect((await stack.pass()).status.inSync).toBe(true);
  expect(agent.cluster.requests).toEqual([]);
});

test("new children share the reads of their inputs Secrets, and none uses one that another stack left", async () => {
  const agent = await runParent({});
  const metadata = { name: "lockstep-app29-inputs", namespace: "agents" };
  agent.cluster.put({ apiVersion: "v1", kind: "Secret", metadata });
  // Only reads that have to queue are shared, so a read must take time.
  agent.cluster.onRequest = async (line) => {
    if (!line.startsWith("read Secret")) return;
    await new Promise<void>((resolve) => void agent.clock.after(10, resolve));
  };
  const readMany = vi.spyOn(agent.cluster, "readMany");
  await agent.push(appFilesWithValue("1"));
  const sharedNames = readMany.mock.calls.flatMap(([refs]) => refs.map(({ id }) => id.name));
  expect(sharedNames).toContain(metadata.name);
  expect(agent.statusOf("app29")?.refusals).toMatchObject([{ code: "not-ours" }]);
  expect(agent.statusOf("app28")?.inSync).toBe(true);
});
