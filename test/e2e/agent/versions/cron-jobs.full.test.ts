import { expect, test } from "vitest";
import { type JsonObject, objectAt, valueAt } from "../../../../src/core/model/object/json.ts";
import { idOf, labelOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import type { Files } from "../../../support/git/git-repository.ts";
import { runKubectl } from "../../../support/kubectl/user-command.ts";
import {
  addressIn,
  deployment,
  idIn,
  manifestFiles,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { blockersOf, passUntil, runPasses } from "../../../support/stack/stack-helpers.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";

/** A database, and a CronJob that runs only when the test starts it. */
function filesAt(version: string): Files {
  return manifestFiles(db(version), cronJob(version));
}

const LONG_RUNNING_METADATA = { annotations: { "test.lockstep.dev/completes-after": "10m" } };

function db(version: string): JsonObject {
  return deployment("db", { pod: { containers: [{ name: "db", image: `db:${version}` }] } });
}

function cronJob(version: string): JsonObject {
  // `@lockstep` waits until the target runs at least the dependent's version.
  const annotations = { "lockstep.dev/after": "Deployment.apps/db@lockstep" };
  const spec = { restartPolicy: "Never", containers: [{ name: "dump", image: `dump:${version}` }] };
  const manifest: JsonObject = {
    apiVersion: "batch/v1",
    kind: "CronJob",
    metadata: { name: "dump" },
    spec: {
      schedule: "0 0 1 1 *",
      suspend: true,
      jobTemplate: { spec: { template: { metadata: LONG_RUNNING_METADATA, spec } } },
    },
  };
  return withMetadata(manifest, { annotations });
}

const JOB_NAME = "dump-29412345";

/** The Job that the CronJob controller would create on schedule. */
function jobOf(cron: JsonObject): JsonObject {
  const { namespace, name } = idOf(cron);
  const owner = { apiVersion: "batch/v1", kind: "CronJob", name, uid: uidOf(cron) };
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { namespace, name: JOB_NAME, ownerReferences: [{ ...owner, controller: true }] },
    spec: objectAt(cron, "spec", "jobTemplate", "spec") ?? {},
  };
}

describeReal("CronJobs and versions", () => {
  test("with hash tags, a target goes back after its CronJob's later Jobs are gone", async () => {
    const stack = await openTestStack();
    const { namespace } = stack;
    for (const tag of ["sha-9f2c1de", "sha-04be7aa"]) {
      const commit = await stack.commit(filesAt(tag));
      await passUntil(
        stack,
        "both are applied",
        ({ inSync, revision }) => inSync && revision === commit,
      );
    }
    await runKubectl(["create", "job", "now", "--from=cronjob/dump", `--namespace=${namespace}`]);
    await eventually("the Job's pod exists", async () => {
      const pods = await admin().list({ apiVersion: "v1", kind: "Pod", namespace });
      return pods.some((pod) => labelOf(pod, "job-name") === "now");
    });

    await stack.commit(filesAt("sha-9f2c1de"));
    await runPasses(stack, 5);
    expect(blockersOf(stack, idIn(namespace, db("")))).toEqual([
      "CronJob/dump DependentFirst wants rolled back has a Job of the later version still runs",
    ]);

    await runKubectl(["delete", "job", "now", `--namespace=${namespace}`]);
    await passUntil(stack, "both are back", ({ inSync }) => inSync);
  });

  test("a target is downgraded after its CronJob's higher-version Jobs are gone", async () => {
    const stack = await openTestStack();
    const { namespace } = stack;
    const [target, dependent] = [db("2.0.0"), cronJob("2.0.0")];
    await stack.commit(filesAt("2.0.0"));
    await passUntil(stack, "both are applied", ({ inSync }) => inSync);
    const job = jobOf(await admin().get(addressIn(namespace, dependent)));
    await admin().create(job);
    await eventually("the Job's pod exists", async () => {
      const pods = await admin().list({ apiVersion: "v1", kind: "Pod", namespace });
      return pods.some((pod) => labelOf(pod, "job-name") === JOB_NAME);
    });

    const downgradeCommit = await stack.commit(filesAt("1.0.0"));
    await passUntil(stack, "the CronJob is downgraded", ({ objects }) =>
      objects.some(
        ({ id, appliedRevision }) => id.includes("CronJob") && appliedRevision === downgradeCommit,
      ),
    );
    await runPasses(stack, 5);
    // A blocker reads `<target> <reason> wants <required> has <observed>`.
    expect(blockersOf(stack, idIn(namespace, target))).toEqual([
      "CronJob/dump VersionAhead wants 1.0.0 has 2.0.0",
    ]);
    // The CronJob is ready although its old Job still runs, because that Job ends on its own.
    expect(stack.object(idIn(namespace, dependent))?.phase).toBe("Ready");

    await runKubectl(["delete", "job", JOB_NAME, `--namespace=${namespace}`]);
    await passUntil(stack, "both are downgraded", ({ inSync }) => inSync);
    const imagePath = ["spec", "template", "spec", "containers", 0, "image"];
    expect(valueAt(await admin().get(addressIn(namespace, target)), ...imagePath)).toBe("db:1.0.0");
  });

  test("a downgrade waits for a manual Job, but not for an unrelated one", async () => {
    const stack = await openTestStack();
    const { namespace } = stack;
    const id = idIn(namespace, db("2.0.0"));
    await stack.commit(filesAt("2.0.0"));
    await passUntil(stack, "both are applied", ({ inSync }) => inSync);
    await runKubectl(["create", "job", "by-hand", "--from=cronjob/dump", "-n", namespace]);
    // Only the Job's owner tells a copy of the CronJob's pod from the original.
    const containers = [{ name: "dump", image: "dump:2.0.0" }];
    const template = {
      metadata: LONG_RUNNING_METADATA,
      spec: { restartPolicy: "Never", containers },
    };
    const metadata = { namespace, name: "dump-unrelated" };
    await admin().create({ apiVersion: "batch/v1", kind: "Job", metadata, spec: { template } });
    async function listJobPods(): Promise<readonly JsonObject[]> {
      const pods = await admin().list({ apiVersion: "v1", kind: "Pod", namespace });
      return pods.filter((pod) => labelOf(pod, "job-name") !== undefined);
    }
    await eventually("both Jobs have a pod", async () => (await listJobPods()).length === 2);

    const commit = await stack.commit(filesAt("1.0.0"));
    await passUntil(stack, "the CronJob is downgraded", ({ objects }) =>
      objects.some((each) => each.id !== id && each.appliedRevision === commit),
    );
    await runPasses(stack, 3);
    expect(blockersOf(stack, id)).toEqual(["CronJob/dump VersionAhead wants 1.0.0 has 2.0.0"]);
    expect(stack.reconciler.status.refusals).toEqual([]);

    stack.start();
    const [pod = {}] = (await listJobPods()).filter(
      (each) => labelOf(each, "job-name") === "by-hand",
    );
    const finished = { merge: { status: { phase: "Succeeded" } } };
    await admin().patch(
      { apiVersion: "v1", kind: "Pod", namespace, name: idOf(pod).name },
      finished,
      { subresource: "status" },
    );
    await stack.until("both are downgraded", ({ inSync }) => inSync);
  });
});
