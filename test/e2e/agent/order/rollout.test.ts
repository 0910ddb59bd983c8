import { expect, test } from "vitest";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { auditMark, auditSince, isFinalPodDelete } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { deployment, manifestFiles } from "../../../support/manifests/kube-manifests.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

describeReal("the order of rolling updates", () => {
  test("api is not upgraded while an old db pod exists, even a terminating one", async () => {
    const stack = await openTestStack();
    await stack.commit(manifestFiles(workload("db", "1.0.0"), apiAfterDb("1.0.0")));
    stack.start();
    await stack.until("db and api are ready", (status) => status.inSync);
    const oldPods = new Set((await podsOf(stack, "db")).map(nameOf));
    expect(oldPods.size).toBe(2);

    const mark = await auditMark();
    const revision = await stack.commit(
      manifestFiles(workload("db", "2.0.0"), apiAfterDb("2.0.0")),
    );
    await stack.until(
      "db and api run the new version",
      (status) => status.inSync && status.revision === revision,
    );
    const { user } = stack;
    const entries = await auditSince(mark, { namespace: stack.namespace });
    const remainingPods = new Set(oldPods);
    const events = entries.flatMap((entry) => {
      if (isFinalPodDelete(entry) && remainingPods.delete(entry.name)) {
        return ["an old db pod is gone"];
      }
      const isAgentRequest = entry.user === user.name && entry.resource === "deployments";
      return isAgentRequest && entry.verb === "patch" && !entry.isDryRun
        ? [`${entry.name} is written`]
        : [];
    });
    expect(events).toEqual([
      "db is written",
      "an old db pod is gone",
      "an old db pod is gone",
      "api is written",
    ]);
  });
});

/** A Deployment with two pods that take 1.5 s to stop. */
function workload(name: string, version: string): JsonObject {
  return deployment(name, {
    spec: {
      replicas: 2,
      template: {
        metadata: {
          labels: { app: name },
          annotations: { "test.lockstep.dev/stops-after": "1500ms" },
        },
        spec: { containers: [{ name, image: `${name}:${version}` }] },
      },
    },
  });
}

function apiAfterDb(version: string): JsonObject {
  const { spec, ...manifest } = workload("api", version);
  // `@lockstep` waits until the target runs at least the dependent's version.
  const annotations = { "lockstep.dev/after": "Deployment.apps/db@lockstep" };
  return { ...manifest, metadata: { name: "api", annotations }, spec: spec ?? {} };
}

async function podsOf(stack: TestStack, app: string): Promise<readonly JsonObject[]> {
  const { namespace } = stack;
  return admin().list({ apiVersion: "v1", kind: "Pod", namespace }, `app=${app}`);
}

function nameOf(object: JsonObject): string {
  return textAt(object, "metadata", "name") ?? "";
}
