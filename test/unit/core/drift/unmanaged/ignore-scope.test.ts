import { expect, test } from "vitest";
import {
  resolvePointer,
  selectsObject,
} from "../../../../../src/core/drift/unmanaged/ignore-scope.ts";
import { idFrom, yaml } from "../../../../support/plan/graph-builders.ts";

const body = yaml(`
apiVersion: apps/v1
metadata: {labels: {app: web, tier: '2'}, annotations: {example.com/scaled: 'true'}}
spec: {containers: [{name: web, args: [a]}], data: {'0': x}}`);

test.each([
  [{ namespaces: ["sh*"] }, true],
  [{ namespaces: ["other"] }, false],
  [{ target: {} }, true],
  [{ target: { group: "", version: "v1", kind: "Deployment|StatefulSet", name: "w.*" } }, true],
  [{ target: { name: "we" } }, false],
  [{ target: { version: "v2" } }, false],
  [{ target: { namespace: "other" } }, false],
  [{ target: { labelSelector: "app in (db, web),tier>1,!canary,zone!=a" } }, true],
  [{ target: { labelSelector: "app=web,tier notin (2)" } }, false],
  [{ target: { labelSelector: "!app" } }, false],
  [{ target: { annotationSelector: "example.com/scaled==true" } }, true],
  [{ target: { annotationSelector: "app" } }, false],
])("the ignore rule %j selects the Deployment: %s", (rule, expected) => {
  const id = idFrom("Deployment.apps/shop/web");
  expect(selectsObject({ kinds: [], names: [], ...rule }, { id, body })).toBe(expected);
});

test.each([
  ["/spec/containers/0/image", ["/spec/containers/[name=web]/image"]],
  ["/spec/containers/1", ["/spec/containers/[name=injected]"]],
  ["/spec/data/0", ["/spec/data/0"]],
  ["/metadata/annotations/example.com~1scaled", ["/metadata/annotations/example.com~1scaled"]],
  ["/metadata", ["/metadata/labels", "/metadata/annotations"]],
  ["/metadata/name", []],
  ["/status/phase", []],
])("the JSON pointer %s resolves to the paths %j", (pointer, expected) => {
  // A list index is looked up in Git first, and then in the live object.
  const live = yaml("spec: {containers: [{name: first}, {name: injected}]}");
  expect(resolvePointer(pointer, [body, live], undefined)).toEqual(expected);
});
