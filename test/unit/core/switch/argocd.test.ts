import { describe, expect, test } from "vitest";
import { type JsonObject, objectAt, valueAt } from "../../../../src/core/model/object/json.ts";
import { nextStepBack } from "../../../../src/core/switch/back.ts";
import { nextStepForward } from "../../../../src/core/switch/forward.ts";
import { findObstaclesBack, findObstaclesForward } from "../../../../src/core/switch/obstacles.ts";
import { isPaused } from "../../../../src/core/switch/tool-objects.ts";
import { argoController } from "../../../support/agent/other-agents.ts";
import { SwitchWorld } from "../../../support/agent/switch-world.ts";

const SKIP = "argocd.argoproj.io/skip-reconcile";
const GENERATED = { ownerReferences: [{ kind: "ApplicationSet", name: "set" }] };

function application(name: string, cluster: string, metadata: JsonObject = {}): JsonObject {
  return {
    apiVersion: "argoproj.io/v1alpha1",
    kind: "Application",
    metadata: { name, namespace: "argocd", ...metadata },
    spec: { destination: { name: cluster }, syncPolicy: { automated: {} } },
  };
}

function openArgo(cluster = "in-cluster", ...others: readonly JsonObject[]): SwitchWorld {
  const template = { metadata: { name: "{{name}}" } };
  return new SwitchWorld(
    [
      ["root", "prod", application("root", "in-cluster")],
      ["shop", "root", application("shop", cluster)],
      ["set", "root", { ...application("set", ""), kind: "ApplicationSet", spec: { template } }],
      ["web", "set", application("web", cluster, GENERATED)],
    ],
    [argoController(1), ...others],
  );
}

function openSpoke(...others: readonly JsonObject[]): SwitchWorld {
  const secret = { apiVersion: "v1", kind: "Secret", metadata: { name: "east" } };
  const world = openArgo("east", secret, application("web-west", "west", GENERATED), ...others);
  world.spoke = { name: "east", servers: [] };
  return world;
}

describe("the switch from Argo CD", () => {
  test("makes a set generate paused Applications, and the way back undoes that from the top down", () => {
    const world = openArgo();
    world.run(nextStepForward);
    expect(world.log).toContain("stopped gitops");
    expect(objectAt(world.get("set"), "spec", "template", "metadata", "annotations")?.[SKIP]).toBe(
      "true",
    );
    expect(world.run(nextStepBack).kind).toBe("done");
    expect(world.log.slice(2, -1)).toEqual([
      "started gitops",
      "resumed root",
      "resumed shop",
      "resumed set",
      "resumed web",
    ]);
    expect(world.get("set")["spec"]).toEqual(openArgo().get("set")["spec"]);
  });

  test.each([
    ["spec", { syncPolicy: {} }],
    ["spec", { syncPolicy: { automated: { enabled: false } } }],
    ["metadata", { annotations: { [SKIP]: "true" } }],
  ])("refuses to deploy an Application that someone holds back with %s %j", (field, entries) => {
    const world = openArgo();
    world.merge("shop", field, entries);
    expect(findObstaclesForward(world.scope())).toMatchObject([
      { where: "shop", expected: expect.stringContaining("lockstep suspend shop") },
    ]);
  });

  test("lets a sync finish that began as the pause arrived", () => {
    const world = openArgo();
    world.run(nextStepForward, "shop", 3);
    expect(isPaused(world.get("shop"))).toBe(true);
    world.merge("shop", "operation", { sync: {} });
    const awaited = ["the running sync of Application argocd/shop"];
    expect(world.run(nextStepForward, "shop")).toEqual({ kind: "wait", awaited });
    expect(isPaused(world.get("shop"))).toBe(false);
  });

  test("never runs a sync that was requested after the switch", () => {
    const world = openArgo();
    world.run(nextStepForward, "shop");
    world.merge("shop", "operation", { sync: { revision: "old" } });
    world.run(nextStepForward, "shop");
    expect(world.log).toEqual([]);
    expect(world.run(nextStepBack, "shop").kind).toBe("done");
    expect(world.get("shop")["operation"]).toBeUndefined();
  });

  test("keeps a running set from removing the pause of one Application", () => {
    const world = openArgo();
    world.run(nextStepForward, "web");
    expect(world.log.slice(2, -1)).toEqual(["preserved the pause in set", "paused web"]);
    world.run(nextStepBack, "web");
    expect(valueAt(world.get("set"), "spec", "preservedFields")).toBeUndefined();
  });

  test.each<[JsonObject, JsonObject, number]>([
    [{ rolledBackRevision: "abc" }, {}, 1],
    [{ rolledBackRevisions: ["abc", "1.0.0"] }, { rollbackAware: true }, 1],
    [{ rolledBackRevision: "abc" }, { rollbackAware: false }, 0],
    [{ rolledBackRevision: "", rolledBackRevisions: [] }, { rollbackAware: true }, 0],
  ])("the status %j with automated sync %j gives %i obstacles", (status, automated, count) => {
    const world = openArgo();
    world.merge("shop", "status", status);
    world.merge("shop", "spec", { syncPolicy: { automated } });
    const obstacle = { where: "shop", expected: expect.stringContaining("lockstep suspend shop") };
    expect(findObstaclesForward(world.scope())).toMatchObject(count === 0 ? [] : [obstacle]);
  });

  test("refuses if the set's parent would undo that", () => {
    const world = openArgo();
    world.merge("set", "spec", { preservedFields: { annotations: ["other"] } });
    expect(findObstaclesForward(world.scope("web"))).toMatchObject([
      { where: "ApplicationSet argocd/set" },
    ]);
  });

  test.each([
    ["in-cluster", 0],
    ["edited", 1],
  ])("on the way back, compares a live root with its copy: %s", (name, problemCount) => {
    const world = openArgo();
    world.run(nextStepForward);
    const spec = { destination: { name } };
    const roots = [{ kind: "Application", namespace: "argocd", name: "root", spec }];
    const [prod] = world.stacks;
    if (prod?.children) world.stacks[0] = { ...prod, children: { ...prod.children, roots } };
    expect(findObstaclesBack(world.scope())).toHaveLength(problemCount);
  });

  test("does not pause a set that also generates an Application for another cluster", () => {
    const world = openArgo("in-cluster", application("web-west", "west", GENERATED));
    expect(findObstaclesForward(world.scope())).toEqual([]);
    expect(world.run(nextStepForward).kind).toBe("done");
    expect(world.log.slice(2, -1)).toEqual([
      "preserved the pause in set",
      "paused root",
      "paused shop",
      "paused web",
    ]);
  });

  test.each([
    ["syncs only that declaration", {}, ["synced the declarations of root", "resumed shop"]],
    ["waits for a person if the change is not approved", { approval: { commit: "a" } }, []],
  ])(
    "with a parent that does not update its child by itself, the way back %s",
    (_, status, log) => {
      const world = openArgo();
      world.run(nextStepForward, "shop");
      const shop = { group: "argoproj.io", kind: "Application", namespace: "argocd", name: "shop" };
      world.merge("root", "status", { resources: [{ ...shop, status: "OutOfSync" }] });
      world.statuses = { root: status };
      world.run(nextStepBack, "shop");
      expect(world.log.filter((each) => /^(?:synced|resumed)/.test(each))).toEqual(log);
    },
  );
});

describe("the switch of a spoke", () => {
  test("pauses its Applications and its Secret, and leaves the hub running", () => {
    const world = openSpoke();
    expect(world.run(nextStepForward).kind).toBe("done");
    expect(world.log.slice(2, -1)).toEqual([
      "preserved the pause in set",
      "paused shop",
      "paused web",
      "paused east",
    ]);
  });

  test("does not pause the Secret while an Application of the spoke stays with the hub", () => {
    const world = openSpoke(application("legacy", "east"));
    world.run(nextStepForward);
    expect(isPaused(world.get("east"))).toBe(false);
  });

  test.each(["shop", "added-later"])(
    "cancels the waiting deletion of %s before the hub resumes",
    (name) => {
      const world = openSpoke();
      world.run(nextStepForward);
      world.objects.push(application("added-later", "east"));
      const finalizers = ["resources-finalizer.argocd.argoproj.io/background", "example.com/other"];
      world.merge(name, "metadata", { deletionTimestamp: "2030-01-01T00:00:00Z", finalizers });
      world.run(nextStepBack);
      expect(world.log.filter((each) => /^(?:cancelled|resumed)/.test(each)).slice(0, 2)).toEqual([
        `cancelled the uninstallation of ${name}`,
        "resumed east",
      ]);
      expect(valueAt(world.get(name), "metadata", "finalizers")).toEqual(["example.com/other"]);
    },
  );

  test("is refused without the hub, which has its Applications", () => {
    const world = openSpoke();
    world.objects = [];
    expect(findObstaclesForward(world.scope())).toMatchObject([
      { expected: expect.stringContaining("--hub-context") },
    ]);
  });
});
