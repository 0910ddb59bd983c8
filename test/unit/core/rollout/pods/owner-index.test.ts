import { expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { idOf } from "../../../../../src/core/model/object/live-object.ts";
import { objectKey } from "../../../../../src/core/model/object/object-id.ts";
import { OwnerIndex } from "../../../../../src/core/rollout/pods/owner-index.ts";
import { liveObject } from "../../../../support/rollout/builders.ts";
import { suiteSize } from "../../../../support/runner/soak.ts";

/** An object whose owner has this `kind` and `name`. */
function ownedObject(id: string, kind: string, name: string): JsonObject {
  const apiVersion = ["App", "Part"].includes(kind) ? "example.com/v1" : "apps/v1";
  const ownerReferences = [{ apiVersion, kind, name, uid: `uid-${name}` }];
  return liveObject(id, JSON.stringify({ metadata: { ownerReferences } }));
}

function indexOf(...objects: readonly JsonObject[]): OwnerIndex {
  const index = new OwnerIndex();
  for (const each of objects) index.set(objectKey(idOf(each)), each);
  return index;
}

function descendantNames(index: OwnerIndex, name: string): readonly string[] {
  return index.findDescendants(`uid-${name}`).map((each) => idOf(each).name);
}

const PART = ownedObject("Part.example.com/n/part", "App", "app");
const DEPLOYMENT = ownedObject("Deployment.apps/n/web", "Part", "part");
const POD = ownedObject("Pod/n/web-1-a", "ReplicaSet", "web-1");

test("follows owner references down and up at any depth", () => {
  const index = indexOf(
    POD,
    ownedObject("ReplicaSet.apps/n/web-1", "Deployment", "web"),
    DEPLOYMENT,
    PART,
  );
  expect(descendantNames(index, "app")).toEqual(["web", "part", "web-1-a", "web-1"]);
  expect(index.findAncestors(objectKey(idOf(POD)))).toContain("uid-app");
});

test("a pod whose ReplicaSet is deleted still belongs to its Deployment", () => {
  expect(descendantNames(indexOf(POD, DEPLOYMENT), "part")).toEqual(["web", "web-1-a"]);
});

test("a pod does not belong to a Deployment that only shares its ReplicaSet's name", () => {
  const index = indexOf(POD, DEPLOYMENT, ownedObject("ReplicaSet.apps/n/web-1", "App", "app"));
  expect(descendantNames(index, "part")).toEqual(["web"]);
});

test("a cycle of owners does not loop forever", () => {
  const index = indexOf(PART, ownedObject("App.example.com/n/app", "Part", "part"));
  expect(descendantNames(index, "app")).toEqual(["app", "part"]);
  expect([...index.findAncestors(objectKey(idOf(PART)))]).toEqual(["uid-app", "uid-part"]);
});

test("`set` returns true when a custom resource gets its first owned object or loses its last", () => {
  const index = new OwnerIndex();
  const key = objectKey(idOf(DEPLOYMENT));
  expect([DEPLOYMENT, { ...DEPLOYMENT }, undefined].map((each) => index.set(key, each))).toEqual([
    true,
    false,
    true,
  ]);
});

test("finds the pod of each of thousands of owners", () => {
  // At the soak size, a linear search per owner would time out.
  const length = suiteSize({ sample: 2_000, soak: 50_000 });
  const names = Array.from({ length }, (_, position) => `n${position}`);
  const index = new OwnerIndex();
  for (const name of names) {
    const ownerReferences = [{ apiVersion: "example.com/v1", kind: "App", uid: `uid-${name}` }];
    const pod = { apiVersion: "v1", kind: "Pod", metadata: { name, uid: name, ownerReferences } };
    index.set(objectKey(idOf(pod)), pod);
  }
  expect(names.flatMap((name) => descendantNames(index, name))).toEqual(names);
});
