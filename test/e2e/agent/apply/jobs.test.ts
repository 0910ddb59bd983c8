import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { uidOf } from "../../../../src/core/model/object/live-object.ts";
import { conditionStatus } from "../../../../src/core/rollout/status-fields.ts";
import { denyNewJobs } from "../../../support/cluster/admission-policies.ts";
import { type AuditEntry, auditMark, auditSince } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  idIn,
  manifestFiles,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { passUntil, runPasses } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

const DEPENDENT = configMapManifest(
  "after",
  { a: "1" },
  { annotations: { "lockstep.dev/after": "Job.batch/migrate" } },
);

/** `annotations` go on the pod, where they tell the fake kubelet how it behaves. */
function migrationJob(
  tag: string,
  specOverrides: JsonObject = {},
  annotations: JsonObject = {},
): JsonObject {
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { name: "migrate" },
    spec: {
      backoffLimit: 0,
      template: {
        metadata: { annotations },
        spec: { restartPolicy: "Never", containers: [{ name: "run", image: `run:${tag}` }] },
      },
      ...specOverrides,
    },
  };
}

const ALLOW_RECREATE = { annotations: { "lockstep.dev/recreate": "allowed" } };

/** The agent's successful writes of Jobs, as `<verb> <HTTP code>`. `patch 201` is a create. */
async function writesOfJob(stack: TestStack, auditPosition: number): Promise<readonly string[]> {
  const entries: readonly AuditEntry[] = await auditSince(auditPosition, {
    user: stack.user.name,
    resource: "jobs",
    isWrite: true,
  });
  return entries.filter(({ code }) => code < 300).map(({ verb, code }) => `${verb} ${code}`);
}

function hasRecordedJobResult(stack: TestStack): boolean {
  return [...stack.reconciler.planning.history.entries.values()].some(
    ({ ended }) => ended !== undefined,
  );
}

function phaseOf(stack: TestStack, object: JsonObject): string | undefined {
  return stack.object(idIn(stack.namespace, object))?.phase;
}

async function untilGone(stack: TestStack, job: JsonObject): Promise<void> {
  const target = addressIn(stack.namespace, job);
  await eventually("the Job is gone", async () => (await admin().find(target)) === undefined);
}

describeReal("Jobs", () => {
  test("a Job holds its dependents until it completes, and stays Done after its TTL deletes it", async () => {
    const job = migrationJob(
      "1",
      { ttlSecondsAfterFinished: 1 },
      { "test.lockstep.dev/completes-after": "1s" },
    );
    const stack = await openTestStack();
    const mark = await auditMark();
    await stack.commit(manifestFiles(job, DEPENDENT));
    await passUntil(stack, "the Job runs", () => phaseOf(stack, job) === "ApplyingChanges");
    expect(await admin().find(addressIn(stack.namespace, DEPENDENT))).toBeUndefined();
    await passUntil(stack, "the stack is in sync", ({ inSync }) => inSync);
    expect(await admin().find(addressIn(stack.namespace, DEPENDENT))).toBeDefined();

    await eventually("the agent has deleted the Job", async () => {
      await stack.pass();
      return (await admin().find(addressIn(stack.namespace, job))) === undefined;
    });
    await passUntil(stack, "the Job is Done", () => phaseOf(stack, job) === "Done");
    await runPasses(stack, 3);
    expect([
      phaseOf(stack, job),
      stack.reconciler.status.inSync,
      stack.reconciler.status.drift,
    ]).toEqual(["Done", true, []]);
    expect(await writesOfJob(stack, mark)).toEqual(["patch 201", "delete 200"]);

    const restarted = await openTestStack({ reuseFrom: stack });
    await restarted.commit(
      manifestFiles(
        job,
        DEPENDENT,
        configMapManifest(
          "third",
          {},
          { annotations: { "lockstep.dev/after": "Job.batch/migrate" } },
        ),
      ),
    );
    expect(await restarted.sync()).toMatchObject({ inSync: true });
    expect(phaseOf(restarted, job)).toBe("Done");
    expect(await writesOfJob(stack, mark)).toEqual(["patch 201", "delete 200"]);
  });

  test("a Job with a TTL of 0 that completes between passes counts as Done, and does not run again", async () => {
    const job = migrationJob(
      "1",
      { ttlSecondsAfterFinished: 0 },
      { "test.lockstep.dev/completes-after": "1s" },
    );
    const stack = await openTestStack();
    const mark = await auditMark();
    await stack.commit(manifestFiles(job, DEPENDENT));
    await stack.pass();
    await eventually("the Job has completed", async () => {
      const live = await admin().get(addressIn(stack.namespace, job));
      return conditionStatus(live, "Complete") === "True";
    });
    await passUntil(stack, "the stack is in sync", ({ inSync }) => inSync);
    await runPasses(stack, 3);
    expect([phaseOf(stack, job), stack.reconciler.status.drift]).toEqual(["Done", []]);
    expect(await writesOfJob(stack, mark)).toEqual(["patch 201", "delete 200"]);
    expect(await admin().find(addressIn(stack.namespace, DEPENDENT))).toBeDefined();
  });

  test("a failed Job holds its dependents, and does not run again after its deletion", async () => {
    const job = migrationJob("fail-1");
    const stack = await openTestStack();
    const mark = await auditMark();
    await stack.commit(manifestFiles(job, DEPENDENT));
    const status = await stack.sync();
    expect([status.inSync, phaseOf(stack, job), phaseOf(stack, DEPENDENT)]).toEqual([
      false,
      "Stalled",
      "DelayingChanges",
    ]);
    await eventually("the Job has failed", async () => {
      const live = await admin().get(addressIn(stack.namespace, job));
      return conditionStatus(live, "Failed") === "True";
    });
    await passUntil(stack, "the failure is recorded", () => hasRecordedJobResult(stack));
    await admin().delete(addressIn(stack.namespace, job));
    await untilGone(stack, job);
    await stack.sync();
    expect([phaseOf(stack, job), phaseOf(stack, DEPENDENT)]).toEqual([
      "Stalled",
      "DelayingChanges",
    ]);
    expect(await writesOfJob(stack, mark)).toEqual(["patch 201"]);
  });

  test("a Job is kept and reported if a policy rejects its replacement", async () => {
    const stack = await openTestStack();
    const old = withMetadata(migrationJob("1"), ALLOW_RECREATE);
    await stack.commit(manifestFiles(old));
    await stack.sync();
    const before = await admin().get(addressIn(stack.namespace, old));
    const denied = withMetadata(migrationJob("denied"), ALLOW_RECREATE);
    await denyNewJobs(stack.namespace, { ...denied, metadata: { name: "trial" } });
    const mark = await auditMark();
    await stack.commit(manifestFiles(denied));
    // `refusals` lists the errors of rejected manifests and requests.
    const { refusals } = await stack.sync();
    await runPasses(stack, 2);
    expect(refusals.map(({ message }) => message)).toEqual([
      expect.stringContaining("it was not recreated, because the replacement would be rejected"),
    ]);
    expect(await writesOfJob(stack, mark)).toEqual([]);
    expect(uidOf(await admin().get(addressIn(stack.namespace, old)))).toBe(uidOf(before));
  });

  test("a change to a Job is rejected with advice; once recreation is allowed, the Job is recreated and its old pods are deleted", async () => {
    const stack = await openTestStack();
    await stack.commit(manifestFiles(migrationJob("1"), DEPENDENT));
    await stack.sync();
    await stack.commit(manifestFiles(migrationJob("2"), DEPENDENT));
    const rejectedStatus = await stack.sync();
    expect(rejectedStatus.refusals.map(({ message }) => message)).toEqual([
      expect.stringContaining(
        'set lockstep.dev/recreate: "allowed" in Git to delete and recreate the object',
      ),
    ]);

    const mark = await auditMark();
    await stack.commit(manifestFiles(withMetadata(migrationJob("2"), ALLOW_RECREATE), DEPENDENT));
    expect(await stack.sync()).toMatchObject({ inSync: true, refusals: [] });
    expect(await writesOfJob(stack, mark)).toEqual(["delete 200", "patch 201"]);
    const pods = await admin().list({ apiVersion: "v1", kind: "Pod", namespace: stack.namespace });
    expect(JSON.stringify(pods)).not.toContain("run:1");
  });
});
