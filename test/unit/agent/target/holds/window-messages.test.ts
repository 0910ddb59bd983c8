import { describe, expect, test } from "vitest";
import { suspendStack } from "../../../../../src/agent/operations/controls.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { describeCommitStatuses } from "../../../../../src/core/report/history/commit-status.ts";
import { listIncidentNotes, noteText } from "../../../../../src/core/report/messages/incidents.ts";
import { describeState } from "../../../../../src/core/report/messages/stack-state.ts";
import { stackDocument } from "../../../../support/agent/child-stacks.ts";
import { configMapText, openFakeStack } from "../../../../support/agent/fake-stack.ts";
import { liveValue, requestRollback, setStateText } from "../../../../support/agent/pins.ts";
import { runReportingParent } from "../../../../support/agent/reporting-parent.ts";
import { sampleRows } from "../../../../support/runner/soak.ts";

/** Denies rollouts from 00:20 to 00:25. The fake clock starts at 00:16:40. */
const FREEZE = { kind: "deny", schedule: "20 0 * * *", duration: "5m", allowOverride: true };
const WAITING_TEXT = "waits for the deployment window at 1970-01-01 00:25 UTC";

function app(name: string, value: string) {
  return { [`apps/${name}/a.yaml`]: configMapText("a", value) };
}

/** Runs the parent `prod` with the children `db` and `web`, before the freeze. */
async function runProd(settings: JsonObject = { windows: [FREEZE] }, files = {}) {
  const agent = await runReportingParent(
    { ...app("db", "1"), ...app("web", "1"), ...files },
    settings,
  );
  const { clock, cluster, notifications } = agent;
  function stack() {
    const running = agent.stackOf("prod");
    if (running === undefined) throw new Error("not running");
    return running;
  }
  return {
    ...agent,
    stack,
    values: () => ["db/a", "web/a"].map((id) => liveValue(cluster, id)),
    notes: () => listIncidentNotes(stack().status).map((note) => noteText(note)),
    advanceToFreeze: async () => clock.advance(20 * 60_000 - clock.now()),
    advancePastFreeze: async () => clock.advance(25.5 * 60_000 - clock.now()),
    /** The notifications since the last call. */
    takeNotifications: () => notifications.splice(0),
    async setRollback(isRolledBack: boolean): Promise<void> {
      if (isRolledBack) requestRollback(cluster, "prod", clock.now());
      else setStateText(cluster, "prod", "rollback", "");
      await clock.advance(10_000);
    },
  };
}

async function runRolledBackWithHeldFix() {
  const prod = await runProd();
  await prod.push(app("web", "bad"));
  await prod.advanceToFreeze();
  await prod.setRollback(true);
  prod.takeNotifications();
  const fixCommit = await prod.push(app("web", "fixed"));
  return { ...prod, fixCommit };
}

describe("a fix that a window holds after the stack was rolled back", () => {
  test("is still reported as waiting, and deploys when the window opens", async () => {
    const prod = await runRolledBackWithHeldFix();
    const fixWaitingText = `${prod.fixCommit.slice(0, 7)} ${WAITING_TEXT}`;
    expect(prod.takeNotifications()).toContainEqual(
      expect.objectContaining({ event: "held", summary: `child web: ${fixWaitingText}` }),
    );
    await prod.restart();
    const { status } = prod.stack();
    expect(prod.values()).toEqual(["1", "1"]);
    expect(describeState(status).text).toMatch(
      new RegExp(`^rolled back to .*\\. ${fixWaitingText}$`),
    );
    expect(describeCommitStatuses(status, 140)).toContainEqual(
      expect.objectContaining({ commit: prod.fixCommit, state: "pending" }),
    );
    prod.cluster.requests.length = 0;
    await prod.clock.advance(30_000);
    expect(prod.cluster.requests).toEqual([]);
    await prod.advancePastFreeze();
    expect([prod.values(), prod.stack().status.inSync]).toEqual([["1", "fixed"], true]);
  });

  test("does not end the rollback if it is reverted in Git before the window opens", async () => {
    const prod = await runRolledBackWithHeldFix();
    await prod.push(app("web", "bad"));
    expect(prod.stack().status.window).toBeUndefined();
    await prod.advancePastFreeze();
    expect(prod.values()).toEqual(["1", "1"]);
  });

  test("is not announced as deploying after a resume", async () => {
    const prod = await runRolledBackWithHeldFix();
    prod.takeNotifications();
    await prod.setRollback(false);
    expect(prod.takeNotifications()).toMatchObject([
      {
        event: "resumed",
        commit: prod.firstCommit,
        summary: expect.stringContaining(WAITING_TEXT),
      },
    ]);
  });
});

function declared(value: string) {
  const spec = { source: { path: "web" }, namespace: "web", substitute: { vars: { X: value } } };
  return {
    "clusters/prod/site.yaml": stackDocument("site", spec),
    "web/b.yaml": configMapText("b", "${X}"),
  };
}

function own(value: string) {
  return { "clusters/prod/c.yaml": configMapText("c", value) };
}

describe.each(
  sampleRows(
    [
      ["a stack's own object", "prod", "shop/c", own],
      ["a child's files", "web", "web/a", (value: string) => app("web", value)],
      ["a child's files, with its parent", "prod", "web/a", (value: string) => app("web", value)],
      ["a child's declaration", "site", "web/b", declared],
    ],
    ([title]) => /own object|files$/.test(title),
  ),
)("a change of %s that a window held before the rollback", (_, stack, id, files) => {
  async function runPastFreeze(held: string) {
    const prod = await runProd(undefined, files("good"));
    await prod.push(files("bad"));
    await prod.advanceToFreeze();
    await prod.push(files(held));
    requestRollback(prod.cluster, stack, prod.clock.now());
    await prod.clock.advance(10_000);
    await prod.restart(app("db", "2"));
    await prod.advancePastFreeze();
    return prod;
  }

  test("does not end it when the window opens, but a later fix does", async () => {
    const prod = await runPastFreeze("still-bad");
    expect(liveValue(prod.cluster, id)).toBe("good");
    await prod.push(files("fixed"));
    expect(liveValue(prod.cluster, id)).toBe("fixed");
  });

  test("ends it if it is a revert", async () => {
    const prod = await runPastFreeze("good");
    expect(prod.stack().status.inSync).toBe(true);
  });
});

test("a child's fix counts even if its parent's window also holds a change from before the rollback", async () => {
  const prod = await runProd();
  await prod.push(app("web", "bad"));
  await prod.advanceToFreeze();
  await prod.push(app("web", "still-bad"));
  requestRollback(prod.cluster, "web", prod.clock.now());
  await prod.clock.advance(10_000);
  await prod.push(app("web", "fixed"));
  await prod.advancePastFreeze();
  expect(prod.values()).toEqual(["1", "fixed"]);
});

test("the end of a suspension says that a rollback remains", async () => {
  const prod = await runProd({});
  await prod.push(app("web", "bad"));
  await prod.setRollback(true);
  for (const suspension of [{ reason: "", until: "" }, undefined]) {
    await suspendStack(prod.stack(), suspension);
    await prod.clock.advance(10_000);
  }
  expect(prod.takeNotifications().at(-1)?.summary).toMatch(/^resumed; it stays rolled back to /);
});

test("a rollout that finishes while a newer commit is held is announced at once", async () => {
  const prod = await runProd();
  const gate = { "config.kubernetes.io/depends-on": "/namespaces/db/ConfigMap/gate" };
  const commit = await prod.push({
    ...app("db", "2"),
    "apps/db/b.yaml": configMapText("b", "2", JSON.stringify(gate)),
  });
  await prod.advanceToFreeze();
  await prod.push(app("web", "3"));
  prod.takeNotifications();
  const metadata = { name: "gate", namespace: "db", uid: "gate", resourceVersion: "1" };
  prod.cluster.put({ apiVersion: "v1", kind: "ConfigMap", metadata });
  await prod.clock.advance(30_000);
  expect(prod.takeNotifications().filter(({ event }) => event === "rolled-out")).toMatchObject([
    { commit },
  ]);
  await prod.restart();
  expect(prod.takeNotifications().filter(({ event }) => event === "rolled-out")).toEqual([]);
});

test("a new leader is not in sync in a closed window until it has fetched", async () => {
  const prod = await runProd(
    { windows: [FREEZE], children: undefined },
    { "clusters/prod/a.yaml": configMapText("a", "1") },
  );
  await prod.advanceToFreeze();
  await prod.push({ "clusters/prod/a.yaml": configMapText("a", "2") });
  const { config, stacks } = prod.stack().setup;
  await prod.stop();
  const managed = { config, stacks, sourceOf: () => prod.repository("prod") };
  const { reconciler } = openFakeStack({ reuseFrom: prod.world.ports, managed });
  expect((await reconciler.pass()).status).toMatchObject({ tip: "", inSync: false });
});

// Columns: the stack that the trailer names, the window's `allowOverride`, and the reason given.
test.each([
  ["new", true, "stack prod holds the commit for all its children. Name prod instead"],
  ["web", false, "a window that holds the commit lacks allowOverride"],
  ["prod", false, "a window that holds the commit lacks allowOverride"],
])(
  "the status says why the trailer Lockstep-Override-Window: %s has no effect",
  async (name, allowOverride, why) => {
    const prod = await runProd({ windows: [{ ...FREEZE, allowOverride }] });
    await prod.advanceToFreeze();
    await prod.push(
      { ...app("web", "2"), ...app("new", "1") },
      `Fix\n\nLockstep-Override-Window: ${name}`,
    );
    expect(prod.values()).toEqual(["1", "1"]);
    expect(prod.notes().at(-1)).toContain(`${name} has no effect, because ${why}`);
  },
);

test("a child's own window defers its parent, and its sibling's rollout is announced", async () => {
  const web = stackDocument("web", { source: { path: "apps/web" }, windows: [FREEZE] });
  const prod = await runProd({}, { "clusters/prod/web.yaml": web });
  await prod.advanceToFreeze();
  prod.takeNotifications();
  const commit = await prod.push({ ...app("db", "2"), ...app("web", "2") });
  await prod.restart();
  expect(describeState(prod.stack().status).text).toMatch(/^held at .* 1 waiting for a window$/);
  expect(prod.takeNotifications()).toMatchObject([
    {
      commit,
      summary: expect.stringContaining("except"),
      details: ["child db: ConfigMap/db/a changed", "not in sync: web"],
    },
    {
      commit,
      event: "held",
      summary: expect.stringContaining(`child web: ${commit.slice(0, 7)} waits`),
    },
  ]);
  await prod.advancePastFreeze();
  const [last, ...others] = prod.takeNotifications();
  expect([last?.summary, last?.unchanged, others]).toEqual([
    `rolled out commit ${commit.slice(0, 7)}`,
    undefined,
    [],
  ]);
});

test("a parent's record says that a child overrode its own window", async () => {
  const web = stackDocument("web", { source: { path: "apps/web" }, windows: [FREEZE] });
  const prod = await runProd({}, { "clusters/prod/web.yaml": web });
  await prod.advanceToFreeze();
  await prod.push(app("web", "2"), "Fix\n\nLockstep-Override-Window: web");
  expect(prod.stack().rollouts.records[0]).toMatchObject({
    outcome: "succeeded",
    overrodeWindow: true,
  });
});
