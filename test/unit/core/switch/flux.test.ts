import { describe, expect, test } from "vitest";
import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import { childStateOf, summarizeChildren } from "../../../../src/core/report/status/children.ts";
import { isLeftToTool } from "../../../../src/core/state/holds/switch-record.ts";
import { nextStepBack } from "../../../../src/core/switch/back.ts";
import { nextStepForward } from "../../../../src/core/switch/forward.ts";
import { findObstaclesBack, findObstaclesForward } from "../../../../src/core/switch/obstacles.ts";
import { isPaused } from "../../../../src/core/switch/tool-objects.ts";
import { fluxController, kustomization } from "../../../support/agent/other-agents.ts";
import { SwitchWorld } from "../../../support/agent/switch-world.ts";
import { blockerStatus, objectStatus } from "../../../support/documents/status-builder.ts";

const CHART = {
  apiVersion: "helm.toolkit.fluxcd.io/v2",
  kind: "HelmRelease",
  metadata: { name: "chart", namespace: "flux-system" },
  spec: {},
};
const SOURCE = {
  apiVersion: "source.toolkit.fluxcd.io/v1",
  kind: "GitRepository",
  metadata: { name: "flux-system", namespace: "flux-system" },
};

function openFlux(...others: readonly JsonObject[]): SwitchWorld {
  return new SwitchWorld(
    [
      ["db", "prod", kustomization("db", { path: "./db" })],
      ["web", "prod", kustomization("web", { path: "./web", dependsOn: [{ name: "db" }] })],
      ["chart", "web", CHART],
    ],
    [
      kustomization("root", { path: "./clusters/prod" }),
      SOURCE,
      fluxController("kustomize-controller", 2),
      fluxController("source-controller", 1),
      ...others,
    ],
  );
}

function openSwitched(top?: string): SwitchWorld {
  const world = openFlux();
  world.run(nextStepForward, top);
  return world;
}

function specsOf({ objects }: SwitchWorld): readonly unknown[] {
  return objects.map((each) => objectAt(each, "spec") ?? {});
}

describe("the switch from Flux", () => {
  test("holds the agent before it sets the mode, and lifts that only after Flux has stopped", () => {
    const world = openFlux();
    expect(world.run(nextStepForward)).toEqual({ kind: "done", notes: [], hasFailed: false });
    expect(world.log).toEqual([
      "record prod,tool",
      "mode",
      "paused db",
      "paused web",
      "paused chart",
      "paused root",
      "stopped kustomize-controller",
      "record prod,lockstep",
    ]);
    world.run(nextStepForward);
    expect(world.log).toEqual([]);
  });

  test.each([
    ["does not confirm the hold", { state: "running", message: "" }, "to confirm", 1],
    [
      "has not loaded the mode",
      { state: "running", message: "", modeAfterSwitch: "observe" },
      "to load",
      2,
    ],
  ] as const)("leaves Flux running while the agent %s", (_, otherAgent, awaited, writeCount) => {
    const world = openFlux();
    world.statuses = { prod: { otherAgent } };
    expect(world.run(nextStepForward)).toEqual({
      kind: "wait",
      awaited: [expect.stringContaining(awaited)],
    });
    expect(world.log).toHaveLength(writeCount);
  });

  test.each([
    ["Progressing", "wait"],
    ["ProgressingWithRetry", "done"],
  ])("with a reconciliation that is %s: %s", (reason, kind) => {
    const world = openFlux();
    world.merge("db", "status", { conditions: [{ type: "Reconciling", status: "True", reason }] });
    expect(world.run(nextStepForward).kind).toBe(kind);
    expect(isPaused(world.get("web"))).toBe(kind === "done");
  });

  test("keeps the agent held until Flux has seen each pause", () => {
    const world = openFlux();
    world.silent = ["chart"];
    const awaited = ["the running sync of HelmRelease flux-system/chart"];
    expect(world.run(nextStepForward)).toEqual({ kind: "wait", awaited });
    expect(world.record.get("prod")).toBe("tool");
  });

  test("keeps the agent held while a controller has pods", () => {
    const world = openFlux();
    world.merge("kustomize-controller", "status", { terminatingReplicas: 1 });
    expect(world.run(nextStepForward).kind).toBe("wait");
    expect(world.record.get("prod")).toBe("tool");
  });

  test("keeps the agent held until it has the commit that Flux may have deployed", () => {
    const world = openFlux();
    world.isAgentBehind = true;
    expect(world.run(nextStepForward, "web")).toMatchObject({
      kind: "fetch",
      stacks: [{ name: "prod" }],
    });
    expect(isPaused(world.get("web"))).toBe(true);
    expect([...world.record.values()]).toEqual(["tool"]);
  });

  test("neither pauses an object that no stack covers, nor stops its controller", () => {
    const world = openFlux(kustomization("legacy", { path: "./legacy" }));
    expect(world.run(nextStepForward).kind).toBe("done");
    expect(isPaused(world.get("legacy"))).toBe(false);
    expect(world.get("kustomize-controller")["spec"]).toEqual({ replicas: 2 });
  });

  test("pauses one application with what it declares, where its running parent cannot undo that", () => {
    const world = openSwitched("web");
    expect(world.log.slice(2)).toEqual([
      "paused web",
      "paused chart",
      "record prod,tool web,lockstep",
    ]);
    expect(objectAt(world.get("web"), "metadata", "annotations")).toMatchObject({
      "kustomize.toolkit.fluxcd.io/reconcile": "disabled",
    });
  });

  test.each([
    [{ approval: { commit: "a" }, rollout: "incomplete" }, "done", false],
    [{ problems: [{ where: "", what: "", expected: "" }] }, "done", true],
    [
      { drift: [{ id: "a", class: "changed", action: "observed", leftAtZero: true }] },
      "done",
      false,
    ],
    [{ reconciling: true }, "wait", undefined],
  ] as const)("with a stack that has %j: %s", (status, kind, hasFailed) => {
    const world = openFlux();
    world.statuses = { db: { ...status, inSync: false } };
    const step = world.run(nextStepForward);
    expect(step.kind).toBe(kind);
    expect(step.kind === "done" ? step.hasFailed : undefined).toBe(hasFailed);
  });

  test("does not wait for the parent or the dependent of a stack that waits for a person", () => {
    const world = openFlux();
    const behind = { inSync: false, rollout: "incomplete" } as const;
    const children = summarizeChildren([childStateOf("db", undefined)], []);
    const objects = [
      objectStatus("Service/web/web", {
        phase: "Pending",
        action: "hold",
        blockers: [blockerStatus("Stack/db")],
      }),
    ];
    world.statuses = {
      prod: { ...behind, children },
      db: { ...behind, approval: { commit: "a" } },
      web: { ...behind, objects },
    };
    expect(world.run(nextStepForward)).toMatchObject({
      kind: "done",
      notes: [expect.stringMatching(/^db .*lockstep sync/), expect.stringMatching(/^web /)],
    });
    world.statuses = { web: { ...behind, objects } };
    expect(world.run(nextStepForward).kind).toBe("wait");
  });
});

describe("an obstacle", () => {
  test("names the dependent that Flux would freeze, and the command that moves it first", () => {
    expect(findObstaclesForward(openFlux().scope("db"))).toMatchObject([
      {
        where: "Kustomization flux-system/web",
        expected: expect.stringContaining("switch web first"),
      },
    ]);
    expect(findObstaclesForward(openSwitched("web").scope("db"))).toEqual([]);
  });

  test("is not a dependent with another source, which Flux does not compare commits with", () => {
    const world = openFlux();
    world.merge("web", "spec", { sourceRef: { kind: "GitRepository", name: "other" } });
    expect(findObstaclesForward(world.scope("db"))).toEqual([]);
  });

  test("is an object that no stack covers, and that would keep the agent observing", () => {
    const world = openFlux(kustomization("all", { path: "./clusters" }));
    expect(findObstaclesForward(world.scope())).toMatchObject([
      { where: "prod", what: expect.stringContaining("Kustomization flux-system/all") },
    ]);
  });

  test.each([
    ["chart", ["chart"]],
    ["flux-system", ["prod", "db", "web"]],
  ])("is a pause that someone has set on %s, until Lockstep keeps it", (name, stacks) => {
    const world = openFlux();
    world.merge(name, "spec", { suspend: true });
    expect(findObstaclesForward(world.scope()).map(({ where }) => where)).toEqual(stacks);
    const suspended = { reason: "", since: "", until: "" };
    for (const kept of [{ suspended }, { suspendedInGit: "suspended" }]) {
      world.statuses = Object.fromEntries(stacks.map((each) => [each, kept]));
      expect(findObstaclesForward(world.scope())).toEqual([]);
    }
  });

  test("is not a pause of an object whose stack Lockstep deploys already", () => {
    const world = openFlux();
    world.mode = "enforce";
    world.merge("chart", "spec", { suspend: true });
    expect(findObstaclesForward(world.scope())).toEqual([]);
  });

  test("on the way back is a dependency or a parent that stays paused", () => {
    const world = openSwitched("web");
    world.run(nextStepForward, "db");
    expect(findObstaclesBack(world.scope("web"))).toMatchObject([
      { expected: "lockstep switch --back db first" },
    ]);
    expect(findObstaclesBack(world.scope("chart"))).toMatchObject([
      { expected: "lockstep switch --back web" },
    ]);
    expect(findObstaclesBack(world.scope("db"))).toEqual([]);
  });
});

describe("the way back to Flux", () => {
  test("fetches first, resumes each object after its parent and its dependencies, and restores all settings", () => {
    const world = openSwitched();
    expect(world.run(nextStepBack)).toEqual({ kind: "done", notes: [], hasFailed: false });
    expect(world.log.filter((each) => !each.startsWith("let its parent"))).toEqual([
      "record prod,tool",
      "release",
      "started kustomize-controller",
      "refreshed flux-system",
      "resumed root",
      "resumed db",
      "resumed web",
      "resumed chart",
      "mode",
    ]);
    expect(specsOf(world)).toEqual(specsOf(openFlux()));
    expect(JSON.stringify(world.objects)).not.toMatch(/lockstep|disabled/);
  });

  test("releases nothing while the agent may still write", () => {
    const world = openSwitched();
    world.statuses = { db: { otherAgent: undefined } };
    expect(world.run(nextStepBack).kind).toBe("wait");
    expect(world.log).toEqual(["record prod,tool"]);
  });

  test.each([
    ["flux-system", "GitOperationFailed", "root"],
    ["root", "BuildFailed", "db"],
  ])("while %s has %s, %s stays paused", (name, reason, paused) => {
    const world = openSwitched();
    world.merge(name, "status", { conditions: [{ type: "Ready", status: "False", reason }] });
    expect(JSON.stringify(world.run(nextStepBack))).toContain(reason);
    expect(isPaused(world.get(paused))).toBe(true);
  });

  test("resumes a HelmRelease whose parent waits for its health", () => {
    const world = openSwitched();
    world.silent = ["web"];
    world.merge("web", "metadata", { generation: 3 });
    const conditions = [{ type: "Healthy", status: "Unknown", observedGeneration: 3 }];
    world.merge("web", "status", { conditions });
    world.run(nextStepBack);
    expect(world.log).toContain("resumed chart");
  });

  test("waits for an upgrade that an earlier run has started", () => {
    const world = openSwitched();
    world.run(nextStepBack);
    const conditions = [{ type: "Reconciling", status: "True", reason: "Progressing" }];
    world.merge("chart", "status", { conditions });
    expect(world.run(nextStepBack)).toEqual({
      kind: "wait",
      awaited: ["HelmRelease flux-system/chart to finish its sync"],
    });
  });

  test("does not resume what has left Git, or what someone else had paused", () => {
    const world = openFlux();
    world.merge("db", "spec", { suspend: true });
    world.run(nextStepForward);
    world.stacks.pop();
    expect(world.run(nextStepBack)).toMatchObject({
      notes: ["HelmRelease flux-system/chart stays paused: no stack covers it"],
    });
    expect(world.log.filter((each) => each.startsWith("resumed"))).toEqual([
      "resumed root",
      "resumed web",
    ]);
  });

  test("pauses the objects of a Flux that was stopped by hand before it starts it", () => {
    const world = openFlux();
    world.merge("kustomize-controller", "spec", { replicas: 0 });
    world.run(nextStepBack);
    expect(world.log.filter((each) => /^(?:paused|started)/.test(each))).toEqual([
      "paused db",
      "paused web",
      "paused root",
      "started kustomize-controller",
    ]);
  });

  test("keeps the mode while Lockstep has another application", () => {
    const world = openSwitched("web");
    world.run(nextStepForward, "db");
    expect(world.run(nextStepBack, "db").kind).toBe("done");
    expect(world.mode).toBe("enforce");
  });
});

describe.each([
  ["the switch", openFlux, nextStepForward],
  ["the way back", openSwitched, nextStepBack],
] as const)("%s, killed after any write,", (_, open, first) => {
  test.each([
    ["is finished by the switch", nextStepForward, () => openSwitched()],
    ["is finished by the way back", nextStepBack, openFlux],
  ] as const)("never lets both deploy, and %s", (_title, second, openExpected) => {
    for (let writes = 1; writes < 15; writes += 1) {
      const world = open();
      world.run(first, "prod", writes);
      const scope = world.scope();
      const contested = world.stacks
        .filter((each) => world.mode === "enforce" && !isLeftToTool(world.record, each))
        .filter((each) => !isPaused(scope.objectOf(each) ?? {}));
      expect(contested).toEqual([]);
      expect(world.run(second).kind).toBe("done");
      expect(specsOf(world)).toEqual(specsOf(openExpected()));
    }
  });
});
