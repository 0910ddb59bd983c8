import { expect, test } from "vitest";
import { pause } from "../../../../src/agent/runtime/timers.ts";
import { findChildrenToRollBack } from "../../../../src/cli/commands/rollback/children.ts";
import { describeChoice } from "../../../../src/cli/commands/rollback/output.ts";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import { readRecordedChild } from "../../../../src/core/state/records/child-record.ts";
import { chooseRollback } from "../../../../src/core/state/rollback/rollback-target.ts";
import type { RolloutRecord } from "../../../../src/core/state/status/rollout-record.ts";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import { requestRollback, setStateText } from "../../../support/agent/pins.ts";
import { runParentWithStatefulSets, workload } from "../../../support/agent/workload-parent.ts";

function app(name: string, tag: string, after?: string) {
  const annotations = after === undefined ? {} : { "lockstep.dev/after": after };
  return { [`apps/${name}/a.yaml`]: workload(name, tag, annotations) };
}

function api(tag: string) {
  return app("api", tag, "StatefulSet.apps/db/db@lockstep");
}

function describeVersions({ versions }: Pick<RolloutRecord, "versions">): readonly string[] {
  return versions
    .map(({ id, before, after }) => `${id.split("/")[1]} ${before} ${after}`)
    .toSorted();
}

/** Runs `prod` with the children `api`, `db` and `web` at 1.0.0. `api` has a version gate on `db`. */
async function runFamily(settings = {}) {
  const files = { ...api("1.0.0"), ...app("db", "1.0.0"), ...app("web", "1.0.0") };
  const agent = await runParentWithStatefulSets(files, { onFailure: {}, ...settings });
  // Requests take time, so that a rollout starts later than the one that it waited for ends.
  agent.cluster.onRequest = async () => pause(agent.clock, 20, new AbortController().signal);
  const prod = agent.stackOf("prod");
  async function release(changes: Record<string, string>, message?: string): Promise<void> {
    agent.commit(changes, message);
    await agent.wait(12_000);
  }
  function plan(options = {}) {
    const { records } = prod.rollouts;
    const request = { stack: "prod", records, reason: "", nowMs: agent.clock.now() };
    const choice = chooseRollback({ ...request, ...options });
    if (choice.kind !== "chosen") throw new Error(choice.kind);
    const states = [...agent.cluster.objects.values()].flatMap((live) => {
      const recorded = readRecordedChild(live);
      return recorded === undefined ? [] : [[recorded.name, { ...recorded, live }] as const];
    });
    const document = describeChoice("prod", choice);
    const found = findChildrenToRollBack(prod.setup.config, document, new Map(states));
    return {
      rollback: choice.rollback,
      versions: (found.children ?? []).flatMap(describeVersions).toSorted(),
      parentVersions: describeVersions(found),
    };
  }
  return {
    ...agent,
    release,
    plan,
    records: () => prod.rollouts.records,
    /** The versions of each rollout of `prod` after its first, newest first. */
    history: () => prod.rollouts.records.slice(0, -1).map(describeVersions),
    tags: () => ["api/api", "db/db", "web/web"].map(agent.tagOf),
    async rollBack(): Promise<void> {
      setStateText(agent.cluster, "prod", "rollback", JSON.stringify(plan().rollback));
      await agent.wait();
    },
  };
}

test.for([
  ["its target", [api("2.0.0"), app("db", "2.0.0")]],
  [
    "the end of a cycle",
    [api("2.0.0"), app("db", "2.0.0", "StatefulSet.apps/api/api"), app("db", "2.0.0")],
  ],
] as const)("a child that waited for %s is in the history and the plan", async ([, commits]) => {
  const agent = await runFamily();
  for (const changes of commits) await agent.release(changes);
  const downgrades = ["api 2.0.0 1.0.0", "db 2.0.0 1.0.0"];
  expect(agent.plan().versions).toEqual(downgrades);
  await agent.rollBack();
  expect(agent.tags()).toEqual(["1.0.0", "1.0.0", "1.0.0"]);
  expect(agent.history().slice(0, 2)).toEqual([downgrades, ["api 1.0.0 2.0.0", "db 1.0.0 2.0.0"]]);
});

test("a child that waited is in the history if its commit has a rollout that ended without it", async () => {
  const agent = await runFamily();
  await agent.release({ ...api("2.0.0"), ...app("web", "2.0.0") });
  await agent.release(app("db", "2.0.0"));
  expect(agent.history()).toEqual([["api 1.0.0 2.0.0", "db 1.0.0 2.0.0"], ["web 1.0.0 2.0.0"]]);
});

test("a child that waited for the target's commit stays, even without Git", async () => {
  const agent = await runFamily();
  for (const changes of [api("2.0.0"), app("db", "2.0.0"), app("web", "2.0.0")]) {
    await agent.release(changes);
  }
  expect([agent.history()[0], agent.plan().versions]).toEqual([
    ["web 1.0.0 2.0.0"],
    ["web 2.0.0 1.0.0"],
  ]);
  agent.repository("prod").error = new SourceError("unreachable", "no route to the repository");
  await agent.rollBack();
  expect(agent.tags()).toEqual(["2.0.0", "2.0.0", "1.0.0"]);
});

test("the plan omits a child that caught up with the target, and one of another repository", async () => {
  const allow = { repositories: ["https://git.example/team/*"] };
  const agent = await runFamily({ children: { folders: ["/apps/*"], from: ["lockstep"], allow } });
  const other = agent.repository("other");
  other.commit({ "a.yaml": workload("other", "1.0.0") });
  const source = { url: "https://git.example/team/other" };
  await agent.release({
    "clusters/prod/other.yaml": stackDocument("other", { source, namespace: "web" }),
  });
  await agent.editState("web", { suspendedSince: "2026-01-01T00:00:00Z" });
  await agent.release(app("web", "2.0.0"));
  await agent.release(app("db", "2.0.0"));
  expect(agent.tagOf("web/web")).toBe("1.0.0");
  await agent.editState("web", { suspendedSince: "" });
  await agent.wait();
  await agent.release(app("db", "3.0.0"));
  other.commit({ "a.yaml": workload("other", "2.0.0") });
  await agent.wait();
  expect(["web/web", "web/other"].map(agent.tagOf)).toEqual(["2.0.0", "2.0.0"]);
  expect(agent.plan().versions).toEqual(["db 3.0.0 2.0.0"]);
});

test("a child that overrode its parent's window is in the plan, and does not mark the held changes", async () => {
  // Denies rollouts from 00:18 to 00:19. The fake clock starts at 00:16:40.
  const freeze = { kind: "deny", schedule: "18 0 * * *", duration: "1m", allowOverride: true };
  const agent = await runFamily({ windows: [freeze] });
  await agent.clock.advance(18 * 60_000 - agent.clock.now());
  await agent.release(app("web", "2.0.0"), "Fix\n\nLockstep-Override-Window: web");
  await agent.release(app("db", "2.0.0"));
  expect(agent.tags()).toEqual(["1.0.0", "1.0.0", "2.0.0"]);
  await agent.wait(50_000);
  // The release of `web` is a rollout of the children only.
  expect(agent.history()).toEqual([["db 1.0.0 2.0.0"]]);
  expect(agent.records()[0]?.overrodeWindow).toBeUndefined();
  expect(agent.plan().versions).toEqual(["db 2.0.0 1.0.0", "web 2.0.0 1.0.0"]);
});

test("a child that joined a failed rollout is not in the next one", async () => {
  const agent = await runFamily();
  await agent.release(api("2.0.0"));
  await agent.deploy({ ...app("db", "2.0.0", "ConfigMap/db/late"), ...app("web", "2.0.9") });
  agent.cluster.put({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "late", namespace: "db", uid: "late", resourceVersion: "9999" },
  });
  await agent.wait();
  expect(agent.records()[0]?.outcome).toBe("failed");
  await agent.release(app("web", "3.0.0"));
  expect(agent.history().slice(0, 2)).toEqual([
    ["web 2.0.9 3.0.0"],
    ["api 1.0.0 2.0.0", "db 1.0.0 2.0.0", "web 1.0.0 2.0.9"],
  ]);
});

test("a rollback undoes a child that was resumed after its parent's rollout", async () => {
  const agent = await runFamily();
  await agent.editState("web", { suspendedSince: "2026-01-01T00:00:00Z" });
  await agent.release(app("web", "2.0.0"));
  await agent.release(app("db", "2.0.0"));
  await agent.editState("web", { suspendedSince: "" });
  await agent.wait();
  const downgrades = ["db 2.0.0 1.0.0", "web 2.0.0 1.0.0"];
  expect(agent.plan().versions).toEqual(downgrades);
  await agent.rollBack();
  expect(agent.history()[0]).toEqual(downgrades);
});

test("the plan names no version of a child that has gone back already", async () => {
  const agent = await runFamily();
  await agent.release({ ...app("db", "2.0.9"), ...app("web", "2.0.0") });
  await agent.release(app("web", "3.0.0"));
  requestRollback(agent.cluster, "web", agent.clock.now());
  await agent.wait();
  expect(agent.tags()).toEqual(["1.0.0", "2.0.9", "2.0.0"]);
  expect(agent.plan({ comparesContent: false }).parentVersions).toEqual(["db 2.0.9 1.0.0"]);
});
