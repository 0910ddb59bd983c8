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
});
