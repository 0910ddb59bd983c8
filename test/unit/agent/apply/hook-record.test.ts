import { expect, it } from "vitest";
import { explainOrphan } from "../../../../src/core/messages/outcomes.ts";
import { type FakeStack, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { argoHook, helmHook, hookJob } from "../../../support/manifests/hook-manifests.ts";
import { settings } from "../../../support/manifests/kube-manifests.ts";

const KILLED = new Error("killed");

const HOOKS = [
  hookJob("migrate", argoHook("PreSync")),
  hookJob("setup", helmHook("pre-install", "hook-succeeded")),
  hookJob("notify", helmHook("post-upgrade", "hook-succeeded")),
];

const UPGRADE = ["migrate", "migrate done", "app", "notify", "notify done"];
const EXPECTED = ["migrate", "migrate done", "setup", "setup done", "app", ...UPGRADE, ...UPGRADE];

function finishJobs({ cluster }: FakeStack, events: string[]): void {
  for (const [key, job] of cluster.objects) {
    if (job["kind"] !== "Job" || job["status"] !== undefined) continue;
    events.push(`${key.split("/").at(-1)} done`);
    cluster.put({ ...job, status: { conditions: [{ type: "Complete", status: "True" }] } });
  }
}

/** One pass. A killed agent is replaced by one that knows only what the cluster holds. */
async function passOrRestart(world: FakeStack): Promise<FakeStack> {
  try {
    await world.stack.source.fetch();
    await world.stack.pass();
    return world;
  } catch (error) {
    if (error !== KILLED) throw error;
    return openFakeStack({ like: world });
  }
}

/** Installs, upgrades and goes back. The agent dies just before its write number `killAt`. */
async function play(killAt: number): Promise<{ events: string[]; writes: number }> {
  let world = openFakeStack();
  const seen = { events: new Array<string>(), writes: 0 };
  world.cluster.onRequest = (line) => {
    if (!/^(?:apply|delete) /.test(line)) return;
    seen.writes += 1;
    if (seen.writes === killAt) throw KILLED;
    if (line.startsWith("apply") && !line.includes("lockstep-")) {
      seen.events.push(line.replace(/.*\//, ""));
    }
  };
  for (const version of ["1", "2", "1"]) {
    world.source.commit({
      "all.yaml": [...HOOKS, settings("app", { version })]
        .map((each) => JSON.stringify(each))
        .join("\n---\n"),
    });
    for (let pass = 0; pass < 12; pass += 1) {
      world = await passOrRestart(world);
      if (pass > 0 && world.stack.status.inSync) break;
      if (pass % 2 === 1) finishJobs(world, seen.events);
    }
    expect(world.stack.status.inSync).toBe(true);
  }
  return seen;
}

it("runs each hook once and in order, at whichever write the agent is killed", async () => {
  const { events, writes } = await play(0);
  expect(events).toEqual(EXPECTED);
  for (let killAt = 1; killAt <= writes; killAt += 1) {
    expect((await play(killAt)).events, `killed at write ${killAt}`).toEqual(EXPECTED);
  }
});

it("does not report a hook that its policy deletes as removed from Git", async () => {
  const world = openFakeStack();
  world.source.commit({
    "job.json": JSON.stringify(hookJob("a", argoHook("PreSync", "HookSucceeded"))),
  });
  await passOrRestart(world);
  finishJobs(world, []);
  await passOrRestart(world);
  expect(world.stack.status.orphans.map((each) => explainOrphan(each))).toEqual([
    "finished hook, deleted",
  ]);
});
