import { expect, it } from "vitest";
import { explainOrphan } from "../../../../src/core/report/messages/outcomes.ts";
import { type FakeStack, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { argoHook, helmHook, hookJob } from "../../../support/manifests/hook-manifests.ts";
import { configMapManifest } from "../../../support/manifests/kube-manifests.ts";

const KILL_ERROR = new Error("killed");

const HOOKS = [
  hookJob("migrate", argoHook("PreSync")),
  hookJob("setup", helmHook("pre-install", "hook-succeeded")),
  hookJob("notify", helmHook("post-upgrade", "hook-succeeded")),
];

/** An event is an object's name when it is applied, or `<name> done` when its Job completes. */
const UPGRADE_EVENTS = ["migrate", "migrate done", "app", "notify", "notify done"];
const EXPECTED_EVENTS = [
  "migrate",
  "migrate done",
  "setup",
  "setup done",
  "app",
  ...UPGRADE_EVENTS,
  ...UPGRADE_EVENTS,
];

function finishJobs({ cluster }: FakeStack, events: string[]): void {
  for (const [key, job] of cluster.objects) {
    if (job["kind"] !== "Job" || job["status"] !== undefined) continue;
    events.push(`${key.split("/").at(-1)} done`);
    cluster.put({ ...job, status: { conditions: [{ type: "Complete", status: "True" }] } });
  }
}

/** Runs one pass. If the agent is killed, returns a new one without its in-memory state. */
async function passOrRestart(fake: FakeStack): Promise<FakeStack> {
  try {
    await fake.reconciler.source.fetch();
    await fake.reconciler.pass();
    return fake;
  } catch (error) {
    if (error !== KILL_ERROR) throw error;
    return openFakeStack({ reuseFrom: fake });
  }
}

/**
 * Commits versions 1, 2 and 1 again. The agent is killed just before write number `killAt`; 0 never
 * kills it.
 */
async function runScenario(killAt: number): Promise<{ events: string[]; writes: number }> {
  let fake = openFakeStack();
  const log = { events: new Array<string>(), writes: 0 };
  fake.cluster.onRequest = (line) => {
    if (!/^(?:apply|delete) /.test(line)) return;
    log.writes += 1;
    if (log.writes === killAt) throw KILL_ERROR;
    // Writes of the state ConfigMap (`lockstep-<stack>`) are not events.
    if (line.startsWith("apply") && !line.includes("lockstep-")) {
      log.events.push(line.replace(/.*\//, ""));
    }
  };
  for (const version of ["1", "2", "1"]) {
    fake.source.commit({
      "all.yaml": [...HOOKS, configMapManifest("app", { version })]
        .map((each) => JSON.stringify(each))
        .join("\n---\n"),
    });
    for (let pass = 0; pass < 12; pass += 1) {
      fake = await passOrRestart(fake);
      if (pass > 0 && fake.reconciler.status.inSync) break;
      if (pass % 2 === 1) finishJobs(fake, log.events);
    }
    expect(fake.reconciler.status.inSync).toBe(true);
  }
  return log;
}

it("runs each hook once and in order, no matter at which write the agent is killed", async () => {
  const { events, writes } = await runScenario(0);
  expect(events).toEqual(EXPECTED_EVENTS);
  for (let killAt = 1; killAt <= writes; killAt += 1) {
    expect((await runScenario(killAt)).events, `killed at write ${killAt}`).toEqual(
      EXPECTED_EVENTS,
    );
  }
});

it("does not report a hook that its policy deletes as removed from Git", async () => {
  const fake = openFakeStack();
  fake.source.commit({
    "job.json": JSON.stringify(hookJob("a", argoHook("PreSync", "HookSucceeded"))),
  });
  await passOrRestart(fake);
  finishJobs(fake, []);
  await passOrRestart(fake);
  expect(fake.reconciler.status.orphans.map((each) => explainOrphan(each))).toEqual([
    "finished hook, deleted",
  ]);
});
