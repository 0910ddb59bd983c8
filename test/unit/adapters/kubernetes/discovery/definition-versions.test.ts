import { expect, test } from "vitest";
import { DefinitionVersions } from "../../../../../src/adapters/kubernetes/discovery/definition-versions.ts";

const CRD = "CustomResourceDefinition.apiextensions.k8s.io";

function objectsAt(versions: Record<string, string>) {
  return new Map(
    Object.entries(versions).map(([name, resourceVersion]) => [
      `${CRD}/${name}`,
      { metadata: { resourceVersion } },
    ]),
  );
}

test("a second watch that reports the same objects changes nothing", () => {
  const versions = new DefinitionVersions();
  expect(versions.track()(undefined, objectsAt({ a: "1", b: "2" }))).toEqual(["a", "b"]);
  expect(versions.track()(undefined, objectsAt({ a: "1", b: "2" }))).toEqual([]);
});

test("a new list changes what was edited, deleted or created meanwhile", () => {
  const findChanges = new DefinitionVersions().track();
  findChanges(undefined, objectsAt({ a: "1", b: "2", c: "3" }));
  expect(findChanges(undefined, objectsAt({ a: "1", b: "4", d: "5" }))).toEqual(["b", "c", "d"]);
});

test("an event changes only its object", () => {
  const findChanges = new DefinitionVersions().track();
  expect(findChanges(`${CRD}/a`, objectsAt({ a: "1", b: "2" }))).toEqual(["a"]);
  expect(findChanges(`${CRD}/a`, objectsAt({ b: "2" }))).toEqual(["a"]);
});
