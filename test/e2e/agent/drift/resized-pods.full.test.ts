import { expect, test } from "vitest";
import { valueAt } from "../../../../src/core/model/object/json.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import { objectAddressOf } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { requireFeature } from "../../../support/cluster/server-features.ts";
import { manifestFiles } from "../../../support/manifests/kube-manifests.ts";
import { runPasses, writesSince } from "../../../support/stack/stack-helpers.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

const POD = {
  apiVersion: "v1",
  kind: "Pod",
  metadata: { name: "web" },
  spec: {
    // The pod is never scheduled, because the fake kubelet cannot resize.
    schedulerName: "nobody",
    containers: [
      {
        name: "web",
        image: "web:1",
        resources: { requests: { cpu: "100m" }, limits: { cpu: "1" } },
      },
    ],
  },
};

describeReal("A resized Pod", () => {
  test("an in-place resize is attributed, and its rejected revert is reported and not retried", async () => {
    requireFeature("InPlacePodVerticalScaling");
    const stack = await openTestStack();
    const target = { ...objectAddressOf(POD), namespace: stack.namespace };
    await stack.commit(manifestFiles(POD));
    await stack.pass();
    const strategic = {
      spec: { containers: [{ name: "web", resources: { requests: { cpu: "200m" } } }] },
    };
    await admin().patch(
      target,
      { strategic },
      { fieldManager: "kubectl-patch", subresource: "resize" },
    );
    await untilWatchDelivers(stack, target);
    const status = await stack.pass();
    expect(
      status.drift.map(
        ({ class: kind, path, manager, operation, attribution, action }) =>
          `${kind} ${path} ${manager} ${operation} ${attribution} ${action}`,
      ),
    ).toEqual([
      // The manager is recorded in managedFields, and the revert failed.
      "changed /spec/containers/[name=web]/resources/requests/cpu kubectl-patch Update recorded failed",
    ]);
    const mark = await auditMark();
    await runPasses(stack, 3);
    expect(await writesSince(stack, mark)).toEqual([]);
    expect(
      // `refusals` lists the errors of rejected manifests and requests.
      status.refusals.map(({ code, message }) => [code, message.includes("Forbidden")]),
    ).toEqual([["immutable", true]]);
    const live = await admin().get(target);
    expect(valueAt(live, "spec", "containers", 0, "resources", "requests", "cpu")).toBe("200m");
  });
});
