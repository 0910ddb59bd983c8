import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { applyJsonPatch } from "../../../src/requests/patch/json-patch.ts";
import { PatchFailure } from "../../../src/requests/patch/patch-document.ts";

/** Operations that each copy `/a` into itself, which doubles its size. */
function nestedCopyOperations(count: number): Parameters<typeof applyJsonPatch>[1] {
  return Array.from({ length: count }, (_, index) => ({
    op: "copy",
    from: "/a",
    path: `/a/${String(index)}`,
    value: undefined,
  }));
}

test("rejects nested copies before they exhaust memory", () => {
  expect(() =>
    applyJsonPatch({ a: { text: "x".repeat(1_000) } }, nestedCopyOperations(40)),
  ).toThrow(PatchFailure);
});

test("rejects many small copies that together exceed the limit", () => {
  // A patch may copy 500,000 values, and each copy of this list counts as about 1,000.
  const smallList = Array.from({ length: 999 }, () => 1);
  const copyOperations = Array.from({ length: 600 }, (_, index) =>
    operation("copy", `/c${index}`, { from: "/a" }),
  );
  expect(() => applyJsonPatch({ a: smallList }, copyOperations)).toThrow(PatchFailure);
  expect(() => applyJsonPatch({ a: smallList }, copyOperations.slice(0, 499))).not.toThrow();
});

test("rejects excessive nesting", () => {
  const deep = `/a${"/a".repeat(1_000)}`;
  const add = { op: "add", path: deep, from: undefined, value: 1 };
  expect(() => applyJsonPatch({}, [add])).toThrow(PatchFailure);
  expect(() =>
    applyJsonPatch(
      { a: {} },
      nestedCopyOperations(1_000).map((each) => ({ ...each, path: "/a/a" })),
    ),
  ).toThrow(PatchFailure);
});

test("treats __proto__ and constructor as ordinary keys", () => {
  const patched = applyJsonPatch(Object.fromEntries([["__proto__", { a: 1 }]]), [
    { op: "add", path: "/__proto__/b", from: undefined, value: 2 },
    { op: "copy", path: "/constructor", from: "/__proto__", value: undefined },
  ]);
  expect(JSON.stringify(patched)).toBe('{"__proto__":{"a":1,"b":2},"constructor":{"a":1,"b":2}}');
});

type Operation = Parameters<typeof applyJsonPatch>[1][number];

function operation(op: string, path: string, rest: Partial<Operation> = {}): Operation {
  return { op, path, from: undefined, value: undefined, ...rest };
}

function tenThousandOperations(build: (index: number) => Operation): readonly Operation[] {
  return Array.from({ length: 10_000 }, (_, index) => build(index));
}

const LARGE_OBJECT = Object.fromEntries(
  Array.from({ length: 50_000 }, (_, key) => [`k${key}`, key]),
);
const LONG_LIST = Array.from({ length: 20_000 }, (_, index) => index);
const DEEP_PATH = `/a${"/a".repeat(140)}`;

test.each([
  [
    "added keys",
    { data: {} },
    tenThousandOperations((key) => operation("add", `/data/k${key}`, { value: "v" })),
  ],
  [
    "keys added to a large object",
    LARGE_OBJECT,
    tenThousandOperations((key) => operation("add", `/n${key}`, { value: "v" })),
  ],
  ["removed keys", LARGE_OBJECT, tenThousandOperations((key) => operation("remove", `/k${key}`))],
  [
    "replaced keys",
    LARGE_OBJECT,
    tenThousandOperations((key) => operation("replace", `/k${key}`, { value: "v" })),
  ],
  [
    "items inserted at the front",
    { l: LONG_LIST },
    tenThousandOperations(() => operation("add", "/l/0", { value: 1 })),
  ],
  ["removed items", { l: LONG_LIST }, tenThousandOperations(() => operation("remove", "/l/0"))],
  [
    "a large object moved back and forth",
    { a: LARGE_OBJECT },
    tenThousandOperations((key) =>
      key % 2 === 0
        ? operation("move", "/b", { from: "/a" })
        : operation("move", "/a", { from: "/b" }),
    ),
  ],
  [
    "copied keys",
    { a: "x" },
    tenThousandOperations((key) => operation("copy", `/c${key}`, { from: "/a" })),
  ],
  [
    "tested keys",
    LARGE_OBJECT,
    tenThousandOperations((key) => operation("test", `/k${key}`, { value: key })),
  ],
  [
    "long paths",
    DEEP_PATH.split("/").reduceRight<JsonObject>((inner) => ({ a: inner }), {}),
    tenThousandOperations((key) => operation("add", `${DEEP_PATH}/k${key}`, { value: 1 })),
  ],
])("10,000 operations stay within the work limit: %s", (_, document, operations) => {
  expect(() => applyJsonPatch(document, operations)).not.toThrow();
});

const LARGE_OBJECT_COPY = Object.fromEntries(Object.entries(LARGE_OBJECT));

test.each([
  [
    "comparing a large object again and again",
    { a: LARGE_OBJECT },
    tenThousandOperations(() => operation("test", "/a", { value: LARGE_OBJECT_COPY })),
  ],
  [
    "moving the items of a very long list",
    { l: Array.from({ length: 700_000 }, () => 0) },
    tenThousandOperations(() => operation("add", "/l/0", { value: 1 })),
  ],
])("rejects a patch over the work limit: %s", (_, document, operations) => {
  expect(() => applyJsonPatch(document, operations)).toThrow(PatchFailure);
});

test("does not modify the document or the patch", () => {
  const document = { a: { b: [1, { c: 2 }] }, d: { e: 3 } };
  const value = { x: { y: 1 } };
  const before = JSON.stringify([document, value]);
  applyJsonPatch(document, [
    operation("add", "/a/b/0", { value }),
    operation("replace", "/a/b/0/x/y", { value: 2 }),
    operation("remove", "/d/e"),
    operation("move", "/a/b/-", { from: "/a/b/2" }),
    operation("replace", "/a/b/-1/c", { value: 9 }),
  ]);
  expect(JSON.stringify([document, value])).toBe(before);
});

test("a copy and its source change independently, even after earlier changes", () => {
  const patched = applyJsonPatch({ a: { x: [{ n: 1 }] } }, [
    operation("replace", "/a/x/0/n", { value: 2 }),
    operation("copy", "/b", { from: "/a" }),
    operation("replace", "/b/x/0/n", { value: 3 }),
    operation("add", "/a/x/-", { value: 4 }),
    operation("copy", "/c", { from: "/b/x" }),
    operation("remove", "/b/x/0"),
  ]);
  expect(patched).toEqual({ a: { x: [{ n: 2 }, 4] }, b: { x: [] }, c: [{ n: 3 }] });
});
