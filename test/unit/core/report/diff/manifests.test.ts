import { expect, test } from "vitest";
import { limitToDeclared } from "../../../../../src/core/report/diff/manifests.ts";

test.each([
  ["a default", { a: 1, b: 2 }, { a: 1 }],
  ["an omitted zero value", {}, { a: false, b: [], c: "", d: null }],
  ["another spelling of a quantity", { limits: { cpu: "500m" } }, { limits: { cpu: 0.5 } }],
  ["stringData", { kind: "Secret", data: { a: "x" } }, { kind: "Secret", stringData: { a: "x" } }],
  ["a default in a list", [{ port: 80, protocol: "TCP" }], [{ port: 80 }]],
])("%s is no difference", (_, live, wanted) => {
  expect(limitToDeclared(live, wanted)).toEqual(wanted);
});

test.each([
  ["a missing field", {}, { a: 1 }],
  ["a version that equals another as a number", { tag: "1.10" }, { tag: "1.1" }],
  ["another quantity", { limits: { cpu: "1" } }, { limits: { cpu: 2 } }],
  ["an inserted item", [{ name: "b", x: 1 }, { name: "a" }], [{ name: "a" }]],
])("%s stays a difference", (_, live, wanted) => {
  expect(limitToDeclared(live, wanted)).toEqual(live);
});
