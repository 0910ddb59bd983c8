import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { conditionStatus } from "../../../../src/core/rollout/status-fields.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { requireFeature } from "../../../support/cluster/server-features.ts";
import {
  argoHook,
  helmHook,
  hookJob,
  runnerAccount,
} from "../../../support/manifests/hook-manifests.ts";
import { statefulSet } from "../../../support/manifests/immutable-objects.ts";
import {
  addressIn,
  configMapManifest,
  deployment,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { HookStack } from "../../../support/stack/hook-stack.ts";
import { passUntil, runPasses } from "../../../support/stack/stack-helpers.ts";

const PRE_SYNC = argoHook("PreSync");
const MIGRATE = hookJob("migrate", PRE_SYNC);
const SUSPENDED = { spec: { suspend: true } };
const RESUMED = { spec: { suspend: false } };
const WITH_SIDECAR = {
  initContainers: [{ name: "proxy", image: "proxy:1", restartPolicy: "Always" }],
};
const NOT_IN_SYNC = { inSync: false };
/**
 * The writes when the hook runs again. In this file, `+` is a create, `~` an update and `-` a
 * delete.
 */
const RERUN_WRITES = ["-jobs/migrate", "+jobs/migrate", "~configmaps/app"];

function app(version: number): JsonObject {
  return configMapManifest("app", { version: String(version) });
}

function secret(value: string, annotations: JsonObject = {}): JsonObject {
  return {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "login", annotations },
    stringData: { value },
  };
}

async function untilComplete(stack: HookStack, job: JsonObject): Promise<void> {
  await eventually(
    "the Job completes",
    async () => conditionStatus((await stack.find(job)) ?? {}, "Complete") === "True",
  );
}

describeReal("hook order", () => {
  test.concurrent.for(
    sampleRows(
      // The tool, and the annotations of its hooks before and after the sync.
      [
        ["Argo CD", PRE_SYNC, argoHook("PostSync")],
        ["Helm", helmHook("pre-install"), helmHook("post-install")],
      ] as const,
      ([tool]) => tool === "Argo CD",
    ),
  )("%s: each phase waits until the one before has finished", async ([, pre, post], context) => {
    const stack = await HookStack.open(context);
    const web = deployment("web", { spec: { minReadySeconds: 1 } });
    const announce = hookJob("announce", post);
    await stack.commit(hookJob("migrate", pre, SUSPENDED), web, announce);
    await runPasses(stack.agent, 3);
    expect(await stack.writes()).toEqual(["+jobs/migrate"]);
    await stack.patch(MIGRATE, RESUMED);
    await passUntil(
      stack.agent,
      "the post hook starts",
      ({ objects }) => objects.at(-1)?.action === "apply",
    );
    expect(await stack.find(web)).toMatchObject({ status: { availableReplicas: 1 } });
    expect(await stack.sync()).toEqual(["+deployments/web", "+jobs/announce"]);
  });

  test.concurrent("a Pod hook opens the gate when it has succeeded, not when it is ready", async (context) => {
    const stack = await HookStack.open(context);
    const spec = { restartPolicy: "Never", containers: [{ name: "main", image: "tools:1" }] };
    const pod = {
      apiVersion: "v1",
      kind: "Pod",
      metadata: { name: "check", annotations: PRE_SYNC },
      spec,
    };
    await stack.commit(pod, app(1));
    await eventually("the Pod is ready", async () => {
      await stack.agent.pass();
      return conditionStatus((await stack.find(pod)) ?? {}, "Ready") === "True";
    });
    await runPasses(stack.agent, 2);
    expect(await stack.writes()).toEqual(["+pods/check"]);
    await admin().patch(
      addressIn(stack.agent.namespace, pod),
      { merge: { status: { phase: "Succeeded" } } },
      { subresource: "status" },
    );
    expect(await stack.sync()).toEqual(["+configmaps/app"]);
  });
});

function workloadsWith(version: string): readonly JsonObject[] {
  const labels = { app: "web", version };
  const template = {
    metadata: { labels },
    spec: { containers: [{ name: "web", image: "web:1" }] },
  };
  const web = deployment("web", { spec: { selector: { matchLabels: labels }, template } });
  return [web, statefulSet("db", { serviceName: `db-${version}` })];
}

describeReal("a pre-hook's work", () => {
  test.concurrent("a Deployment and a StatefulSet that it deletes return with their new immutable fields", async (context) => {
    const stack = await HookStack.open(context);
    const worker = deployment("worker");
    const [web = {}, db = {}] = workloadsWith("1");
    await stack.commit(web, db, worker);
    await stack.sync();
    const stop = hookJob("stop", helmHook("pre-upgrade"), SUSPENDED);
    await stack.commit(stop, ...workloadsWith("2"), worker);
    await runPasses(stack.agent, 2);
    await stack.delete(web);
    await admin().delete(addressIn(stack.agent.namespace, db), { propagationPolicy: "Orphan" });
    await stack.patch(worker, { spec: { replicas: 0 } });
    await stack.restart();
    await passUntil(stack.agent, "all three are reported", ({ drift }) => drift.length === 3);
    expect(await stack.writes()).toEqual(["+jobs/stop"]);
    await stack.patch(stop, RESUMED);
    expect((await stack.sync()).toSorted()).toEqual([
      "+deployments/web",
      "+statefulsets/db",
      "~deployments/worker",
    ]);
    expect(await stack.find(web)).toHaveProperty("spec.selector.matchLabels.version", "2");
  });
});

describeReal("hook runs", () => {
  test.concurrent("a hook runs again when the hook or a main object changes, and the plan shows the rerun", async (context) => {
    const stack = await HookStack.open(context);
    await stack.commit(MIGRATE, app(1));
    await stack.sync();
    await stack.commit(MIGRATE, app(2));
    expect((await stack.agent.preview()).objects).toMatchObject([
      { action: "recreate", conditions: [{ type: "Hook" }] },
      { action: "hold", blockers: [{ origin: "hook:pre" }] },
    ]);
    expect(await stack.sync()).toEqual(RERUN_WRITES);
    await stack.commit(hookJob("migrate", PRE_SYNC, { tag: "2" }), app(3));
    expect(await stack.sync()).toEqual(RERUN_WRITES);
    await stack.commit(MIGRATE, app(3));
    expect(await stack.sync()).toEqual(RERUN_WRITES.slice(0, 2));
    expect(stack.agent.reconciler.status.drift).toEqual([]);
  });

  test.concurrent("an unrelated commit, a deleted Job, drift and a changed Secret run no hook", async (context) => {
    const stack = await HookStack.open(context);
    const pod = {
      containers: [{ name: "web", image: "web:1", envFrom: [{ secretRef: { name: "login" } }] }],
    };
    await stack.create(secret("a"));
    await stack.commit(
      MIGRATE,
      app(1),
      withMetadata(deployment("web", { pod }), { annotations: { "lockstep.dev/restart": "on" } }),
    );
    await stack.sync();
    await stack.agent.commit({ "README.md": "text" });
    await stack.delete(MIGRATE);
    await stack.patch(app(1), app(9));
    await stack.patch(secret("a"), secret("b"));
    await stack.restart();
    expect((await stack.sync()).toSorted()).toEqual(["~configmaps/app", "~deployments/web"]);
  });

  test.concurrent("a Job with a TTL that finishes while the agent is down runs once", async (context) => {
    const stack = await HookStack.open(context);
    await stack.commit(
      hookJob("migrate", PRE_SYNC, { spec: { ttlSecondsAfterFinished: 0 } }),
      app(1),
    );
    await stack.agent.pass();
    await untilComplete(stack, MIGRATE);
    await stack.restart();
    expect(await stack.sync()).toEqual(["+jobs/migrate", "+configmaps/app", "-jobs/migrate"]);
    await stack.restart();
    expect(await stack.sync()).toEqual([]);
  });
});

describeReal("hook failures", () => {
  test.concurrent("a failed hook holds changes and pruning, even after its Job is deleted, until a retry or a fix", async (context) => {
    const stack = await HookStack.open(context);
    await stack.commit(app(1), secret("a"));
    await stack.sync();
    await stack.commit(
      hookJob("migrate", argoHook("PreSync", "HookFailed"), { tag: "fail-1" }),
      app(2),
    );
    expect(await stack.sync(NOT_IN_SYNC)).toEqual(["+jobs/migrate", "-jobs/migrate"]);
    await stack.restart();
    expect(await stack.sync(NOT_IN_SYNC)).toEqual([]);
    await stack.patchState({ metadata: { annotations: { "lockstep.dev/retry-hooks": "1" } } });
    await passUntil(
      stack.agent,
      "the retry starts",
      ({ objects }) => objects[0]?.phase !== "Stalled",
    );
    expect(await stack.sync(NOT_IN_SYNC)).toEqual(["+jobs/migrate", "-jobs/migrate"]);
    await stack.commit(MIGRATE, app(2));
    expect(await stack.sync()).toEqual(["+jobs/migrate", "~configmaps/app", "-secrets/login"]);
  });

  test.concurrent.for(
    sampleRows(
      [
        { tag: "broken-1", pod: WITH_SIDECAR },
        { tag: "broken-1" },
        { pod: { nodeSelector: { pool: "none" } } },
      ],
      (fault) => "tag" in fault && "pod" in fault,
    ),
  )("a commit replaces an install hook whose pod cannot start: %j", async (fault, context) => {
    if (fault.pod === WITH_SIDECAR) requireFeature("SidecarContainers", context.skip);
    const stack = await HookStack.open(context);
    await stack.commit(hookJob("migrate", helmHook("pre-install"), fault), app(1));
    await stack.agent.pass();
    await stack.commit(hookJob("migrate", helmHook("pre-install")), app(1));
    expect(await stack.sync()).toEqual([
      "+jobs/migrate",
      "-jobs/migrate",
      "+jobs/migrate",
      "+configmaps/app",
    ]);
  });

  test.concurrent("a failed hook names its pod and the exit of its main container", async (context) => {
    requireFeature("SidecarContainers", context.skip);
    const stack = await HookStack.open(context);
    await stack.commit(hookJob("migrate", PRE_SYNC, { tag: "fail-1", pod: WITH_SIDECAR }), app(1));
    const { objects } = await passUntil(stack.agent, "the hook has failed", (status) =>
      status.objects.some(({ cause }) => cause?.message.includes("The hook failed")),
    );
    expect(objects.find(({ cause }) => cause !== undefined)?.cause).toMatchObject({
      pod: expect.stringMatching(/^migrate-/),
      container: "main",
      lastExit: { code: 1, reason: "Error" },
    });
  });
});

describeReal("hooks that would wait forever", () => {
  test.concurrent("a new commit replaces a hook Job that has exceeded the progress deadline", async (context) => {
    const stack = await HookStack.open(context, { config: ["gates: { progressDeadline: 2s }"] });
    await stack.commit(hookJob("migrate", PRE_SYNC, SUSPENDED), app(1));
    await stack.agent.pass();
    await stack.commit(hookJob("renamed", PRE_SYNC), app(1));
    await passUntil(stack.agent, "the stack is in sync", ({ inSync }) => inSync);
    expect(await stack.writes()).toEqual([
      "+jobs/migrate",
      "-jobs/migrate",
      "+jobs/renamed",
      "+configmaps/app",
    ]);
  });

  test.concurrent.for(
    sampleRows([["helm: { wait: false }"], ["helm: {}"]] as const, ([configLine]) =>
      configLine.includes("wait"),
    ),
  )(
    "with %s, a post-install hook starts although the pods crash",
    { timeout: 90_000 },
    async ([configLine], context) => {
      const stack = await HookStack.open(context, { config: [configLine] });
      const pod = { containers: [{ name: "web", image: "web:crash-1" }] };
      await stack.commit(deployment("web", { pod }), hookJob("migrate", helmHook("post-install")));
      // By default, the hook starts only after the pods have made no progress for 30 seconds.
      await stack.agent.sync(configLine.includes("wait") ? 25_000 : 60_000);
      expect(await stack.writes()).toEqual(["+deployments/web", "+jobs/migrate"]);
    },
  );
});

describeReal("a stack whose objects were all deleted", () => {
  test.concurrent.for([
    // The title, whether a claim survived, and the expected writes.
    ["runs its install hook again", false, ["+jobs/setup", "+statefulsets/db", "-jobs/setup"]],
    ["is restored without its install hook if a claim survived", true, ["+statefulsets/db"]],
  ] as const)("%s", async ([, hasClaim, writes], context) => {
    const stack = await HookStack.open(context);
    const claim = {
      apiVersion: "v1",
      kind: "PersistentVolumeClaim",
      metadata: { name: "data-db-0" },
      spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
    };
    const volumeClaimTemplates = [{ metadata: { name: "data" }, spec: claim.spec }];
    const database = {
      ...deployment("db", { spec: { replicas: 0, serviceName: "db", volumeClaimTemplates } }),
      kind: "StatefulSet",
    };
    await stack.commit(hookJob("setup", helmHook("pre-install", "hook-succeeded")), database);
    await stack.sync();
    if (hasClaim) await stack.create(claim);
    await stack.delete(database);
    await stack.restart();
    expect(await stack.sync()).toEqual(writes);
  });
});

describeReal("hook permissions", () => {
  test.concurrent("the hooks' ServiceAccount and role are created before the first Job and deleted after the last", async (context) => {
    const stack = await HookStack.open(context);
    const pod = { serviceAccountName: "runner" };
    const hooks = [
      ...runnerAccount(
        helmHook("pre-install,pre-upgrade,post-install,post-upgrade", "hook-succeeded"),
      ),
      hookJob("create", helmHook("pre-install,pre-upgrade", "hook-succeeded"), { pod }),
      hookJob("patch", helmHook("post-install,post-upgrade", "hook-succeeded"), { pod }),
    ];
    async function rollOut(version: number, appWrite: string): Promise<void> {
      await stack.commit(...hooks, app(version));
      const writes = await stack.sync();
      // The first three writes create the ServiceAccount, the Role and the RoleBinding.
      expect(writes.slice(3, 7)).toEqual(["+jobs/create", appWrite, "-jobs/create", "+jobs/patch"]);
      expect(writes.slice(7).toSorted()).toEqual([
        "-jobs/patch",
        "-rolebindings/runner",
        "-roles/runner",
        "-serviceaccounts/runner",
      ]);
      expect(stack.agent.reconciler.status.drift).toEqual([]);
    }
    await rollOut(1, "+configmaps/app");
    await rollOut(2, "~configmaps/app");
    await stack.restart();
    expect(await stack.sync()).toEqual([]);
  });
});

describeReal("hooks of a chart", () => {
  test("random values neither repeat a hook nor rotate its Secret", async (context) => {
    const stack = await HookStack.open(context);
    const onInstallAndUpgrade = helmHook(
      "pre-install,pre-upgrade",
      "before-hook-creation,hook-succeeded",
    );
    const random = "{{ randAlphaNum 16 }}";
    await stack.agent.commit({
      "Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n",
      "templates/login.yaml": JSON.stringify(secret(random, onInstallAndUpgrade)),
      "templates/migrate.yaml": JSON.stringify(
        hookJob("migrate", { ...onInstallAndUpgrade, nonce: random }),
      ),
      "templates/app.yaml": JSON.stringify(app(1)),
    });
    await stack.sync();
    await stack.restart();
    expect(await stack.sync()).toEqual([]);
    await stack.agent.commit({ "templates/app.yaml": JSON.stringify(app(2)) });
    expect(await stack.sync()).toEqual(["+jobs/migrate", "~configmaps/app", "-jobs/migrate"]);
  });
});

describeReal("hooks that depend on the release", () => {
  test("an install hook's Secret survives upgrades, and a reinstall starts at revision 1", async (context) => {
    const stack = await HookStack.open(context);
    const setup = hookJob(
      "setup-{{ .Release.Revision }}",
      helmHook("pre-install", "hook-succeeded"),
    );
    const migrate = hookJob(
      "migrate-{{ .Release.Revision }}",
      helmHook("pre-upgrade", "hook-succeeded"),
    );
    const login = secret("a", helmHook("pre-install"));
    const installWrites = ["+secrets/login", "+jobs/setup-1", "+configmaps/app", "-jobs/setup-1"];
    await stack.agent.commit({
      "Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n",
      "templates/hooks.yaml": `{{ if .Release.IsInstall }}
${JSON.stringify(login)}
---
${JSON.stringify(setup)}
{{ else }}
${JSON.stringify(migrate)}
{{ end }}`,
      "templates/app.yaml": JSON.stringify(app(1)),
    });
    expect(await stack.sync()).toEqual(installWrites);
    await stack.agent.commit({ "templates/app.yaml": JSON.stringify(app(2)) });
    expect(await stack.sync()).toEqual(["+jobs/migrate-2", "~configmaps/app", "-jobs/migrate-2"]);
    await stack.delete(login);
    await stack.delete(app(2));
    await stack.restart();
    expect(await stack.sync()).toEqual(installWrites);
    await stack.restart();
    expect(await stack.sync()).toEqual([]);
  });
});
