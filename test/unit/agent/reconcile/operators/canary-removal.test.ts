import { expect, test } from "vitest";
import { type JsonObject, objectAt } from "../../../../../src/core/model/object/json.ts";
import { uidOf } from "../../../../../src/core/model/object/live-object.ts";
import { OperatedStack, resource } from "../../../../support/drift/operated-stack.ts";
import {
  configMapManifest,
  deployment,
  service,
} from "../../../../support/manifests/kube-manifests.ts";
import { CANARY, TARGET } from "../../../../support/rollout/flagger-stack.ts";

const OTHER = configMapManifest("other", { a: "b" });
const WEB = deployment("web");
const SERVICE = service("web");
const TARGET_REF = { apiVersion: "apps/v1", kind: "Deployment", name: "web" };
const PODS = "would delete the pods that serve for Deployment web";

async function open(phase: string, ...others: readonly JsonObject[]): Promise<OperatedStack> {
  const stack = new OperatedStack();
  const canary = resource("Canary.flagger.app", "web", { targetRef: TARGET_REF });
  await stack.commit(OTHER, canary, ...others);
  await stack.report(CANARY, { phase });
  return stack;
}

function setMetadata(stack: OperatedStack, id: string, fields: JsonObject): void {
  const live = stack.live(id);
  stack.cluster.put({ ...live, metadata: { ...objectAt(live, "metadata"), ...fields } });
}

/** Why the Canary is held, or `deleted`. */
function outcomeOf(stack: OperatedStack): string | undefined {
  if (stack.deletes.some(({ ref }) => ref.id.kind === "Canary")) return "deleted";
  return stack.status.orphans.find(({ id }) => id === CANARY)?.reason;
}

test("a Canary whose target stays is pruned only after a confirmation", async () => {
  const stack = await open("Succeeded", WEB);
  await stack.commit(OTHER, WEB);
  expect(outcomeOf(stack)).toContain(PODS);
  expect(outcomeOf(stack)).toContain("--confirm-prune");
  await stack.confirmPrune();
  expect(outcomeOf(stack)).toBe("deleted");
});

test("a Canary that is removed with its target needs no confirmation", async () => {
  const api = deployment("api");
  const stack = await open("Succeeded", WEB, api);
  await stack.commit(OTHER, api);
  expect(outcomeOf(stack)).toBe("deleted");
});

test.each([
  ["is outside Git", true, PODS],
  ["does not exist", false, "deleted"],
])("the prune of a Canary whose target %s", async (_, exists, expected) => {
  const stack = await open("Succeeded");
  if (exists) stack.put(WEB);
  await stack.commit(OTHER);
  expect(outcomeOf(stack)).toContain(expected);
});

test.each([
  [1, "deleted"],
  [0, PODS],
])(
  "the prune of an initializing Canary whose target has %i replicas",
  async (replicas, expected) => {
    const stack = await open("Initializing", WEB);
    await stack.editAs("flagger", TARGET, { spec: { replicas } });
    await stack.commit(OTHER, WEB);
    expect(outcomeOf(stack)).toContain(expected);
  },
);

test.each([
  ["is in Git", [SERVICE], false, "deleted"],
  ["is not in Git", [], false, "would delete Service web"],
  ["belongs to it", [SERVICE], true, "would delete Service web"],
])("the prune of a Canary that reverts, and whose Service %s", async (...row) => {
  const [, services, isOwned, expected] = row;
  const stack = await open("Succeeded", WEB, ...services);
  setMetadata(stack, CANARY, { finalizers: ["finalizer.flagger.app"] });
  const owner = { kind: "Canary", name: "web", uid: uidOf(stack.live(CANARY)) };
  if (isOwned) setMetadata(stack, "Service/shop/web", { ownerReferences: [owner] });
  await stack.commit(OTHER, WEB, ...services);
  expect(outcomeOf(stack)).toContain(expected);
});
