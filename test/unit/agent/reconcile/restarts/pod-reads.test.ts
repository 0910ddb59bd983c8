import { describe, expect, test } from "vitest";
import { WATCH_LABEL } from "../../../../support/plan/restart-fixture.ts";
import { World } from "../../../../support/pod-reads/world.ts";

const STEPS = {
  rotate: (world) => world.patch("db", { data: { value: "second" } }),
  "rotate back": (world) => world.patch("db", { data: { value: "first" } }),
  "add a key": (world) => world.patch("db", { data: { extra: "more" } }),
  "remove the key": (world) => world.patch("db", { data: { extra: null } }),
  annotate: (world) => world.patch("db", { metadata: { annotations: { a: "b" } } }, "annotator"),
  recreate: (world) => world.createSecret("first"),
  edit: (world) => world.patch("settings", { data: { value: "edit" } }),
  "commit an annotation": (world) => world.commit("git", "note"),
  "restart by hand": (world) => world.workload.restartByHand(),
  "roll out": async (world) => world.rollOut(),
  "scale up": (world) => world.workload.scaleUp(),
  crash: (world) => world.workload.pods.forEach((pod) => world.workload.startContainer(pod, "web")),
  "crash the proxy": (world) =>
    world.workload.pods.forEach((pod) => world.workload.startContainer(pod, "proxy")),
  suspend: async (world) => world.suspend(true),
  resume: async (world) => world.suspend(false),
  // The agent stores its state at most once a second, and no loop runs the pass that it asks for.
  "store the state": async (world) => world.pass(),
  kill: async (world) => world.stopAgent(),
  start: (world) => world.startAgent(),
} as const satisfies Record<string, (world: World) => void | Promise<void>>;

type Row = readonly [restarts: number, steps: readonly (keyof typeof STEPS)[]];

const ROWS: readonly Row[] = [
  [1, ["suspend", "edit", "restart by hand", "roll out", "resume"]],
  [1, ["suspend", "edit", "crash", "kill", "start", "resume"]],
  [1, ["kill", "edit", "scale up", "roll out", "start", "kill"]],
  [1, ["kill", "rotate", "crash", "rotate back"]],
  [1, ["kill", "add a key", "crash", "remove the key"]],
  [1, ["kill", "restart by hand", "roll out", "rotate"]],
  [0, ["rotate", "restart by hand"]],
  [0, ["kill", "rotate", "restart by hand", "roll out"]],
  [0, ["suspend", "edit", "crash the proxy", "kill", "start", "resume"]],
  [0, ["kill", "rotate", "rotate back", "crash"]],
  [0, ["kill", "scale up", "roll out", "annotate"]],
  [0, ["scale up", "roll out", "store the state", "kill", "recreate"]],
  [0, ["crash", "commit an annotation"]],
];

describe("a restart follows what the pods read", () => {
  test.each(ROWS)("%i restarts after %j", async (restarts, steps) => {
    const world = await World.open();
    for (const step of steps) {
      await STEPS[step](world);
      await world.pass();
      // Shorter than `secrets.window`, unless the order must show in the times.
      await world.wait(world.isRunning ? 1_000 : 5_000);
    }
    world.startAgent();
    await world.settle();
    expect(world.faults).toEqual([]);
    expect(world.restarts).toBe(restarts);
    expect(world.status.inSync).toBe(true);
  });

  test("a rotation that is undone in mid-rollout keeps the pods that never had it", async () => {
    const world = await World.open();
    world.workload.scaleUp();
    await world.settle();
    STEPS.rotate(world);
    for (let count = 0; count < 3; count += 1) {
      await world.pass();
      await world.wait(2_000);
    }
    for (let count = 0; count < 3; count += 1) world.workload.step();
    const [untouched] = world.workload.pods;
    await world.pass();
    await world.wait(2_000);
    STEPS["rotate back"](world);
    for (let count = 0; count < 3; count += 1) {
      await world.pass();
      await world.wait(2_000);
    }
    await world.settle();
    expect(world.faults).toEqual([]);
    expect(world.workload.pods).toContain(untouched);
  });

  test("a source with a time in the future restarts the pods once", async () => {
    const world = await World.open();
    world.sourceSkewMs = 3_600_000;
    STEPS.rotate(world);
    await world.settle();
    expect(world.restarts).toBe(1);
    expect(world.status.inSync).toBe(true);
  });

  test("a manager of the data that keeps writing an annotation restarts nothing", async () => {
    const world = await World.open();
    world.patch("db", { data: { value: "second" }, metadata: { annotations: { beat: "0" } } });
    await world.settle();
    for (const beat of ["1", "2"]) {
      STEPS.crash(world);
      world.patch("db", { metadata: { annotations: { beat } } });
      await world.settle();
    }
    expect(world.restarts).toBe(1);
  });

  test("the stored record has neither the Secret's value nor a hash of its annotations", async () => {
    const world = await World.open();
    expect(world.storedReads).toContain("Deployment.apps/shop/web");
    expect(world.storedReads).not.toContain("first");
    expect(world.storedReads).not.toContain("metadataValues");
  });
});

describe("a ConfigMap in Git without a label", () => {
  test.each([
    [0, []],
    [1, ["crash"]],
  ] as const)("%i restarts when an edit is reverted after %j", async (restarts, steps) => {
    const world = await World.open("Deployment", {});
    for (const step of ["suspend", "edit", ...steps, "resume"] as const) {
      await STEPS[step](world);
      await world.pass();
      await world.wait(5_000);
    }
    await world.settle();
    expect(world.faults).toEqual([]);
    expect(world.restarts).toBe(restarts);
  });

  test("Reloader's restart is not repeated, although it is slow and began within the second", async () => {
    const world = await World.open("Deployment", {});
    world.workload.scaleUp();
    await world.settle();
    world.commit("next");
    await world.pass();
    world.workload.restartByHand("reloader.stakater.com/last-reloaded-from");
    for (let count = 0; count < 3; count += 1) world.workload.step();
    await world.pass();
    await world.wait(10_000);
    await world.settle();
    expect(world.faults).toEqual([]);
    expect(world.restarts).toBe(0);
  });
});

describe("a watch that ends is reported", () => {
  const label = Object.keys(WATCH_LABEL)[0] ?? "";

  test.each([
    [1, "second"],
    [0, "first"],
  ])("%i restarts if the Secret comes back without its label as %s", async (restarts, value) => {
    const world = await World.open();
    world.deleteSecret();
    await world.settle();
    expect(world.warnings).toEqual([
      "Secret/shop/db was deleted, so new pods of Deployment.apps/shop/web cannot start; create it again",
    ]);
    world.createSecret(value, {});
    await world.settle();
    expect(world.restarts).toBe(restarts);
    expect(world.warnings).toEqual([expect.stringContaining("Secret/shop/db has lost its label")]);
  });

  test("the warning outlasts the workload", async () => {
    const world = await World.open();
    world.patch("db", { metadata: { labels: { [label]: null } } });
    await world.settle();
    world.deleteWorkload();
    await world.settle();
    expect(world.warnings).toEqual([expect.stringContaining("Secret/shop/db has lost its label")]);
  });

  test("a commit that removes the label ends the watch on purpose", async () => {
    const world = await World.open();
    world.commit("git", "", {});
    await world.settle();
    expect(world.warnings).toEqual([]);
  });

  test.each([
    ["off", 0, []],
    ["lockstep", 1, []],
    ["lockstep", 0, ["restart by hand"]],
  ])(
    "the warning outlasts the agent, until the label is %s, which gives %i restarts after a rotation and %j",
    async (value, restarts, steps) => {
      const world = await World.open();
      world.patch("db", { metadata: { labels: { [label]: null } } });
      await world.settle();
      await world.stopAgent();
      STEPS.rotate(world);
      world.startAgent();
      await world.settle();
      expect(world.restarts).toBe(0);
      expect(world.warnings).toHaveLength(1);
      for (const step of steps) STEPS[step](world);
      await world.settle();
      world.patch("db", { metadata: { labels: { [label]: value } } });
      await world.settle();
      expect(world.restarts).toBe(restarts);
      expect(world.warnings).toEqual([]);
    },
  );
});
