import { expect, test } from "vitest";
import { findNarrowing } from "../../../../../src/core/plan/crds/narrowing.ts";
import { yaml } from "../../../../support/plan/graph-builders.ts";

// To narrow a CRD is to remove or restrict a part of it.

/** A CRD whose only field, `a`, has this schema. */
function crdWithField(schema: string) {
  return yaml(
    `spec: {versions: [{name: v1, schema: {openAPIV3Schema: {properties: {a: {${schema}}}}}}]}`,
  );
}

const PRESERVES_UNKNOWN_FIELDS = "x-kubernetes-preserve-unknown-fields: true";

test.each([
  ["properties: {b: {}}", "", "the field a.b"],
  ["items: {properties: {b: {}}}", "items: {}", "the field a[*].b"],
  ["additionalProperties: {}", "additionalProperties: {maxLength: 1}", "the maxLength rule"],
  ["enum: [x, z]", "enum: [x]", "the enum rule of the field a"],
  ["", "enum: [x]", "the enum rule"],
  ["required: [x]", "required: [x, z]", "the required rule"],
  ["maximum: 2", "maximum: 1", "the maximum rule"],
  ["", "minimum: 0", "the minimum rule"],
  ["", "pattern: x", "the pattern rule"],
  ["nullable: true", "nullable: false", "the nullable rule"],
  [PRESERVES_UNKNOWN_FIELDS, "", "the x-kubernetes-preserve-unknown-fields rule"],
  ["", "x-kubernetes-validations: [{rule: x}]", "the x-kubernetes-validations rule"],
])("changing {%s} to {%s} narrows the CRD, but the reverse does not", (wide, narrow, what) => {
  expect(findNarrowing(crdWithField(wide), crdWithField(narrow))).toContain(what);
  expect(findNarrowing(crdWithField(narrow), crdWithField(wide))).toBeUndefined();
});

test.each([
  ["type: string", "type: integer"],
  ["default: false", ""],
  ["pattern: x", "pattern: z"],
  ["x-kubernetes-list-type: set", "x-kubernetes-list-type: atomic"],
  [PRESERVES_UNKNOWN_FIELDS, `${PRESERVES_UNKNOWN_FIELDS}, properties: {b: {type: string}}`],
])("a change between {%s} and {%s} narrows the CRD in either direction", (one, other) => {
  expect(findNarrowing(crdWithField(one), crdWithField(other))).toBeDefined();
  expect(findNarrowing(crdWithField(other), crdWithField(one))).toBeDefined();
});

test("a CRD is not narrowed by a change of description or enum order, or by an empty value that the server drops", () => {
  const stored = crdWithField("description: x, enum: [p, q]");
  const written = crdWithField("enum: [q, p], required: [], nullable: false, default: null");
  expect([findNarrowing(stored, written), findNarrowing(written, stored)]).toEqual([
    undefined,
    undefined,
  ]);
});

test.each([
  ["versions: [{name: v1}, {name: v2}]", "versions: [{name: v1}]", "version v2"],
  ["versions: [{name: v1, served: true}]", "versions: [{name: v1}]", "the flag served"],
  ["versions: [{name: v1, storage: true}]", "versions: [{name: v1}]", "the flag storage"],
  ["versions: [{name: v1, subresources: {status: {}}}]", "versions: [{name: v1}]", "subresources"],
  ["versions: [{name: v1, selectableFields: [x]}]", "versions: [{name: v1}]", "selectable"],
  ["names: {shortNames: [r]}", "", "spec.names.shortNames"],
  ["scope: Cluster", "scope: Namespaced", "spec.scope"],
  ["conversion: {webhook: {clientConfig: {service: {name: a}}}}", "", "spec.conversion"],
])("changing the spec from {%s} to {%s} narrows the CRD", (before, after, what) => {
  expect(findNarrowing(yaml(`spec: {${before}}`), yaml(`spec: {${after}}`))).toContain(what);
});
