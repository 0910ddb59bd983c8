import { expect, test } from "vitest";
import { valueAt } from "../../../../src/core/model/object/json.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import { type ObjectAddress, objectAddressOf } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { requireFeature } from "../../../support/cluster/server-features.ts";
import { manifestFiles } from "../../../support/manifests/kube-manifests.ts";
import { entriesOf } from "../../../support/ownership/managed-fields.ts";
import { runPasses, writesSince } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

const WEB = {
  apiVersion: "v1",
  kind: "Pod",
  metadata: { name: "web" },
  spec: { containers: [{ name: "web", image: "web:1" }] },
};

/** Binds the pod and adds a debug container, each through its subresource. */
async function schedule(target: ObjectAddress): Promise<void> {
  const response = await admin().request({
    method: "POST",
    path: `/api/v1/namespaces/${target.namespace ?? ""}/pods/web/binding`,
    body: {
      apiVersion: "v1",
      kind: "Binding",
      metadata: { name: "web" },
      target: { apiVersion: "v1", kind: "Node", name: "some-node" },
    },
  });
  expect([201, 409]).toContain(response.status);
  const debug = { name: "debugger", image: "debug:1" };
  const strategic = { spec: { ephemeralContainers: [debug] } };
  await admin().patch(
    target,
    { strategic },
    { fieldManager: "kubectl-debug", subresource: "ephemeralcontainers" },
  );
}

async function openScheduled(): Promise<{
  readonly stack: TestStack;
  readonly target: ObjectAddress;
}> {
  const stack = await openTestStack();
  const target = { ...objectAddressOf(WEB), namespace: stack.namespace };
  await stack.commit(manifestFiles(WEB));
  await stack.pass();
  await schedule(target);
  return { stack, target };
}

describeReal("Protected fields of a Pod", () => {
  // After the reset, the fields have no owner. If another manager (`peer`) then applies the object,
  // the server assigns them to `before-first-apply`.
  test.each([
    { owner: "nobody", peer: undefined },
    { owner: "before-first-apply", peer: "peer" },
  ])(
    "the node, token and debug container stay after a managedFields reset (owner: $owner)",
    async ({ owner, peer }) => {
      requireFeature("EphemeralContainers");
      const { stack, target } = await openScheduled();
      const reset = { metadata: { managedFields: [{}] } };
      await admin().patch(target, { merge: reset }, { fieldManager: "resetter" });
      if (peer !== undefined) {
        const { apiVersion, kind } = target;
        const metadata = { name: "web", namespace: stack.namespace, annotations: { foreign: "1" } };
        await admin().apply({ apiVersion, kind, metadata }, { fieldManager: peer });
      }
      await untilWatchDelivers(stack, target);
      const before = await admin().get(target);
      const entryNames = entriesOf(before).filter((name) => !name.includes("status"));
      expect(entryNames).toEqual(peer === undefined ? [] : [`${peer} Apply`, `${owner} Update`]);

      await runPasses(stack, 4);

      const after = await admin().get(target);
      expect(after["spec"]).toEqual(before["spec"]);
      expect(valueAt(after, "metadata", "annotations", "foreign")).toBeUndefined();
      const [object] = stack.reconciler.status.objects;
      // `refusals` lists the errors of rejected manifests and requests.
      expect(stack.reconciler.status.refusals).toEqual([]);
      expect(object?.action).toBe("keep");
      const mark = await auditMark();
      await runPasses(stack, 3);
      expect(await writesSince(stack, mark)).toEqual([]);
      expect(entriesOf(after)).toContain("lockstep Apply");
    },
  );
});
