import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { assess } from "../../../../src/core/state/verdict/assessment.ts";
import { FakeHookStack } from "../../../support/agent/fake-hook-stack.ts";
import {
  argoHook,
  helmHook,
  hookJob,
  runnerAccount,
} from "../../../support/manifests/hook-manifests.ts";
import {
  configMapManifest,
  deployment,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";

const PRE_INSTALL_AND_UPGRADE = helmHook("pre-install,pre-upgrade");
const EXPECT_OUT_OF_SYNC = { inSync: false };
/** The default of `gates.progressDeadline`. */
const DEADLINE_MS = 600_000;
const COMPLETE_STATUS = { conditions: [{ type: "Complete", status: "True" }] };

function app(version: number): JsonObject {
  return configMapManifest("app", { version: String(version) });
}

function secret(name: string, annotations: JsonObject): JsonObject {
  return { apiVersion: "v1", kind: "Secret", metadata: { name, annotations } };
}

function podUsing(configMapName: string): JsonObject {
  return {
    containers: [
      { name: "main", image: "tools:1", envFrom: [{ configMapRef: { name: configMapName } }] },
    ],
  };
}

// Writes are listed as `+` for a create, `~` for an update and `-` for a delete. A hook whose name
// is taken gets its phase as a suffix, as in `migrate-pre`. `passes(n)` runs one pass a second.
describe("hooks that share a name with another object", () => {
  const temporaryInstallHook = helmHook("pre-install", "hook-succeeded");

  test("a non-hook object replaces the hook of the same name: it is applied before the hook Job, and not deleted", async () => {
    const stack = new FakeHookStack();
    const hooks = [
      withMetadata(app(1), { annotations: temporaryInstallHook }),
      hookJob("setup", PRE_INSTALL_AND_UPGRADE),
    ];
    stack.commit(...hooks, app(1), secret("late", {}));
    expect(await stack.sync()).toEqual(["+configmaps/app", "+jobs/setup", "+secrets/late"]);
    expect(stack.find(app(1))).not.toHaveProperty(["metadata", "annotations", "helm.sh/hook"]);
  });

  test("a hook Job reads the hook's copy of a ConfigMap during that hook's event, and the non-hook copy otherwise", async () => {
    const stack = new FakeHookStack();
    const hooks = [
      withMetadata(app(0), { annotations: helmHook("pre-install") }),
      hookJob("migrate", PRE_INSTALL_AND_UPGRADE, { pod: podUsing("app") }),
    ];
    stack.commit(...hooks, app(1));
    expect(await stack.sync()).toEqual(expect.arrayContaining(["+jobs/migrate-pre"]));
    expect(stack.find(hookJob("migrate", {}))).toBeUndefined();
    expect(stack.find(hookJob("migrate-pre", {}))).toMatchObject({
      spec: { template: { spec: podUsing("app-pre") } },
    });
    expect(stack.find(configMapManifest("app-pre", {}))).toMatchObject({ data: { version: "0" } });
    stack.commit(...hooks, app(2));
    expect(await stack.sync()).toEqual(["~configmaps/app", "+jobs/migrate"]);
  });

  test("a hook that differs from the non-hook object of the same name is not applied, and gets a warning", async () => {
    const stack = new FakeHookStack();
    stack.commit(withMetadata(app(0), { annotations: temporaryInstallHook }), app(1));
    expect(await stack.sync()).toEqual(["+configmaps/app"]);
    expect(JSON.stringify(stack.reconciler.status.lints)).toContain("differs from the main object");
  });

  test("two hook Jobs with one name each run for their own event", async () => {
    const stack = new FakeHookStack();
    const hooks = ["post-install", "pre-upgrade"].map((event) =>
      hookJob("migrate", helmHook(event)),
    );
    stack.commit(...hooks, app(1));
    expect(await stack.sync()).toEqual(["+configmaps/app", "+jobs/migrate"]);
    stack.commit(...hooks, app(2));
    expect(await stack.sync()).toEqual(["+jobs/migrate-pre", "~configmaps/app"]);
  });

  test("two hook Secrets with one name are merged into one that serves both events", async () => {
    const stack = new FakeHookStack();
    const hooks = [
      secret("login", helmHook("post-upgrade")),
      secret("login", temporaryInstallHook),
    ];
    stack.commit(...hooks, hookJob("setup", PRE_INSTALL_AND_UPGRADE), app(1));
    expect(await stack.sync()).toEqual(["+secrets/login", "+jobs/setup", "+configmaps/app"]);
  });
});

describe("a post hook that a workload's pods need in order to become ready", () => {
  const migrate = hookJob("migrate", helmHook("post-install,post-upgrade"));
  const web = deployment("web");

  test("starts during an install once the workload has made no progress for 30 seconds", async () => {
    const stack = new FakeHookStack();
    stack.commit(web, migrate);
    await stack.passes(20);
    stack.setStatus(stack.find(web), { observedGeneration: 1, replicas: 1 });
    await stack.passes(29);
    expect(stack.writes()).toEqual(["+deployments/web"]);
    expect((await stack.reconciler.pass()).requeueAtMs).toBe(stack.clock.now() + 2_000);
    await stack.passes(2);
    expect(stack.writes()).toEqual(["+jobs/migrate"]);
  });

  test("keeps `lockstep sync` waiting for the hook, although the workload has stalled", async () => {
    const stack = new FakeHookStack(["gates: { progressDeadline: 10s }"]);
    stack.commit(web, migrate);
    await stack.passes(15);
    expect(stack.reconciler.status.objects[0]?.phase).toBe("Stalled");
    expect(assess(stack.reconciler.status).isQuiescent).toBe(false);
  });

  test("starts although a commit interrupts the install", async () => {
    const stack = new FakeHookStack();
    stack.commit(web, migrate, app(1));
    await stack.passes(5);
    stack.commit(web, migrate, app(2));
    await stack.passes(40);
    expect(stack.writes()).toContain("+jobs/migrate");
  });

  test("keeps waiting during an upgrade, and the status suggests helm.wait: false", async () => {
    const stack = new FakeHookStack();
    stack.commit(app(1));
    await stack.sync();
    stack.commit(app(1), web, migrate);
    await stack.passes(40);
    expect(stack.writes()).toEqual(["+deployments/web"]);
    expect(JSON.stringify(stack.reconciler.status)).toContain("helm.wait: false");
  });

  test("starts at once with helm.wait: false", async () => {
    const stack = new FakeHookStack(["helm: { wait: false }"]);
    stack.commit(app(1));
    await stack.sync();
    stack.commit(app(1), web, migrate);
    await stack.passes(2);
    expect(stack.writes()).toEqual(["+deployments/web", "+jobs/migrate"]);
  });

  test.each([
    ["is an Argo CD hook", argoHook("PostSync")],
    [
      "names the workload in lockstep.dev/after",
      { ...helmHook("post-install"), "lockstep.dev/after": "Deployment.apps/web" },
    ],
  ])("keeps waiting if it %s", async (_, annotations) => {
    const stack = new FakeHookStack(["helm: { wait: false }"]);
    stack.commit(web, hookJob("migrate", annotations));
    await stack.passes(40);
    expect(stack.writes()).toEqual(["+deployments/web"]);
  });
});

/** A stack whose hook `migrate` has just been created, and never finishes. */
async function openWithHangingHook(
  annotations: JsonObject,
  config: readonly string[] = [],
  activePods = 0,
): Promise<FakeHookStack> {
  const stack = new FakeHookStack(config);
  const job = hookJob("migrate", annotations);
  stack.commit(job, app(1));
  await stack.reconciler.source.fetch();
  await stack.reconciler.pass();
  stack.startJob(job);
  stack.setStatus(stack.find(job), { active: activePods });
  await stack.passes(1);
  stack.writes();
  return stack;
}

// Columns: title, the hanging hook's annotations, the hook in the new commit, that hook's name.
const NEWER_COMMITS = [
  [
    "changes the hook",
    PRE_INSTALL_AND_UPGRADE,
    hookJob("migrate", PRE_INSTALL_AND_UPGRADE, { tag: "2" }),
    "migrate",
  ],
  [
    "renames the hook",
    PRE_INSTALL_AND_UPGRADE,
    hookJob("migrate-2", PRE_INSTALL_AND_UPGRADE),
    "migrate-2",
  ],
  [
    "changes only a non-hook object",
    helmHook("pre-install"),
    hookJob("migrate", helmHook("pre-install")),
    "migrate",
  ],
] as const;

describe("a hook whose pod runs past the deadline", () => {
  test.each(NEWER_COMMITS)(
    "is awaited by a commit that %s, until it is deleted",
    async (_, annotations, fixedHook, name) => {
      const stack = await openWithHangingHook(annotations, [], 1);
      stack.commit(fixedHook, app(2));
      await stack.passes(1);
      await stack.clock.advance(2 * DEADLINE_MS);
      expect(await stack.sync(EXPECT_OUT_OF_SYNC)).toEqual([]);
      expect(JSON.stringify(stack.reconciler.status)).toContain(
        "kubectl delete job migrate -n shop",
      );
      stack.restart();
      expect(await stack.sync(EXPECT_OUT_OF_SYNC)).toEqual([]);
      stack.delete(hookJob("migrate", annotations));
      expect(await stack.sync()).toEqual([`+jobs/${name}`, "+configmaps/app"]);
    },
  );

  test("holds its renamed successor, even if pruning is off", async () => {
    const stack = await openWithHangingHook(
      PRE_INSTALL_AND_UPGRADE,
      ["prune: { enabled: false }"],
      1,
    );
    stack.commit(hookJob("migrate-2", PRE_INSTALL_AND_UPGRADE), app(1));
    await stack.clock.advance(2 * DEADLINE_MS);
    expect(await stack.sync(EXPECT_OUT_OF_SYNC)).toEqual([]);
  });
});

describe("a hook that gets no pod", () => {
  test.each(NEWER_COMMITS)(
    "is replaced at the deadline by a commit that %s",
    async (_, annotations, fixedHook, name) => {
      const stack = await openWithHangingHook(annotations);
      stack.commit(fixedHook, app(2));
      await stack.passes(1);
      await stack.clock.advance(DEADLINE_MS - 20_000);
      expect(await stack.sync(EXPECT_OUT_OF_SYNC)).toEqual([]);
      stack.restart();
      expect(await stack.sync()).toEqual(["-jobs/migrate", `+jobs/${name}`, "+configmaps/app"]);
    },
  );

  test("is left alone without a newer commit", async () => {
    const stack = await openWithHangingHook(PRE_INSTALL_AND_UPGRADE);
    await stack.clock.advance(2 * DEADLINE_MS);
    expect(await stack.sync(EXPECT_OUT_OF_SYNC)).toEqual([]);
  });

  test("does not block its renamed successor past the deadline, even if pruning is off", async () => {
    const stack = await openWithHangingHook(PRE_INSTALL_AND_UPGRADE, ["prune: { enabled: false }"]);
    stack.commit(hookJob("migrate-2", PRE_INSTALL_AND_UPGRADE), app(1));
    await stack.clock.advance(DEADLINE_MS);
    expect(await stack.sync()).toEqual(["+jobs/migrate-2", "+configmaps/app"]);
  });
});

describe("a chart whose output differs between Helm revisions", () => {
  test("each hook runs once, and install-only objects survive", async () => {
    const stack = new FakeHookStack(["prune: { allowKinds: [PersistentVolumeClaim] }"]);
    const annotations = helmHook("pre-install");
    stack.commit(
      secret("login", helmHook("pre-install", "hook-succeeded")),
      secret("key", PRE_INSTALL_AND_UPGRADE),
      configMapManifest("identity", {}, { annotations }),
      { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: { name: "data", annotations } },
      hookJob("setup", annotations),
      app(1),
    );
    await stack.passes(8);
    expect(stack.writes()).toContain("+configmaps/app");
    stack.commit(hookJob("migrate-2", helmHook("pre-upgrade")), app(2));
    expect(await stack.sync()).toEqual(["+jobs/migrate-2", "~configmaps/app", "-jobs/setup"]);
    stack.commit(hookJob("migrate-3", helmHook("pre-upgrade")), app(3));
    expect(await stack.sync()).toEqual(["+jobs/migrate-3", "~configmaps/app", "-jobs/migrate-2"]);
  });

  test.each([
    ["a claim", { persistentVolumeClaim: { claimName: "data" } }, []],
    ["no claim", { emptyDir: {} }, ["-deployments/db"]],
  ])(
    "a removed upgrade hook with %s is pruned only if it holds no data",
    async (_, volume, writes) => {
      const stack = new FakeHookStack();
      const metadata = { name: "db", annotations: PRE_INSTALL_AND_UPGRADE };
      const spec = { template: { spec: { volumes: [{ name: "data", ...volume }] } } };
      stack.commit({ apiVersion: "apps/v1", kind: "Deployment", metadata, spec }, app(1));
      await stack.passes(4);
      stack.writes();
      stack.commit(app(1));
      expect(await stack.sync()).toEqual(writes);
    },
  );

  test("a hook that is removed and added again with the same content runs again", async () => {
    const stack = new FakeHookStack(["prune: { enabled: false }"]);
    stack.commit(hookJob("migrate", PRE_INSTALL_AND_UPGRADE), app(1));
    await stack.sync();
    stack.commit(app(2));
    await stack.sync();
    stack.commit(hookJob("migrate", PRE_INSTALL_AND_UPGRADE), app(1));
    expect(await stack.sync()).toEqual(["-jobs/migrate", "+jobs/migrate", "~configmaps/app"]);
  });

  test("hooks of earlier revisions do not count towards the prune limit", async () => {
    const stack = new FakeHookStack(["prune: { limit: { objects: 1, percent: 1 } }"]);
    stack.commit(
      ...runnerAccount(PRE_INSTALL_AND_UPGRADE),
      hookJob("migrate", PRE_INSTALL_AND_UPGRADE),
      app(1),
    );
    await stack.sync();
    stack.commit(app(1));
    // The Job, the ServiceAccount, the Role and the RoleBinding are deleted.
    expect(await stack.sync()).toHaveLength(4);
  });

  test("a non-hook Job is pruned only when it has finished", async () => {
    const stack = new FakeHookStack();
    const job = hookJob("import-1", {});
    stack.commit(job, app(1));
    await stack.reconciler.source.fetch();
    await stack.reconciler.pass();
    stack.startJob(job);
    stack.writes();
    stack.commit(hookJob("import-2", {}), app(1));
    await stack.clock.advance(2 * DEADLINE_MS);
    expect(await stack.sync(EXPECT_OUT_OF_SYNC)).toEqual(["+jobs/import-2"]);
    stack.setStatus(stack.find(job), COMPLETE_STATUS);
    expect(await stack.sync()).toEqual(["-jobs/import-1"]);
  });
});
