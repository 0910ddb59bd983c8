import { describe, expect, test } from "vitest";
import { objectAt } from "../../../../src/core/model/object/json.ts";
import { child, live } from "../../../support/agent/child-removal.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";

// `runParent` runs the stack `prod`, which reads `clusters/prod`. It has a child stack for each
// Stack document there and for each folder in `apps`.
// `child(name, spec, folder)` gives a child's Stack document and a ConfigMap named after the child.

const JOB_ID = "Job.batch/shop/migrate";

function job(ttlSecondsAfterFinished = 60): string {
  const spec = { ttlSecondsAfterFinished, template: {} };
  return JSON.stringify({
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { name: "migrate" },
    spec,
  });
}

/** Runs the children `db` and `web`. The Job of `db` has completed and been deleted. */
async function runWithDeletedJob() {
  const agent = await runParent({ ...child("db"), ...child("web"), "db/job.yaml": job() });
  const created = live(agent, JOB_ID);
  const status = { succeeded: 1, conditions: [{ type: "Complete", status: "True" }] };
  const metadata = { ...objectAt(created, "metadata"), resourceVersion: "1000000" };
  agent.cluster.put({ ...created, metadata, status });
  await agent.clock.advance(10_000);
  agent.cluster.remove(JOB_ID);
  await agent.clock.advance(10_000);
  return agent;
}

const MOVE_CASES = [
  [
    "its child is renamed",
    { "clusters/prod/db.yaml": stackDocument("pg", { source: { path: "db" } }) },
  ],
  ["it moves to a sibling", { "db/job.yaml": null, "web/job.yaml": job() }],
  ["it moves to the parent", { "db/job.yaml": null, "clusters/prod/job.yaml": job() }],
] as const;

describe("a Job that its TTL has deleted", () => {
  describe.each(["push", "restart"] as const)("does not run again after a %s", (step) => {
    test.each(MOVE_CASES)("in which %s", async (_, changes) => {
      const agent = await runWithDeletedJob();
      await agent[step](changes);
      await agent.restart();
      expect([agent.has(JOB_ID), agent.statusOf("prod")?.inSync]).toEqual([false, true]);
    });
  });

  test("runs again if it changes as it moves", async () => {
    const agent = await runWithDeletedJob();
    await agent.push({ "db/job.yaml": null, "web/job.yaml": job(61) });
    expect(agent.has(JOB_ID)).toBe(true);
  });

  test.each([
    ["its own stack", "db", 0],
    ["another stack, an hour later", "web", 3_600_000],
  ])("runs again if it is removed, and added to %s", async (_, folder, delayMs) => {
    const agent = await runWithDeletedJob();
    await agent.push({ "db/job.yaml": null });
    await agent.clock.advance(delayMs);
    await agent.push({ [`${folder}/job.yaml`]: job() });
    expect(agent.has(JOB_ID)).toBe(true);
  });
});
