import { expect, test } from "vitest";
import { type JsonObject, numberAt, textAt } from "../../../../src/core/model/object/json.ts";
import { startAgent } from "../../../support/cli/killable-agent.ts";
import { auditMark, auditSince, summarizeEntry } from "../../../support/cluster/audit-log.ts";
import { clearDeadAgent } from "../../../support/cluster/dead-agent.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  listAgentWrites,
  RECREATE_ALLOWED,
  twoPodDeployment,
} from "../../../support/manifests/immutable-objects.ts";
import {
  addressIn,
  idIn,
  manifestFiles,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { passUntil, runPasses } from "../../../support/stack/stack-helpers.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";

/** Makes an object a dependent of the target `db`. It may never run a higher version than `db`. */
const AFTER_DB = { annotations: { "lockstep.dev/after": "Deployment.apps/db@lockstep" } };

function apiAfterDb(version: string, labels: JsonObject): JsonObject {
  return withMetadata(
    withMetadata(twoPodDeployment("api", version, { labels }), RECREATE_ALLOWED),
    AFTER_DB,
  );
}

describeReal("The order of recreation", () => {
  test("after a kill between the delete and the create, the next agent creates the object once", async () => {
    const stack = await openTestStack();
    // The fake kubelet takes 3 seconds to stop each pod, which leaves time to kill the agent.
    const podAnnotations = { "test.lockstep.dev/stops-after": "3s" };
    const before = withMetadata(
      twoPodDeployment("web", "1.0.0", { podAnnotations }),
      RECREATE_ALLOWED,
    );
    const labels = { app: "web", part: "front" };
    const after = withMetadata(
      twoPodDeployment("web", "1.0.0", { podAnnotations, labels }),
      RECREATE_ALLOWED,
    );
    const target = addressIn(stack.namespace, before);
    await stack.commit(manifestFiles(before));
    const firstAgent = await startAgent(stack);
    await eventually(
      "both pods are ready",
      async () => numberAt(await admin().find(target), "status", "readyReplicas") === 2,
      { timeoutMs: 20_000 },
    );
    const mark = await auditMark();
    await stack.commit(manifestFiles(after));
    await eventually("the agent has sent the delete", async () => {
      return (await listAgentWrites(stack, mark, after)).includes("delete 200");
    });
    await firstAgent.kill();
    await clearDeadAgent(stack);
    await eventually(
      "the Deployment is gone",
      async () => (await admin().find(target)) === undefined,
      {
        timeoutMs: 20_000,
      },
    );
    expect(await listAgentWrites(stack, mark, after)).toEqual(["delete 200"]);

    const secondAgent = await startAgent(stack);
    await eventually(
      `the Deployment is recreated; agent output: ${secondAgent.output()}`,
      async () => textAt(await admin().find(target), "spec", "selector", "matchLabels", "part"),
      { timeoutMs: 25_000 },
    );
    // `patch 201` is the apply that creates the object.
    expect(await listAgentWrites(stack, mark, after)).toEqual(["delete 200", "patch 201"]);
  }, 120_000);

  test("a target that is recreated at a lower version is written after its dependent", async () => {
    const stack = await openTestStack();
    await stack.commit(
      manifestFiles(
        withMetadata(twoPodDeployment("db", "2.0.0"), RECREATE_ALLOWED),
        withMetadata(twoPodDeployment("api", "2.0.0"), AFTER_DB),
      ),
    );
    expect(await stack.sync()).toMatchObject({ inSync: true });
    const mark = await auditMark();
    const labels = { app: "db", part: "back" };
    const downgraded = withMetadata(twoPodDeployment("db", "1.0.0", { labels }), RECREATE_ALLOWED);
    await stack.commit(
      manifestFiles(downgraded, withMetadata(twoPodDeployment("api", "1.0.0"), AFTER_DB)),
    );
    expect(await stack.sync()).toMatchObject({ inSync: true });
    const entries = await auditSince(mark, { user: stack.user.name, isWrite: true });
    const writes = entries.filter(({ resource, code }) => resource === "deployments" && code < 300);
    expect(writes.map(summarizeEntry)).toEqual([
      "patch deployments/api 200",
      "delete deployments/db 200",
      "patch deployments/db 201",
    ]);
  });

  test("a dependent is not deleted for recreation while its target's upgrade is stuck", async () => {
    const stack = await openTestStack();
    const db = twoPodDeployment("db", "1.0.0");
    const api = apiAfterDb("1.0.0", { app: "api" });
    await stack.commit(manifestFiles(db, api));
    expect(await stack.sync()).toMatchObject({ inSync: true });
    const mark = await auditMark();
    const neverReadyDb = twoPodDeployment("db", "2.0.0", {
      podAnnotations: { "test.lockstep.dev/ready": "never" },
    });
    const downgraded = apiAfterDb("0.9.0", { app: "api", part: "front" });
    await stack.commit(manifestFiles(neverReadyDb, downgraded));
    await passUntil(stack, "a pod of db runs 2.0.0 without becoming ready", ({ objects }) =>
      objects.some(({ version }) => version.running.includes("2.0.0")),
    );
    await runPasses(stack, 3);
    const status = stack.object(idIn(stack.namespace, api));
    expect([status?.phase, status?.action]).toEqual(["DelayingChanges", "hold"]);
    expect(await listAgentWrites(stack, mark, api)).toEqual([]);
    expect(await admin().get(addressIn(stack.namespace, api))).toBeDefined();
  });
});
