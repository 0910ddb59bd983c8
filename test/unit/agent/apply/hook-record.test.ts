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

/** The log of one upgrade: `<name>` for each apply, and `<name> done` when a Job completes. */
const UPGRADE_LOG = ["migrate", "migrate done", "app", "notify", "notify done"];
/** The install, followed by two upgrades: the return to version 1 counts as an upgrade too. */
const EXPECTED_LOG = [
  "migrate",
  "migrate done",
  "setup",
  "setup done",
  "app",
  ...UPGRADE_LOG,
  ...UPGRADE_LOG,
];

function finishJobs({ cluster }: FakeStack, log: string[]): void {
  for (const [key, job] of cluster.objects) {
    if (job["kind"] !== "Job" || job["status"] !== undefined) continue;
    log.push(`${key.split("/").at(-1)} done`);
    cluster.put({ ...job, status: { conditions: [{ type: "Complete", status: "True" }] } });
  }
}

/** Runs one pass. If the agent is killed, returns a new agent on the same cluster and Git. */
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
 * Installs version 1, upgrades to 2, and goes back to 1 with a new commit. The agent is killed just
 * before write number `killAt`, or never if `killAt` is 0.
 */
async function runScenario(killAt: number): Promise<{ log: string[]; writes: number }> {
  let fake = openFakeStack();
  const result = { log: new Array<string>(), writes: 0 };
  fake.cluster.onRequest = (request) => {
    if (!/^(?:apply|delete) /.test(request)) return;
    result.writes += 1;
    if (result.writes === killAt) throw KILL_ERROR;
    // Writes of the state ConfigMap (`lockstep-<stack>`) are not logged.
    if (request.startsWith("apply") && !request.includes("lockstep-")) {
      result.log.push(request.replace(/.*\//, ""));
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
      // Jobs finish after every second pass, so some passes see them still running.
      if (pass % 2 === 1) finishJobs(fake, result.log);
    }
    expect(fake.reconciler.status.inSync).toBe(true);
  }
  return result;
}

it("runs each hook once and in order, even if the agent is killed at any write", async () => {
  const { log, writes } = await runScenario(0);
  expect(log).toEqual(EXPECTED_LOG);
  for (let killAt = 1; killAt <= writes; killAt += 1) {
    expect((await runScenario(killAt)).log, `killed at write ${killAt}`).toEqual(EXPECTED_LOG);
  }
});

it("reports a hook deleted by its delete policy as finished, not as removed from Git", async () => {
  const fake = openFakeStack();
  fake.source.commit({
    "job.json": JSON.stringify(hookJob("a", argoHook("PreSync", "HookSucceeded"))),
  });
  await passOrRestart(fake);
  finishJobs(fake, []);
  await passOrRestart(fake);
  expect(fake.reconciler.status.orphans.map((each) => explainOrphan(each))).toEqual([
    "finished hook, being deleted",
  ]);
});
