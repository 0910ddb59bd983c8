import { expect, test } from "vitest";
import { type JsonObject, objectAt, textAt } from "../../../../../src/core/model/object/json.ts";
import { uidOf } from "../../../../../src/core/model/object/live-object.ts";
import { OperatedStack, resource } from "../../../../support/drift/operated-stack.ts";
import { configMapManifest, withMetadata } from "../../../../support/manifests/kube-manifests.ts";
import { workload } from "../../../../support/restarts/fake-restart-stack.ts";

const GATEWAY = "APIcast.apps.3scale.net/shop/gateway";
const PODS = "StatefulSet.apps/shop/gateway";
const READY = { conditions: [{ type: "Ready", status: "True" }] };
const FAILED = { conditions: [{ type: "Ready", status: "False", reason: "ReconcilliationError" }] };

function manifestsOf(key: string, tag: string, labels: JsonObject = {}): readonly JsonObject[] {
  const client = workload("client", { containers: [{ name: "client", image: `client:${tag}` }] });
  return [
    { ...configMapManifest("config", { [key]: "e30=" }, { labels }), kind: "Secret" },
    resource("APIcast.apps.3scale.net", "gateway", {
      embeddedConfigurationSecretRef: { name: "config" },
    }),
    withMetadata(client, {
      annotations: { "lockstep.dev/after": "APIcast.apps.3scale.net/gateway" },
    }),
  ];
}

async function open(): Promise<OperatedStack> {
  const stack = new OperatedStack();
  await stack.commit(...manifestsOf("config.json", "1"));
  stack.put(workload("gateway", {}));
  const owner = { apiVersion: "apps.3scale.net/v1", kind: "APIcast", name: "gateway" };
  const ownerReferences = [{ ...owner, uid: uidOf(stack.live(GATEWAY)), controller: true }];
  const pods = stack.live(PODS);
  stack.cluster.put({ ...pods, metadata: { ...objectAt(pods, "metadata"), ownerReferences } });
  await stack.report(GATEWAY, READY);
  await stack.settle(10_000);
  expect(stack.status.inSync).toBe(true);
  return stack;
}

function stateOf(stack: OperatedStack): readonly unknown[] {
  const client = stack.live("StatefulSet.apps/shop/client");
  return [
    stack.status.objects.find(({ id }) => id === GATEWAY)?.phase,
    textAt(client, "spec", "template", "spec", "containers", 0, "image"),
  ];
}

test("a changed Secret holds dependents until the operator has restarted its pods", async () => {
  const stack = await open();
  await stack.commit(...manifestsOf("new.json", "2"));
  expect(stateOf(stack)).toEqual(["ApplyingChanges", "client:1"]);
  stack.arePodsStuck = true;
  const template = { metadata: { annotations: { secret: "2" } } };
  await stack.editAs("operator", PODS, { spec: { template } });
  await stack.settle(60_000);
  expect(stateOf(stack)).toEqual(["ApplyingChanges", "client:1"]);
  stack.arePodsStuck = false;
  await stack.settle();
  expect(stateOf(stack)).toEqual(["Ready", "client:2"]);
});

test("the wait ends after ten seconds if the operator does not react", async () => {
  const stack = await open();
  await stack.commit(...manifestsOf("new.json", "2"));
  await stack.settle(9_999);
  expect(stateOf(stack)).toEqual(["ApplyingChanges", "client:1"]);
  await stack.settle(1);
  expect(stateOf(stack)).toEqual(["Ready", "client:2"]);
});

test("a new label on the Secret holds nothing", async () => {
  const stack = await open();
  await stack.commit(...manifestsOf("config.json", "2", { a: "b" }));
  expect(stateOf(stack)).toEqual(["Ready", "client:2"]);
});

test("a Secret that the operator rejects fails the rollout, and its fix gets time", async () => {
  const stack = await open();
  await stack.commit(...manifestsOf("wrong.json", "1"));
  await stack.report(GATEWAY, FAILED);
  expect(stack.records[0]?.outcome).toBe("in-progress");
  await stack.settle(11_000);
  expect(stateOf(stack)).toEqual(["Stalled", "client:1"]);
  expect(stack.records[0]?.outcome).toBe("failed");
  await stack.commit(...manifestsOf("config.json", "1"));
  expect(stateOf(stack)).toEqual(["ApplyingChanges", "client:1"]);
});
