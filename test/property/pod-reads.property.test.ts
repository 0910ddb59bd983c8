import { readConfigureGlobal } from "fast-check";
import { expect, test } from "vitest";
import { WATCH_LABEL } from "../support/plan/restart-fixture.ts";
import { World } from "../support/pod-reads/world.ts";
import { propertyRuns } from "../support/runner/property-runs.ts";
import { type Random, seededRandom } from "./simulation/random.ts";

type Event = (world: World, random: Random) => void | Promise<void>;

function value(random: Random): string {
  return random.pick(["first", "second", "third"]);
}

function withPod(act: (world: World, pod: World["workload"]["pods"][number]) => void): Event {
  return (world, random) => {
    const pod = world.workload.pods[random.int(world.workload.pods.length)];
    if (pod !== undefined) act(world, pod);
  };
}

/** Changes the Secret in a way that drops its label. Someone adds the label after the warning. */
function withoutLabel(write: (world: World, random: Random) => void): Event {
  return async (world, random) => {
    write(world, random);
    world.startAgent();
    await world.pass();
    const isReported = world.warnings.some((each) => each.includes("has lost its label"));
    if (!isReported) world.faults.push("the watch ended in silence");
    if (random.chance(0.5)) await world.settle();
    world.patch("db", { metadata: { labels: WATCH_LABEL } }, "kubectl-label");
    await world.pass();
  };
}

const EVENTS: Readonly<Record<string, Event>> = {
  rotate: (world, random) => world.patch("db", { data: { value: value(random) } }),
  recreate: (world, random) => world.createSecret(value(random)),
  "add or remove a key": (world, random) =>
    world.patch("db", { data: { extra: random.pick(["more", null]) } }),
  "edit the ConfigMap": (world, random) =>
    world.patch("settings", { data: { value: random.pick(["git", "edit", "edit"]) } }),
  annotate: (world, random) => {
    const annotations = { team: random.pick(["a", "b", null]) };
    world.patch("db", { metadata: { annotations } }, "kubectl-annotate");
  },
  commit: (world, random) => world.commit(random.pick(["git", "git", "next"]), value(random)),
  "replace without the label": withoutLabel((world, random) => {
    const metadata = { labels: { "lockstep.dev/watched-by": null } };
    world.patch("db", { metadata, data: { value: value(random) } });
  }),
  "recreate without the label": withoutLabel((world, random) =>
    world.createSecret(value(random), {}),
  ),
  "rollout restart": (world) => world.workload.restartByHand(),
  "scale up": async (world) => {
    world.workload.scaleUp();
    await world.rollOut();
  },
  "delete a pod": withPod((world, pod) => world.workload.deletePod(pod)),
  "restart a container": withPod((world, pod) => world.workload.startContainer(pod, "web")),
  "restart the proxy": withPod((world, pod) => world.workload.startContainer(pod, "proxy")),
  "one step of the controller": (world) => void world.workload.step(),
  "roll out": async (world) => world.rollOut(),
  suspend: async (world) => world.suspend(true),
  resume: async (world) => world.suspend(false),
  "kill the agent": async (world) => world.stopAgent(),
  "start the agent": (world) => world.startAgent(),
};

const EVENT_COUNT = 30;
const { numRuns } = propertyRuns(600, { sample: 8 });
const firstSeed = ((readConfigureGlobal().seed ?? 1) - 1) * numRuns;
const SEEDS = Array.from({ length: numRuns }, (_, index) => firstSeed + index);

test.each(SEEDS)("seed %i: in sync has no stale pod, and no restart is needless", async (seed) => {
  const random = seededRandom(seed);
  const kind = random.pick(["Deployment", "StatefulSet", "DaemonSet"] as const);
  const world = await World.open(kind, seed % 4 < 2 ? WATCH_LABEL : {});
  const log: string[] = [];
  // In a calm history the agent looks after each event, so the judge has few doubts.
  const isHurried = seed % 2 === 1;
  for (let count = 0; count < EVENT_COUNT && world.faults.length === 0; count += 1) {
    const [name, event] = Object.entries(EVENTS)[random.int(Object.keys(EVENTS).length)] ?? [];
    const waitMs = isHurried ? random.pick([0, 300, 1_000, 6_000]) : 6_000;
    const looks = !isHurried || random.chance(0.6);
    log.push(`${name}${looks ? ", pass" : ""}, ${waitMs} ms`);
    world.skewMs = random.pick([0, 0, 90_000, -90_000]);
    await event?.(world, random);
    if (looks) await world.pass();
    await world.wait(waitMs);
  }
  world.startAgent();
  await world.suspend(false);
  await world.settle();
  // The log is long, so it is printed only on failure.
  if (world.faults.length > 0) throw new Error([...world.faults, ...log].join("\n"));
  expect(world.status.inSync).toBe(true);
});
