import { expect, test } from "vitest";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { configMapManifest } from "../../../support/manifests/kube-manifests.ts";
import {
  consumer,
  type FakeRestartStack,
  openRestartStack,
} from "../../../support/restarts/fake-restart-stack.ts";

const VALUE = "from-an-operator";
const NOTES = "ConfigMap/shop/notes";
const READ = "read Secret/shop/cache";
const DENIAL = 'cannot get resource "secrets" in API group "" in the namespace "shop"';

/** A stack with the ConfigMap `notes`, and a workload that uses the unwatched Secret `cache`. */
async function openStack(mode: string): Promise<FakeRestartStack> {
  const stack = await openRestartStack(["secrets: { window: 0s, watch: labelled }"], []);
  stack.putSecret("cache", VALUE, {});
  const data = { a: "1", b: "1" };
  await stack.commit(consumer("web", "cache"), configMapManifest("notes", data));
  const annotations = { "lockstep.dev/mode": mode };
  await stack.commit(consumer("web", "cache"), configMapManifest("notes", data, { annotations }));
  return stack;
}

function failReads({ cluster }: FakeRestartStack, error: ClusterError): void {
  cluster.onRequest = (line) => {
    if (line === READ) throw error;
  };
}

function liveValues({ status }: FakeRestartStack): readonly unknown[] {
  return status.drift.map(({ live }) => live);
}

test("a revert is reported without its value if a Secret cannot be read", async () => {
  const stack = await openStack("enforce");
  failReads(stack, new ClusterError("throttled", "busy"));
  stack.edit(NOTES, { data: { a: VALUE } });
  await stack.settle(10_000);
  expect(stack.status.drift).toMatchObject([
    { path: "/data/a", action: "reverted", live: "(secret)" },
  ]);
  expect(JSON.stringify(stack.live("ConfigMap/agents/lockstep-shop"))).not.toContain(VALUE);
});

test("new edits are withheld until a retry has read the Secret", async () => {
  const stack = await openStack("observe");
  failReads(stack, new ClusterError("throttled", "busy"));
  stack.edit(NOTES, { data: { a: VALUE, b: "debug" } });
  await stack.settle();
  expect(liveValues(stack)).toEqual(["(secret)", "(secret)"]);

  stack.cluster.onRequest = () => undefined;
  stack.cluster.requests.length = 0;
  await stack.settle();
  expect(liveValues(stack)).toEqual(["(secret)", "debug"]);
  expect(stack.cluster.requests.filter((line) => line === READ)).toHaveLength(1);
});

test("a Secret that the agent may not read withholds nothing", async () => {
  const stack = await openStack("observe");
  failReads(stack, new ClusterError("forbidden", DENIAL));
  stack.edit(NOTES, { data: { a: "debug" } });
  await stack.settle();
  expect(liveValues(stack)).toEqual(["debug"]);
});

test("a Secret is read although the list of Secrets has a transient error", async () => {
  const stack = await openStack("observe");
  stack.cluster.listErrorCode = "unreachable";
  stack.cluster.unlistableKinds.add("Secret");
  stack.edit(NOTES, { data: { a: VALUE, b: "debug" } });
  await stack.settle();
  expect(liveValues(stack)).toEqual(["(secret)", "debug"]);
});
