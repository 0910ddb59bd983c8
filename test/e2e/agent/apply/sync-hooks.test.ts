import { expect, test } from "vitest";
import { suspendStack } from "../../../../src/agent/operations/controls.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { conditionStatus } from "../../../../src/core/rollout/status-fields.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  argoHook,
  helmHook,
  hookJob,
  runnerAccount,
  syncWave,
} from "../../../support/manifests/hook-manifests.ts";
import {
  deployment,
  marked,
  settings,
  targetIn,
} from "../../../support/manifests/kube-manifests.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { passes, passUntil } from "../../../support/stack/follow-stack.ts";
import { HookStack } from "../../../support/stack/hook-stack.ts";

const PRE = argoHook("PreSync");
const MIGRATE = hookJob("migrate", PRE);
const PAUSED = { spec: { suspend: true } };
const RESUMED = { spec: { suspend: false } };
const HELD = { inSync: false };
const RERUN = ["-jobs/migrate", "+jobs/migrate", "~configmaps/app"];

function app(version: number): JsonObject {
  return settings("app", { version: String(version) });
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
  test.concurrent("hooks for other occasions are named and never applied, and Skip prunes nothing", async (context) => {
    const stack = await HookStack.open(context);
    await stack.commit(
      app(1),
      secret("a"),
      hookJob("self-test", helmHook("test")),
      hookJob("wipe", helmHook("pre-delete")),
      hookJob("restore", argoHook("SyncFail")),
    );
    expect((await stack.sync()).toSorted()).toEqual(["+configmaps/app", "+secrets/login"]);
    expect(JSON.stringify(stack.agent.stack.status.lints)).toMatch(/self-test.*wipe.*restore/);
    await stack.commit(app(1), secret("b", argoHook("Skip")));
    expect(await stack.sync()).toEqual([]);
  });

  test.concurrent.for([
    ["Argo CD", PRE, argoHook("PostSync")],
    ["Helm", helmHook("pre-install"), helmHook("post-install")],
  ] as const)(
    "%s: each phase waits until the one before has finished",
    async ([, pre, post], context) => {
      const stack = await HookStack.open(context);
      const web = deployment("web", { spec: { minReadySeconds: 1 } });
      const announce = hookJob("announce", post);
      await stack.commit(hookJob("migrate", pre, PAUSED), web, announce);
      await passes(stack.agent, 3);
      expect(await stack.writes()).toEqual(["+jobs/migrate"]);
      await stack.patch(MIGRATE, RESUMED);
      await passUntil(
        stack.agent,
        "the post hook starts",
        ({ objects }) => objects.at(-1)?.action === "apply",
      );
      expect(await stack.find(web)).toMatchObject({ status: { availableReplicas: 1 } });
      expect(await stack.sync()).toEqual(["+deployments/web", "+jobs/announce"]);
    },
  );

  test.concurrent("weights, waves and phases order hooks, and a hook runs in each of its phases", async (context) => {
    const stack = await HookStack.open(context);
    await stack.commit(
      hookJob("both", helmHook("pre-install,post-install")),
      hookJob("first", { ...helmHook("pre-install"), "helm.sh/hook-weight": "-5" }),
      app(1),
      hookJob("between", { ...argoHook("Sync"), ...syncWave(1) }),
      secret("a", syncWave(2)),
    );
    expect(await stack.sync()).toEqual([
      "+jobs/first",
      "+jobs/both",
      "+configmaps/app",
      "+jobs/between",
      "+secrets/login",
      "+jobs/both-post",
    ]);
  });

  test.concurrent("what a pre hook needs is applied before it, whatever its wave", async (context) => {
    const stack = await HookStack.open(context);
    const pod = { serviceAccountName: "runner", imagePullSecrets: [{ name: "login" }] };
    await stack.commit(
      hookJob("migrate", PRE, { pod }),
      ...runnerAccount(),
      secret("a", syncWave(3)),
      app(1),
    );
    expect((await stack.sync()).slice(4)).toEqual(["+jobs/migrate", "+configmaps/app"]);
  });

  test.concurrent("a Pod hook opens the gate when it has succeeded, not when it is ready", async (context) => {
    const stack = await HookStack.open(context);
    const spec = { restartPolicy: "Never", containers: [{ name: "main", image: "tools:1" }] };
    const pod = {
      apiVersion: "v1",
      kind: "Pod",
      metadata: { name: "check", annotations: PRE },
      spec,
    };
    await stack.commit(pod, app(1));
    await eventually("the Pod is ready", async () => {
      await stack.agent.pass();
      return conditionStatus((await stack.find(pod)) ?? {}, "Ready") === "True";
    });
    await passes(stack.agent, 2);
    expect(await stack.writes()).toEqual(["+pods/check"]);
    await admin().patch(
      targetIn(stack.agent.namespace, pod),
      { merge: { status: { phase: "Succeeded" } } },
      { subresource: "status" },
    );
    expect(await stack.sync()).toEqual(["+configmaps/app"]);
  });
});

describeReal("hook runs", () => {
  test.concurrent("a hook runs again when it or a main object changes, and plan shows that", async (context) => {
    const stack = await HookStack.open(context);
    await stack.commit(MIGRATE, app(1));
    await stack.sync();
    await stack.commit(MIGRATE, app(2));
    expect((await stack.agent.preview()).objects).toMatchObject([
      { action: "recreate", conditions: [{ type: "Hook" }] },
      { action: "hold", blockers: [{ origin: "hook:pre" }] },
    ]);
    expect(await stack.sync()).toEqual(RERUN);
    await stack.commit(hookJob("migrate", PRE, { tag: "2" }), app(3));
    expect(await stack.sync()).toEqual(RERUN);
    await stack.commit(MIGRATE, app(3));
    expect(await stack.sync()).toEqual(RERUN.slice(0, 2));
    expect(stack.agent.stack.status.drift).toEqual([]);
  });

  test.concurrent("helm.sh/resource-policy: keep prevents prunes and policy deletes", async (context) => {
    const stack = await HookStack.open(context);
    const keep = { "helm.sh/resource-policy": "keep" };
    const setup = hookJob("setup", { ...helmHook("pre-install", "hook-succeeded"), ...keep });
    await stack.commit(setup, secret("a", keep));
    expect(await stack.sync()).toEqual(["+jobs/setup", "+secrets/login"]);
    await stack.commit(setup);
    expect(await stack.sync()).toEqual([]);
  });

  test.concurrent("generateName leaves one Job, however often it runs", async (context) => {
    const stack = await HookStack.open(context);
    await stack.commit(hookJob("migrate-", PRE));
    expect(await stack.sync()).toEqual(["+jobs/migrate-pre"]);
    expect(await stack.sync()).toEqual([]);
    await stack.commit(hookJob("migrate-", PRE, { tag: "2" }));
    expect(await stack.sync()).toEqual(["-jobs/migrate-pre", "+jobs/migrate-pre"]);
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
      marked(deployment("web", { pod }), { annotations: { "lockstep.dev/restart": "on" } }),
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
    await stack.commit(hookJob("migrate", PRE, { spec: { ttlSecondsAfterFinished: 0 } }), app(1));
    await stack.agent.pass();
    await untilComplete(stack, MIGRATE);
    await stack.restart();
    expect(await stack.sync()).toEqual(["+jobs/migrate", "+configmaps/app", "-jobs/migrate"]);
    await stack.restart();
    expect(await stack.sync()).toEqual([]);
  });

  test.concurrent.for(["migrate", "renamed"])(
    "a newer commit with the hook %s waits for the running one",
    async (name, context) => {
      const stack = await HookStack.open(context);
      await stack.commit(hookJob("migrate", PRE, PAUSED), app(1));
      await stack.agent.pass();
      await stack.commit(hookJob(name, PRE), app(2));
      await passes(stack.agent, 3);
      expect(await stack.writes()).toEqual(["+jobs/migrate"]);
      await stack.patch(MIGRATE, RESUMED);
      expect((await stack.sync()).toSorted()).toEqual([
        "+configmaps/app",
        `+jobs/${name}`,
        "-jobs/migrate",
      ]);
    },
  );
});

describeReal("hook failures", () => {
  test.concurrent("a failed hook holds changes and prunes after its deletion, until a retry or a fix", async (context) => {
    const stack = await HookStack.open(context);
    await stack.commit(app(1), secret("a"));
    await stack.sync();
    await stack.commit(
      hookJob("migrate", argoHook("PreSync", "HookFailed"), { tag: "fail-1" }),
      app(2),
    );
    expect(await stack.sync(HELD)).toEqual(["+jobs/migrate", "-jobs/migrate"]);
    await stack.restart();
    expect(await stack.sync(HELD)).toEqual([]);
    await stack.patchState({ metadata: { annotations: { "lockstep.dev/retry-hooks": "1" } } });
    await passUntil(
      stack.agent,
      "the retry starts",
      ({ objects }) => objects[0]?.phase !== "Stalled",
    );
    expect(await stack.sync(HELD)).toEqual(["+jobs/migrate", "-jobs/migrate"]);
    await stack.commit(MIGRATE, app(2));
    expect(await stack.sync()).toEqual(["+jobs/migrate", "~configmaps/app", "-secrets/login"]);
  });

  test.concurrent("a hook that is deleted while it runs counts as failed", async (context) => {
    const stack = await HookStack.open(context);
    await stack.commit(hookJob("migrate", PRE, PAUSED), app(1));
    await passes(stack.agent, 2);
    await stack.delete(MIGRATE);
    await stack.restart();
    expect(await stack.sync(HELD)).toEqual(["+jobs/migrate"]);
  });

  test.concurrent.for([{ tag: "broken-1" }, { pod: { nodeSelector: { pool: "none" } } }])(
    "a commit replaces an install hook whose pod cannot start: %j",
    async (fault, context) => {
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
    },
  );

  test.concurrent("an unrelated Job with the name of a hook is not deleted", async (context) => {
    const stack = await HookStack.open(context);
    await stack.create(hookJob("migrate", {}));
    await stack.commit(MIGRATE, app(1));
    expect(await stack.sync(HELD)).toEqual([]);
  });
});

describeReal("hook occasions", () => {
  const setup = hookJob("setup", helmHook("pre-install"));
  const migrate = hookJob("migrate", helmHook("pre-upgrade"));

  test.concurrent("install hooks run on the install only, and upgrade hooks on upgrades only", async (context) => {
    const stack = await HookStack.open(context);
    const once = helmHook("pre-install", "before-hook-creation,hook-succeeded");
    await stack.commit(setup, migrate, secret("a", once), app(1));
    expect(await stack.sync()).toEqual(["+secrets/login", "+jobs/setup", "+configmaps/app"]);
    await stack.restart();
    expect(await stack.sync()).toEqual([]);
    await stack.commit(setup, migrate, secret("b", once), app(2));
    expect(await stack.sync()).toEqual(RERUN.slice(1));
  });

  test.concurrent("taking over a Helm release is an upgrade", async (context) => {
    const stack = await HookStack.open(context);
    await stack.create(marked(app(1), { annotations: { "meta.helm.sh/release-name": "shop" } }));
    await stack.create(migrate);
    await stack.commit(setup, migrate, app(2));
    expect(await stack.sync()).toEqual(RERUN);
  });

  test.concurrent("a Job that was applied without a recorded run does not run again", async (context) => {
    const stack = await HookStack.open(context);
    await stack.commit(MIGRATE, app(1));
    await stack.sync();
    await stack.patch(MIGRATE, { metadata: { annotations: { "lockstep.dev/hook-run": null } } });
    await stack.patchState({ data: { hooks: null } });
    await stack.restart();
    expect(await stack.sync()).toEqual([]);
    await stack.commit(MIGRATE, app(2));
    expect(await stack.sync()).toEqual(RERUN);
  });

  test.concurrent("a hook's permissions exist from before the first Job until after the last", async (context) => {
    const stack = await HookStack.open(context);
    const pod = { serviceAccountName: "runner" };
    const hooks = [
      ...runnerAccount(
        helmHook("pre-install,pre-upgrade,post-install,post-upgrade", "hook-succeeded"),
      ),
      hookJob("create", helmHook("pre-install,pre-upgrade", "hook-succeeded"), { pod }),
      hookJob("patch", helmHook("post-install,post-upgrade", "hook-succeeded"), { pod }),
    ];
    async function rollOut(version: number, write: string): Promise<void> {
      await stack.commit(...hooks, app(version));
      const writes = await stack.sync();
      expect(writes.slice(3, 7)).toEqual(["+jobs/create", write, "-jobs/create", "+jobs/patch"]);
      expect(writes.slice(7).toSorted()).toEqual([
        "-jobs/patch",
        "-rolebindings/runner",
        "-roles/runner",
        "-serviceaccounts/runner",
      ]);
      expect(stack.agent.stack.status.drift).toEqual([]);
    }
    await rollOut(1, "+configmaps/app");
    await rollOut(2, "~configmaps/app");
    await stack.restart();
    expect(await stack.sync()).toEqual([]);
  });
});

describeReal("hooks under modes and suspension", () => {
  test.concurrent.for(["observe", "off"])(
    "a hook in mode %s does not run, and holds the rollout",
    async (mode, context) => {
      const stack = await HookStack.open(context);
      await stack.commit(hookJob("migrate", { ...PRE, "lockstep.dev/mode": mode }), app(1));
      expect(await stack.sync(HELD)).toEqual([]);
    },
  );

  test.concurrent("a suspended stack runs its hooks when it resumes", async (context) => {
    const stack = await HookStack.open(context);
    await stack.commit(MIGRATE, app(1));
    await stack.sync();
    await suspendStack(stack.agent.stack, { reason: "freeze", until: "" });
    await stack.commit(MIGRATE, app(2));
    expect(await stack.sync(HELD)).toEqual([]);
    await suspendStack(stack.agent.stack, undefined);
    expect(await stack.sync()).toEqual(RERUN);
  });
});

describeReal("hooks of a chart", () => {
  test("random values neither repeat a hook nor rotate its Secret", async (context) => {
    const stack = await HookStack.open(context);
    const always = helmHook("pre-install,pre-upgrade", "before-hook-creation,hook-succeeded");
    const random = "{{ randAlphaNum 16 }}";
    await stack.agent.commit({
      "Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n",
      "templates/login.yaml": JSON.stringify(secret(random, always)),
      "templates/migrate.yaml": JSON.stringify(hookJob("migrate", { ...always, nonce: random })),
      "templates/app.yaml": JSON.stringify(app(1)),
    });
    await stack.sync();
    await stack.restart();
    expect(await stack.sync()).toEqual([]);
    await stack.agent.commit({ "templates/app.yaml": JSON.stringify(app(2)) });
    expect(await stack.sync()).toEqual(["+jobs/migrate", "~configmaps/app", "-jobs/migrate"]);
  });
});
