import { describe, expect, test } from "vitest";
import { renderStatus } from "../../../../src/cli/status/report.ts";
import { PLAIN } from "../../../../src/cli/terminal/palette.ts";
import { type JsonObject, objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { describeStack } from "../../../../src/core/report/messages/overview.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { FakeHookStack } from "../../../support/agent/fake-hook-stack.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import {
  argoController,
  fluxController,
  kustomization,
} from "../../../support/agent/other-agents.ts";
import { applyObject, editObject } from "../../../support/agent/server-side-apply.ts";
import { helmHook, hookJob } from "../../../support/manifests/hook-manifests.ts";
import { withMetadata } from "../../../support/manifests/kube-manifests.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const ROOT_KUSTOMIZATION = kustomization("flux-system", { path: "./clusters/prod" });
const RUNNING_CONTROLLER = fluxController("kustomize-controller", 1);
const STOPPED_CONTROLLER = fluxController("kustomize-controller", 0);
const FLUX_LABELS = {
  "kustomize.toolkit.fluxcd.io/name": "flux-system",
  "kustomize.toolkit.fluxcd.io/namespace": "flux-system",
};

function settingsConfigMap(value: string, metadata: JsonObject = {}): JsonObject {
  return {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "settings", namespace: "shop", ...metadata },
    data: { value },
  };
}

function filesWith(object: JsonObject): Record<string, string> {
  return { "clusters/prod/settings.yaml": JSON.stringify(object) };
}

function configMaps(app: string, count: number): Record<string, string> {
  const names = Array.from({ length: count }, (_, index) => `${app}-${index}`);
  return Object.fromEntries(
    names.map((name) => [
      `apps/${app}/${name}.yaml`,
      JSON.stringify(settingsConfigMap("a", { name })),
    ]),
  );
}

/**
 * Runs the stack `prod` on a cluster that has the objects `live`, such as those of Flux or Argo CD.
 */
async function runBesideTool(
  live: readonly JsonObject[],
  stackSettings: JsonObject = {},
  files = filesWith(settingsConfigMap("a")),
) {
  const agent = runFakeManager();
  for (const each of live) agent.cluster.put(each);
  const parent = await runParent(files, { children: { from: ["flux"] }, ...stackSettings }, agent);
  async function put(object: JsonObject): Promise<void> {
    agent.cluster.put(object);
    await agent.clock.advance(1_000);
  }
  return {
    ...parent,
    push: async (changes: Parameters<typeof parent.push>[0]) => parent.push(changes),
    live: () => agent.cluster.objects.get(keyFrom("ConfigMap/shop/settings")) ?? {},
    put,
  };
}

describe("a stack that reads Flux's objects", () => {
  test("observes while Flux runs, is enforced when Flux stops, and observes again when Flux returns", async () => {
    const { has, live, push, put, statusOf } = await runBesideTool([
      ROOT_KUSTOMIZATION,
      RUNNING_CONTROLLER,
    ]);
    const message =
      "Flux still reconciles Kustomization flux-system/flux-system; to take it over, run lockstep switch";
    expect(has("ConfigMap/shop/settings")).toBe(false);
    expect(statusOf("prod")).toMatchObject({
      inSync: false,
      otherAgent: { state: "running", message },
      objects: [{ mode: "observe", conditions: [{ type: "OtherAgent", message }] }],
    });

    await put({ ...STOPPED_CONTROLLER, status: { replicas: 1 } });
    expect(has("ConfigMap/shop/settings")).toBe(false);
    await put(STOPPED_CONTROLLER);
    expect(textAt(live(), "data", "value")).toBe("a");
    expect(statusOf("prod")?.otherAgent).toBeUndefined();

    await put(RUNNING_CONTROLLER);
    await push(filesWith(settingsConfigMap("b")));
    expect(textAt(live(), "data", "value")).toBe("a");
  });

  test.each<[string, readonly JsonObject[]]>([
    [
      "its Kustomization is suspended",
      [kustomization("a", { path: "clusters/prod", suspend: true }), RUNNING_CONTROLLER],
    ],
    [
      "Flux applies only other folders",
      [kustomization("a", { path: "clusters/production" }), RUNNING_CONTROLLER],
    ],
    [
      "only another controller runs",
      [ROOT_KUSTOMIZATION, STOPPED_CONTROLLER, fluxController("source-controller", 1)],
    ],
    ["only Argo CD runs", [ROOT_KUSTOMIZATION, argoController(1)]],
  ])("is enforced if %s", async (_, live) => {
    expect((await runBesideTool(live)).has("ConfigMap/shop/settings")).toBe(true);
  });

  test("is enforced beside a running Flux if children.from does not list flux", async () => {
    const { has } = await runBesideTool([ROOT_KUSTOMIZATION, RUNNING_CONTROLLER], {
      children: { from: ["lockstep"] },
    });
    expect(has("ConfigMap/shop/settings")).toBe(true);
  });

  test("while Flux runs, writes neither an object annotated with mode: enforce nor the objects of a child", async () => {
    const { has } = await runBesideTool(
      [ROOT_KUSTOMIZATION, fluxController("kustomize-controller-shard1", 1)],
      { children: { from: ["flux"], folders: ["/apps/*"] } },
      {
        ...filesWith(settingsConfigMap("a", { annotations: { "lockstep.dev/mode": "enforce" } })),
        "apps/shop/a.yaml": JSON.stringify(settingsConfigMap("a", { name: "other" })),
      },
    );
    expect([has("ConfigMap/shop/settings"), has("ConfigMap/shop/other")]).toEqual([false, false]);
  });

  test("observes what a switch leaves to a tool that it cannot see, also in a child that is added later", async () => {
    const settings = { children: { from: ["flux"], folders: ["/apps/*"] } };
    const agent = await runBesideTool([], settings);
    const { has, push, statusOf } = agent;
    await agent.editState("prod", { switched: "prod=tool,web=lockstep" }, 1_000);
    expect(statusOf("prod")?.otherAgent?.modeAfterSwitch).toBe("enforce");

    await push({ ...configMaps("db", 1), ...configMaps("web", 1) });
    await agent.restart();
    expect(has("ConfigMap/shop/web-0")).toBe(true);
    expect(has("ConfigMap/shop/db-0")).toBe(false);

    await agent.editState("prod", { switched: "prod=lockstep" }, 1_000);
    expect(has("ConfigMap/shop/db-0")).toBe(true);
    expect(statusOf("prod")?.otherAgent).toBeUndefined();
  });

  test("takes an object over again after a switch back, even without self-healing", async () => {
    const agent = await runBesideTool([], {
      apply: { selfHeal: false },
    });
    const { live, put, statusOf } = agent;
    const labels = objectAt(live(), "metadata", "labels");
    await agent.editState("prod", { switched: "prod=tool" });
    const { uid = "" } = objectAt(live(), "metadata") ?? {};
    await put(applyObject(undefined, settingsConfigMap("a", { uid }), "kustomize-controller"));
    await agent.editState("prod", { switched: "prod=lockstep" });
    expect(objectAt(live(), "metadata", "labels")).toEqual(labels);
    expect(statusOf("prod")?.inSync).toBe(true);
  });

  test("does not report the hand-over of a switch back as drift", async () => {
    const agent = await runBesideTool([]);
    await agent.editState("prod", { switched: "prod=tool" });
    const drifted = new Set<number>();
    agent.hooks.onStatus = ({ drift }) => void drifted.add(drift.length);
    const { uid = "" } = objectAt(agent.live(), "metadata") ?? {};
    await agent.put(
      applyObject(undefined, settingsConfigMap("a", { uid }), "kustomize-controller"),
    );
    expect([...drifted]).toEqual([0]);
  });

  test("waits for the Lease of Flux's controller to expire", async () => {
    const { clock, live, push, put } = await runBesideTool([ROOT_KUSTOMIZATION]);
    await put({
      apiVersion: "coordination.k8s.io/v1",
      kind: "Lease",
      metadata: { name: "kustomize-controller-leader-election", namespace: "gitops" },
      spec: {
        holderIdentity: "pod",
        leaseDurationSeconds: 35,
        renewTime: new Date(clock.now()).toISOString(),
      },
    });
    await push(filesWith(settingsConfigMap("b")));
    expect(textAt(live(), "data", "value")).toBe("a");
    // The push took about ten of the Lease's 35 seconds.
    await clock.advance(25_000);
    expect(textAt(live(), "data", "value")).toBe("b");
  });

  test.each(["Deployment.apps", "Lease.coordination.k8s.io"])(
    "observes while %s cannot be listed",
    async (kind) => {
      const { clock, cluster, live, push, statusOf } = await runBesideTool([]);
      cluster.unlistableKinds.add(kind);
      await push(filesWith(settingsConfigMap("b")));
      expect(textAt(live(), "data", "value")).toBe("a");
      expect(statusOf("prod")?.otherAgent?.state).toBe("unknown");
      cluster.unlistableKinds.delete(kind);
      await clock.advance(1_000);
      expect(textAt(live(), "data", "value")).toBe("b");
    },
  );

  test("sends no write of a plan that was made before Flux returned", async () => {
    const { cluster, live, push } = await runBesideTool([ROOT_KUSTOMIZATION, STOPPED_CONTROLLER]);
    cluster.onRequest = (line) => {
      if (line.startsWith("dry-run")) cluster.put(RUNNING_CONTROLLER);
    };
    await push(filesWith(settingsConfigMap("b")));
    expect(textAt(live(), "data", "value")).toBe("a");
  });

  test("prunes a removed child only once Flux has stopped", async () => {
    const { has, push, put, clock } = await runBesideTool(
      [ROOT_KUSTOMIZATION, STOPPED_CONTROLLER],
      { children: { from: ["flux"], folders: ["/apps/*"] } },
      {
        ...filesWith(settingsConfigMap("a")),
        "apps/shop/a.yaml": JSON.stringify(settingsConfigMap("a", { name: "other" })),
      },
    );
    await put(RUNNING_CONTROLLER);
    await push({ "apps/shop/a.yaml": null });
    expect(has("ConfigMap/shop/other")).toBe(true);
    await put(STOPPED_CONTROLLER);
    await clock.advance(10_000);
    expect(has("ConfigMap/shop/other")).toBe(false);
  });

  test.each([
    ["would be pruned", {}, { action: "hold", isInSync: false, isKept: false }],
    [
      "is kept by the mode of its kind",
      { modes: [{ kind: "ConfigMap", mode: "create-only" }] },
      { action: "keep", isInSync: true, isKept: true },
    ],
  ])(
    "reports an orphan that %s, while it is unknown whether Flux runs",
    async (_, settings, expected) => {
      const other = JSON.stringify(settingsConfigMap("a", { name: "other" }));
      const { clock, cluster, has, push, statusOf } = await runBesideTool([], settings, {
        ...filesWith(settingsConfigMap("a")),
        "clusters/prod/other.yaml": other,
      });
      cluster.unlistableKinds.add("Deployment.apps");
      await push({ "clusters/prod/other.yaml": null });
      expect(statusOf("prod")).toMatchObject({
        inSync: expected.isInSync,
        orphans: [{ action: expected.action }],
      });
      expect(has("ConfigMap/shop/other")).toBe(true);

      cluster.unlistableKinds.delete("Deployment.apps");
      await clock.advance(1_000);
      expect(has("ConfigMap/shop/other")).toBe(expected.isKept);
      expect(statusOf("prod")?.inSync).toBe(true);
    },
  );

  test.each([
    ["a stack", {}],
    ["a kind", { mode: "observe", modes: [{ kind: "ConfigMap", mode: "enforce" }] }],
  ])(
    "lists an orphan of %s in mode enforce as only observed while Flux runs",
    async (_, settings) => {
      const { push, put, statusOf } = await runBesideTool([ROOT_KUSTOMIZATION], settings, {
        ...filesWith(settingsConfigMap("a")),
        "clusters/prod/other.yaml": JSON.stringify(settingsConfigMap("a", { name: "other" })),
      });
      await put(RUNNING_CONTROLLER);
      await push({ "clusters/prod/other.yaml": null });
      expect(describeStack({ status: statusOf("prod") }).group).toBe("observed");
    },
  );

  test("the orphans of a child that Flux runs do not count towards the prune limit of its sibling", async () => {
    const { has, push, put } = await runBesideTool(
      [kustomization("a", { path: "apps/a" })],
      { children: { from: ["flux"], folders: ["/apps/*"] } },
      { ...configMaps("a", 21), ...configMaps("b", 2) },
    );
    await put(RUNNING_CONTROLLER);
    const removedPaths = Object.keys({ ...configMaps("a", 20), ...configMaps("b", 1) });
    await push(Object.fromEntries(removedPaths.map((path) => [path, null])));
    expect([has("ConfigMap/shop/a-0"), has("ConfigMap/shop/b-0")]).toEqual([true, false]);
  });

  test("reports only a person's edit as drift", async () => {
    const applied = applyObject(
      undefined,
      settingsConfigMap("a", { labels: FLUX_LABELS }),
      "kustomize-controller",
    );
    const { put, statusOf } = await runBesideTool(
      [ROOT_KUSTOMIZATION, RUNNING_CONTROLLER, applied],
      { mode: "observe" },
    );
    expect(statusOf("prod")).toMatchObject({
      inSync: true,
      drift: [],
      objects: [{ conditions: [] }],
    });
    await put(editObject(applied, "kubectl-edit", { data: { value: "b" } }));
    expect(statusOf("prod")).toMatchObject({
      inSync: false,
      drift: [{ path: "/data/value", manager: "kubectl-edit" }],
    });
  });
});

test.each([
  { tool: "flux", manager: "kustomize-controller", marks: { labels: FLUX_LABELS } },
  {
    tool: "argocd",
    manager: "argocd-controller",
    marks: {
      labels: { "app.kubernetes.io/instance": "shop" },
      annotations: {
        "argocd.argoproj.io/tracking-id": "shop:/ConfigMap:shop/settings",
        "kubectl.kubernetes.io/last-applied-configuration": "{}",
      },
    },
  },
])(
  "the tracking labels and annotations of $tool stay through the take-over and a commit",
  async ({ tool, manager, marks }) => {
    const applied = applyObject(undefined, settingsConfigMap("a", marks), manager);
    const { live, push, statusOf } = await runBesideTool([applied], { children: { from: [tool] } });
    await push(filesWith(settingsConfigMap("b")));
    expect(textAt(live(), "data", "value")).toBe("b");
    expect(objectAt(live(), "metadata")).toMatchObject(marks);
    expect(statusOf("prod")).toMatchObject({
      inSync: true,
      drift: [],
      objects: [{ conditions: [] }],
    });
  },
);

test.each([
  ["true", true],
  ["false", false],
])(
  "with skip-reconcile: %s on its Application, a stack is enforced: %s",
  async (value, isEnforced) => {
    const application = {
      apiVersion: "argoproj.io/v1",
      kind: "Application",
      metadata: {
        name: "root",
        namespace: "argocd",
        annotations: { "argocd.argoproj.io/skip-reconcile": value },
      },
      spec: { sources: [{ path: "clusters/prod/" }] },
    };
    const { has } = await runBesideTool([application, argoController(1)], {
      children: { from: ["argocd"] },
    });
    expect(has("ConfigMap/shop/settings")).toBe(isEnforced);
  },
);

describe("a Kustomization's child", () => {
  const APPS = kustomization("apps", { path: "./apps" });
  const SOURCE = {
    apiVersion: "source.toolkit.fluxcd.io/v1",
    kind: "GitRepository",
    metadata: { name: "flux-system", namespace: "flux-system" },
    spec: { url: "https://git.example/team/prod", ref: { branch: "main" } },
  };
  const FILES = {
    "clusters/prod/apps.yaml": JSON.stringify(APPS),
    "clusters/prod/source.yaml": JSON.stringify(SOURCE),
    "apps/settings.yaml": JSON.stringify(settingsConfigMap("a")),
  };

  // Columns: title, the live objects, and whether the child is enforced.
  test.each<[string, readonly JsonObject[], boolean]>([
    ["is live", [APPS], false],
    ["is about to be created by its parent", [ROOT_KUSTOMIZATION], false],
    [
      "is suspended only in the cluster",
      [ROOT_KUSTOMIZATION, kustomization("apps", { suspend: true })],
      true,
    ],
    ["is unknown to Flux", [], true],
  ])(
    "is enforced only if Flux does not reconcile it: its Kustomization %s",
    async (_, live, isEnforced) => {
      const { has, statusOf } = await runBesideTool([...live, RUNNING_CONTROLLER], {}, FILES);
      expect(has("ConfigMap/shop/settings")).toBe(isEnforced);
      expect(statusOf("apps")?.otherAgent?.state).toBe(isEnforced ? undefined : "running");
    },
  );

  test("observes while Kustomizations cannot be listed", async () => {
    const { cluster, live, push, put } = await runBesideTool([], {}, FILES);
    cluster.unlistableKinds.add("Kustomization.kustomize.toolkit.fluxcd.io");
    await put(RUNNING_CONTROLLER);
    await push({ "apps/settings.yaml": JSON.stringify(settingsConfigMap("b")) });
    expect(textAt(live(), "data", "value")).toBe("a");
  });

  test.each([
    ["still has them", {}, "prod"],
    [
      "drops them at the same time",
      {
        "clusters/prod/other.yaml": JSON.stringify(settingsConfigMap("a", { name: "other" })),
        "clusters/prod/source.yaml": null,
        "clusters/prod/apps.yaml": null,
        "clusters/prod/own.yaml": null,
      },
      undefined,
    ],
  ])(
    "releases, and does not delete, the Flux objects that it applied before, if Git %s",
    async (_, changes, ownerOfConfigMap) => {
      const labels = { "app.kubernetes.io/part-of": "flux" };
      const fluxInstallationText = JSON.stringify(settingsConfigMap("a", { name: "flux", labels }));
      const agent = runFakeManager();
      agent.cluster.namespaces.add("flux-system");
      const files = { ...FILES, "clusters/prod/own.yaml": fluxInstallationText };
      const parent = await runParent(files, { children: { from: ["lockstep"] } }, agent);
      const ids = [
        "GitRepository.source.toolkit.fluxcd.io/flux-system/flux-system",
        "ConfigMap/shop/flux",
      ];
      function owners(): readonly (string | undefined)[] {
        return ids.map((id) =>
          textAt(
            agent.cluster.objects.get(keyFrom(id)),
            "metadata",
            "labels",
            "lockstep.dev/stack",
          ),
        );
      }
      expect(owners()).toEqual(["prod", "prod"]);

      await parent.uninstall();
      parent.commit(changes);
      await agent.install({ prod: { ...parent.prod, children: { from: ["flux"] } } });
      await agent.clock.advance(10_000);
      expect(ids.map((id) => parent.has(id))).toEqual([true, true]);
      expect(owners()).toEqual([undefined, ownerOfConfigMap]);
      expect(agent.stackOf("prod")?.ownStatus).toMatchObject({ inSync: true, orphans: [] });
    },
  );
});

// Git has the value "a". In the writes, `+` is a create and `~` an update.
test.each([
  ["a", ["~configmaps/settings"]],
  ["older", ["+jobs/migrate", "~configmaps/settings"]],
])(
  "a take-over runs hooks only for content that the other tool has not applied (live value: %s)",
  async (value, writes) => {
    const stack = new FakeHookStack(["children: { from: [flux] }"]);
    const annotations = { "meta.helm.sh/release-name": "shop" };
    const hook = hookJob("migrate", helmHook("pre-upgrade"));
    stack.create(settingsConfigMap(value, { annotations }));
    stack.commit(settingsConfigMap("a"), hook);
    expect(await stack.sync()).toEqual(writes);
    stack.commit(settingsConfigMap("b"), hook);
    expect(await stack.sync()).toContain("+jobs/migrate");
  },
);

test.each([
  ["argocd-controller", ["~configmaps/settings"]],
  ["admin", ["+jobs/seed", "~configmaps/settings"]],
])("a ConfigMap from %s tells whether the hooks have run", async (manager, writes) => {
  const stack = new FakeHookStack(["children: { from: [argocd] }"]);
  stack.create(settingsConfigMap("a"), manager);
  stack.commit(settingsConfigMap("a"), hookJob("seed", helmHook("pre-install,pre-upgrade")));
  expect(await stack.sync()).toEqual(writes);
});

test("the status shows a hook as done only once it has run", async () => {
  const stack = new FakeHookStack(["children: { from: [flux] }"]);
  const hooks = ["install", "upgrade"].map((name) => hookJob(name, helmHook(`pre-${name}`)));
  async function statusAt(value: string): Promise<string> {
    stack.commit(settingsConfigMap(value), ...hooks);
    await stack.sync();
    stack.restart();
    await stack.sync();
    return renderStatus({ stacks: [stack.reconciler.status] }, { nowMs: 0, palette: PLAIN });
  }
  stack.create(settingsConfigMap("a", { annotations: { "meta.helm.sh/release-name": "shop" } }));
  expect(await statusAt("a")).toMatch(/install +Not run[^]*upgrade +Not run/);
  expect(stack.reconciler.status.objects).toContainEqual(
    expect.objectContaining({ phase: "Done", notRun: true }),
  );
  expect(await statusAt("b")).toMatch(/install +Not run[^]*upgrade +Done/);
});

test("Flux's Namespace has no drift after the take-over, and is never pruned", async () => {
  const labels = { "app.kubernetes.io/part-of": "flux" };
  const namespace = { apiVersion: "v1", kind: "Namespace", metadata: { name: "gitops", labels } };
  const labelledNamespace = withMetadata(namespace, { labels: FLUX_LABELS });
  const { has, push, statusOf } = await runBesideTool(
    [
      applyObject(
        applyObject(undefined, namespace, "flux"),
        labelledNamespace,
        "kustomize-controller",
      ),
    ],
    { prune: { allowKinds: ["Namespace"] } },
    {
      ...filesWith(settingsConfigMap("a")),
      "clusters/prod/namespace.yaml": JSON.stringify(namespace),
    },
  );
  expect(statusOf("prod")).toMatchObject({ inSync: true, drift: [] });
  await push({ "clusters/prod/namespace.yaml": null });
  expect(has("Namespace/gitops")).toBe(true);
  expect(statusOf("prod")?.orphans).toMatchObject([{ action: "keep" }]);
});

test("once all stacks have stopped, the tool is watched through the next stack's connection", async () => {
  const agent = await runBesideTool([]);
  const earlier = agent.registry.agentActivities.get("flux");
  await agent.uninstall();
  await agent.install({ prod: agent.prod });
  expect(agent.registry.agentActivities.get("flux")?.isUsed).toBe(true);
  expect(earlier?.isUsed).toBe(false);
});
