import { expect, test } from "vitest";
import { confirmPrune } from "../../../../src/agent/operations/controls.ts";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { findConfirmation } from "../../../../src/core/state/status/actions.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeStack } from "../../../support/agent/run-fake-stack.ts";
import { applyObject } from "../../../support/agent/server-side-apply.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const KEY = keyFrom("CustomResourceDefinition.apiextensions.k8s.io/routes.example.org");
const OLDER = { host: { type: "string" } };
const NEWER = { ...OLDER, retries: { type: "integer", default: 3 } };

/** A CRD whose `spec.rules` has items with these fields. */
function crd(fields: JsonObject, keywords: JsonObject = {}): JsonObject {
  const rules = { items: { properties: fields, ...keywords } };
  const schema = { openAPIV3Schema: { properties: { spec: { properties: { rules } } } } };
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: "routes.example.org" },
    spec: {
      group: "example.org",
      scope: "Namespaced",
      names: { kind: "Route", plural: "routes" },
      // The item without a name makes the fake server treat the list as atomic, as the real one does.
      versions: [{ name: "v1", served: true, storage: true, schema }, {}],
    },
  };
}

function route(rule: JsonObject, metadata: JsonObject = {}): JsonObject {
  return {
    apiVersion: "example.org/v1",
    kind: "Route",
    metadata: { name: "web", namespace: "shop", ...metadata },
    spec: { rules: [{ host: "a" }, rule] },
  };
}

async function install(inGit: readonly JsonObject[], outside: readonly JsonObject[]) {
  const fake = openFakeStack({});
  const { clock, cluster, source } = fake;
  async function commit(...objects: readonly JsonObject[]) {
    source.commit({ "all.yaml": objects.map((each) => JSON.stringify(each)).join("\n---\n") });
    await clock.advance(65_000);
  }
  const established = { conditions: [{ type: "Established", status: "True" }] };
  cluster.put({ ...applyObject(undefined, crd(NEWER), "kubectl"), status: established });
  for (const each of outside) cluster.put(each);
  source.commit({ "all.yaml": JSON.stringify(crd(NEWER)) });
  runFakeStack(fake);
  await commit(crd(NEWER), ...inGit);
  return {
    ...fake,
    commit,
    hasRetries: () => JSON.stringify(cluster.objects.get(KEY)?.["spec"]).includes("retries"),
  };
}

test("a CRD that would drop a value waits for a confirmation", async () => {
  const { clock, commit, hasRetries, reconciler } = await install([], [route({ retries: 5 })]);
  await commit(crd(OLDER));
  expect(hasRetries()).toBe(true);
  expect(reconciler.status.objects[0].blockers).toMatchObject([
    { reason: "RemovesFields", have: expect.stringContaining("spec.rules.*.retries of Route") },
  ]);

  await confirmPrune(reconciler, findConfirmation(reconciler.status)?.commit ?? "none");
  await clock.advance(5_000);
  expect(hasRetries()).toBe(false);
});

test("the hold ends when the resource gives up the field", async () => {
  const { clock, cluster, commit, hasRetries } = await install([], [route({ retries: 5 })]);
  await commit(crd(OLDER));
  cluster.put(route({}));
  await clock.advance(65_000);
  expect(hasRetries()).toBe(false);
});

const OWNED = { ownerReferences: [{ apiVersion: "v1", kind: "Service", name: "web", uid: "1" }] };
const KEEPS_UNKNOWN = { "x-kubernetes-preserve-unknown-fields": true };

test.each([
  ["no resource sets it", route({ host: "b" }), crd(OLDER)],
  ["it has its default", route({ retries: 3 }), crd(OLDER)],
  ["the resource has an owner", route({ retries: 5 }, OWNED), crd(OLDER)],
  ["the schema keeps unknown fields", route({ retries: 5 }), crd(OLDER, KEEPS_UNKNOWN)],
])("a field is removed unasked if %s", async (_, resource, next) => {
  const { commit, hasRetries } = await install([], [resource]);
  await commit(next);
  expect(hasRetries()).toBe(false);
});

test.each([
  ["gives up the field", route({ host: "b" }), false],
  ["keeps the field", route({ retries: 5 }), true],
])("the stack's own resource counts as in Git, where it %s", async (_, next, isHeld) => {
  const { cluster, commit, hasRetries } = await install([route({ retries: 5 })], []);
  expect(cluster.objects.has(keyFrom("Route.example.org/shop/web"))).toBe(true);
  await commit(crd(OLDER), next);
  expect(hasRetries()).toBe(isHeld);
});

test.each([
  ["an older CRD is held", OLDER, true],
  ["one that also adds a field is applied", { ...OLDER, attempts: { type: "integer" } }, false],
])("if the resources cannot be listed, %s", async (_, fields, isHeld) => {
  const { cluster, commit, hasRetries } = await install([], []);
  cluster.onRequest = (line) => {
    if (line === "list Route") throw new ClusterError("forbidden", "denied");
  };
  await commit(crd(fields));
  expect(hasRetries()).toBe(isHeld);
});
