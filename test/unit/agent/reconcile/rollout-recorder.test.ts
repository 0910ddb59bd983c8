import { describe, expect, test } from "vitest";
import { suspendStack } from "../../../../src/agent/operations/controls.ts";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { parseRollouts } from "../../../../src/core/state/records/rollout-history.ts";
import { isGoodRollout } from "../../../../src/core/state/status/rollout-record.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import type { FakeCluster } from "../../../support/agent/fake-cluster.ts";
import { FakeHookStack } from "../../../support/agent/fake-hook-stack.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { dataObject } from "../../../support/agent/flux-inputs.ts";
import { argoHook, hookJob } from "../../../support/manifests/hook-manifests.ts";
import { configMapManifest } from "../../../support/manifests/kube-manifests.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const OUT_OF_SYNC = { inSync: false };

function storedRollouts(cluster: FakeCluster, stack = "shop") {
  const state = cluster.objects.get(keyFrom(`ConfigMap/agents/lockstep-${stack}`));
  return parseRollouts(textAt(state, "data", "rollouts"));
}

/** The stored rollouts, newest first, each as `<number> <trigger> <outcome>`. */
function outcomes(cluster: FakeCluster, stack?: string): readonly string[] {
  return storedRollouts(cluster, stack).map(
    (each) => `${each.number} ${each.trigger} ${each.outcome}`,
  );
}

function app(version: number): JsonObject {
  return configMapManifest("app", { version: String(version) });
}

/** A Job that runs until the test gives it a status. */
function job(name: string, tag: string): JsonObject {
  const template = { spec: { containers: [{ name: "main", image: `example/job:${tag}` }] } };
  const spec = { suspend: true, template };
  return { apiVersion: "batch/v1", kind: "Job", metadata: { name }, spec };
}

function endJob(stack: FakeHookStack, manifest: JsonObject, type: "Complete" | "Failed"): void {
  stack.setStatus(stack.find(manifest), { conditions: [{ type, status: "True" }] });
}

function reject(cluster: FakeCluster, pattern: RegExp): void {
  cluster.onRequest = (line) => {
    if (pattern.test(line)) throw new ClusterError("invalid", "denied by policy");
  };
}

async function openInstalled(): Promise<FakeHookStack> {
  const stack = new FakeHookStack();
  stack.commit(app(1));
  await stack.sync();
  return stack;
}

describe("a stack", () => {
  test("records a change, but not a revert, a restart or a commit that changes nothing", async () => {
    const stack = await openInstalled();
    stack.patch(app(1), { data: { version: "edited" } });
    await stack.sync();
    stack.delete(app(1));
    // This commit only changes the order of the keys.
    stack.commit({ data: {}, ...app(1) });
    await stack.sync();
    stack.restart();
    await stack.sync();
    stack.commit(app(2));
    await stack.sync();
    expect(outcomes(stack.cluster)).toEqual(["2 commit succeeded", "1 commit succeeded"]);
    expect(storedRollouts(stack.cluster)[0]).toMatchObject({
      commit: stack.reconciler.status.revision,
      author: "someone",
    });
  });

  test("records a change that is written by restoring a deleted object", async () => {
    const stack = await openInstalled();
    stack.delete(app(1));
    stack.commit(app(2));
    await stack.sync();
    expect(outcomes(stack.cluster)).toEqual(["2 commit succeeded", "1 commit succeeded"]);
  });

  test("stores the record and the start of a hook before the first write", async () => {
    const stack = await openInstalled();
    const recordsAtWrites: unknown[] = [];
    stack.cluster.onRequest = (line) => {
      if (/^apply \S+\/shop\//.test(line)) recordsAtWrites.push(storedRollouts(stack.cluster)[0]);
    };
    stack.commit(app(2), hookJob("migrate", argoHook("PreSync")));
    await stack.sync();
    const startedRecord = { number: 2, outcome: "in-progress", startedHooks: true };
    expect(recordsAtWrites).toMatchObject([startedRecord, startedRecord]);
  });

  test.each([1, 2, 3, 4, 5, 6, 7, 8])(
    "keeps one record after a kill at request %i",
    async (failingRequest) => {
      const stack = await openInstalled();
      stack.commit(app(2), configMapManifest("other", {}));
      let count = 0;
      stack.cluster.onRequest = () => {
        count += 1;
        if (count >= failingRequest) throw new ClusterError("unreachable", "killed");
      };
      await stack.passes(2);
      stack.cluster.onRequest = () => undefined;
      stack.restart();
      await stack.sync();
      expect(outcomes(stack.cluster)).toEqual(["2 commit succeeded", "1 commit succeeded"]);
    },
  );

  test("records the versions, the cause and the held objects of a failed rollout, and drops the cause when it recovers", async () => {
    const stack = await openInstalled();
    const annotations = { "lockstep.dev/after": "Job.batch/load" };
    stack.commit(job("load", "2.0"), configMapManifest("app", { version: "2" }, { annotations }));
    await stack.sync(OUT_OF_SYNC);
    endJob(stack, job("load", "2.0"), "Failed");
    await stack.sync(OUT_OF_SYNC);
    expect(storedRollouts(stack.cluster)[0]).toMatchObject({
      outcome: "failed",
      cause: expect.stringContaining("Job.batch/shop/load: "),
      held: ["ConfigMap/shop/app"],
      versions: [{ id: "Job.batch/shop/load", before: null, after: "2.0" }],
    });
    endJob(stack, job("load", "2.0"), "Complete");
    await stack.sync();
    expect(outcomes(stack.cluster)).toEqual(["2 commit succeeded", "1 commit succeeded"]);
    expect(storedRollouts(stack.cluster)[0]).not.toHaveProperty("cause");
  });

  test("records the version and the Secret of a held change only once they are written", async () => {
    const stack = await openInstalled();
    const annotations = { "lockstep.dev/after": "Job.batch/load" };
    function secret(password: string): JsonObject {
      const metadata = { name: "db", annotations };
      return { apiVersion: "v1", kind: "Secret", metadata, data: { password: btoa(password) } };
    }
    stack.create(secret("old"));
    const heldJob = { ...job("next", "2.0"), metadata: { name: "next", annotations } };
    stack.commit(app(1), job("load", "2.0"), heldJob, secret("new"));
    await stack.sync(OUT_OF_SYNC);
    expect(storedRollouts(stack.cluster)[0]?.versions).toMatchObject([
      { id: "Job.batch/shop/load" },
    ]);
    expect(storedRollouts(stack.cluster)[0]).not.toHaveProperty("secrets");
    endJob(stack, job("load", "2.0"), "Complete");
    await stack.sync(OUT_OF_SYNC);
    expect(storedRollouts(stack.cluster)[0]).toMatchObject({
      versions: [{ id: "Job.batch/shop/load" }, { id: "Job.batch/shop/next", after: "2.0" }],
      secrets: ["Secret/shop/db"],
    });
  });

  test("continues a rollout across a commit that changes nothing, and ends it at one that does", async () => {
    const stack = await openInstalled();
    const annotations = { "lockstep.dev/after": "Job.batch/load" };
    const objects = [job("load", "2.0"), configMapManifest("app", {}, { annotations })];
    stack.commit(...objects);
    await stack.sync(OUT_OF_SYNC);
    stack.commit(...objects.toReversed());
    endJob(stack, job("load", "2.0"), "Complete");
    await stack.sync();
    stack.commit(...objects, job("slow", "1.0"));
    await stack.sync(OUT_OF_SYNC);
    stack.commit(...objects, job("slow", "1.0"), configMapManifest("other", {}));
    await stack.sync(OUT_OF_SYNC);
    expect(outcomes(stack.cluster).slice(0, 3)).toEqual([
      "4 commit in-progress",
      "3 commit superseded",
      "2 commit succeeded",
    ]);
  });

  test("keeps a rejected commit recorded as failed when a Git revert of it needs no write", async () => {
    const stack = await openInstalled();
    reject(stack.cluster, /^dry-run ConfigMap\/shop/);
    stack.commit(app(2));
    await stack.sync(OUT_OF_SYNC);
    stack.cluster.onRequest = () => undefined;
    stack.commit(app(1));
    await stack.sync();
    expect(outcomes(stack.cluster).slice(0, 2)).toEqual(["3 commit succeeded", "2 commit failed"]);
    expect(storedRollouts(stack.cluster)[1]?.cause).toContain("denied by policy");
  });

  test("keeps the last good rollout through more failures than the history holds", async () => {
    const stack = await openInstalled();
    reject(stack.cluster, /^dry-run ConfigMap\/shop/);
    for (let version = 2; version <= 25; version += 1) {
      stack.commit(app(version));
      await stack.passes(2);
    }
    expect(outcomes(stack.cluster)).toHaveLength(20);
    expect(outcomes(stack.cluster).slice(-2)).toEqual(["7 commit failed", "1 commit succeeded"]);
  });

  test("masks a secret in the versions and the cause", async () => {
    const secret = "s3cr3t-t0ken-value";
    const stack = new FakeHookStack(["substitute: { from: [{ kind: Secret, name: vars }] }"]);
    stack.create(dataObject("Secret", "vars", { TOKEN: secret }));
    stack.cluster.onRequest = (line) => {
      if (line.startsWith("apply Job")) throw new ClusterError("invalid", `bad tag ${secret}`);
    };
    stack.commit(job("load", "1.0.0-${TOKEN}"));
    await stack.sync(OUT_OF_SYNC);
    expect(storedRollouts(stack.cluster)).toMatchObject([
      { cause: expect.stringContaining("bad tag"), versions: [{ id: "Job.batch/shop/load" }] },
    ]);
    expect(JSON.stringify(storedRollouts(stack.cluster))).not.toContain(secret);
  });

  test("records the current revision as a baseline if the state, from an earlier release, has no rollouts", async () => {
    const stack = await openInstalled();
    stack.patchState({ data: { rollouts: "" } });
    stack.restart();
    expect(await stack.sync()).toEqual([]);
    // The trigger `found` means that the stack was already in sync when the history began.
    expect(outcomes(stack.cluster)).toEqual(["1 found succeeded"]);
  });

  test("records nothing while it is suspended or only observes", async () => {
    const stack = await openInstalled();
    await suspendStack(stack.reconciler, { reason: "", since: "", until: "" });
    stack.commit(app(2));
    await stack.sync(OUT_OF_SYNC);
    expect(outcomes(stack.cluster)).toEqual(["1 commit succeeded"]);
    const observer = new FakeHookStack(["mode: observe"]);
    observer.commit(app(1));
    await observer.sync(OUT_OF_SYNC);
    expect(outcomes(observer.cluster)).toEqual([]);
  });
});

describe("a parent", () => {
  const APPS = {
    "apps/a/x.yaml": configMapText("x", "1"),
    "apps/b/x.yaml": configMapText("x", "1"),
  };

  test("records the commits that change a child, and no others", async () => {
    const agent = await runParent(APPS);
    const commit = await agent.push({ "apps/a/x.yaml": configMapText("x", "2") }, "Raise a\n\nWhy");
    await agent.push({ "apps/a/x.yaml": `# A comment\n${configMapText("x", "2")}` });
    await agent.restart({ "README.md": "" });
    expect(outcomes(agent.cluster, "prod")).toEqual(["2 commit succeeded", "1 commit succeeded"]);
    expect(storedRollouts(agent.cluster, "prod")[0]).toMatchObject({ commit, subject: "Raise a" });
    expect(outcomes(agent.cluster, "a")).toHaveLength(2);
    expect(outcomes(agent.cluster, "b")).toHaveLength(1);
  });

  test("records a failed rollout when its child fails, and does not count that commit as good after a Git revert", async () => {
    const agent = await runParent(APPS);
    reject(agent.cluster, /^dry-run ConfigMap\/a\//);
    await agent.push({ "apps/a/x.yaml": configMapText("x", "2") });
    await agent.push({ "apps/b/x.yaml": configMapText("x", "2") });
    agent.cluster.onRequest = () => undefined;
    await agent.push({ "apps/a/x.yaml": configMapText("x", "1") });
    expect(outcomes(agent.cluster, "prod").slice(0, 3)).toEqual([
      "4 commit succeeded",
      "3 commit succeeded",
      "2 commit failed",
    ]);
    expect(storedRollouts(agent.cluster, "prod").map(isGoodRollout)).toEqual([
      true,
      false,
      false,
      true,
    ]);
    expect(storedRollouts(agent.cluster, "prod")[2]?.cause).toMatch(/^stack a: .*denied by policy/);
  });

  test("names the commit that changed its own failing object, and fails no later commit for a child", async () => {
    const agent = await runParent(APPS);
    reject(agent.cluster, /^(dry-run|apply) ConfigMap\/\w+\/own/);
    const bad = await agent.push({ "clusters/prod/own.yaml": configMapText("own", "1") });
    const commit = await agent.push({ "apps/b/x.yaml": configMapText("x", "2") });
    expect(storedRollouts(agent.cluster, "prod").slice(0, 2)).toMatchObject([
      { commit, outcome: "succeeded", partial: true },
      { commit: bad, outcome: "failed" },
    ]);
  });

  test("records the hooks and versions of its children, and does not carry them over to the next commit", async () => {
    const agent = await runParent(APPS);
    const hook = JSON.stringify(hookJob("migrate", argoHook("PreSync")));
    await agent.push({ "apps/a/hook.yaml": hook, "apps/b/j.yaml": JSON.stringify(job("j", "3")) });
    await agent.push({ "apps/b/x.yaml": configMapText("x", "2") });
    const [later, earlier] = storedRollouts(agent.cluster, "prod");
    expect(earlier).toMatchObject({
      outcome: "superseded",
      startedHooks: true,
      versions: [{ id: "Job.batch/b/j", before: null, after: "3" }],
    });
    expect(later).toMatchObject({ outcome: "in-progress", versions: [] });
    expect(later).not.toHaveProperty("startedHooks");
  });
});
