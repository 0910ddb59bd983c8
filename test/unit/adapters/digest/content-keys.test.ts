import { randomBytes } from "node:crypto";
import { assert, dictionary, property, string } from "fast-check";
import { describe, expect, test } from "vitest";
import { contentKeys } from "../../../../src/adapters/digest/digests.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import type { ContentDigester } from "../../../../src/core/rollout/restart/source-view.ts";

/** Opens the keys of content digests from a Secret's `data`, where they are named `k1`, `k2`, … */
function openKeyRing(data: JsonObject): ContentDigester {
  const keys = contentKeys.open({ kind: "Secret", data });
  if (keys === undefined) throw new Error("no keys");
  return keys;
}

const OLD_KEY_DATA = { k1: randomBytes(32).toString("base64") };
const NEW_KEY_DATA = { k2: randomBytes(32).toString("base64") };
const KEY_RING = openKeyRing(OLD_KEY_DATA);

function secret(data: Readonly<Record<string, string>>, overrides: JsonObject = {}): JsonObject {
  const encoded = Object.entries(data).map(([key, text]) => [key, base64(text)] as const);
  return { kind: "Secret", type: "Opaque", data: Object.fromEntries(encoded), ...overrides };
}

function base64(text: string): string {
  return Buffer.from(text).toString("base64");
}

const BASE_SECRET = secret({ a: "b" });

describe("the content digest", () => {
  test.each([
    ["a character that moves from a value to its key", secret({ a: "bc" }), secret({ ab: "c" })],
    [
      "a character that moves between two values",
      secret({ a: "b", c: "d" }),
      secret({ a: "bc", d: "" }),
    ],
    ["a key that is renamed", BASE_SECRET, secret({ x: "b" })],
    ["an empty value", BASE_SECRET, secret({ a: "b", c: "" })],
    ["CRLF in place of LF", secret({ a: "x\ny" }), secret({ a: "x\r\ny" })],
    [
      "one bit of a binary value",
      secret({}, { data: { a: "AAE=" } }),
      secret({}, { data: { a: "AAA=" } }),
    ],
    [
      "the last byte of 1 MiB",
      secret({ a: "x".repeat(1 << 20) }),
      secret({ a: `${"x".repeat((1 << 20) - 1)}y` }),
    ],
    ["another type", BASE_SECRET, { ...BASE_SECRET, type: "example/other" }],
    ["another kind", { kind: "Secret", data: {} }, { kind: "ConfigMap", data: {} }],
    [
      "a move from data to binaryData",
      { kind: "ConfigMap", data: { a: "Yg==" } },
      { kind: "ConfigMap", binaryData: { a: "Yg==" } },
    ],
    [
      "an empty value in place of no data",
      { kind: "ConfigMap", data: { a: "" } },
      { kind: "ConfigMap" },
    ],
  ])("changes with %s", (_what, one, other) => {
    expect(KEY_RING.digest(one)).not.toBe(KEY_RING.digest(other));
    expect(KEY_RING.isSame(one, KEY_RING.digest(other))).toBe(false);
  });

  test.each<[string, JsonObject, JsonObject]>([
    ["metadata", BASE_SECRET, { ...BASE_SECRET, metadata: { labels: { a: "b" }, uid: "2" } }],
    ["immutable", BASE_SECRET, { ...BASE_SECRET, immutable: true }],
    [
      "line breaks in base64",
      secret({}, { data: { a: "YWJj" } }),
      secret({}, { data: { a: "YW\nJj" } }),
    ],
    ["an omitted default type", secret({ a: "b" }), { kind: "Secret", data: { a: base64("b") } }],
    ["empty data", { kind: "ConfigMap" }, { kind: "ConfigMap", data: {} }],
  ])("ignores %s", (_what, one, other) => {
    expect(KEY_RING.digest(one)).toBe(KEY_RING.digest(other));
  });

  test("differs for different contents, and ignores the order of keys", async () => {
    const data = dictionary(string({ maxLength: 8 }), string({ maxLength: 8 }));
    await assert(
      property(data, data, (one, other) => {
        const reversed = Object.fromEntries(Object.entries(one).toReversed());
        expect(KEY_RING.digest(secret(reversed))).toBe(KEY_RING.digest(secret(one)));
        const isSame = JSON.stringify(sortedEntries(one)) === JSON.stringify(sortedEntries(other));
        expect(KEY_RING.digest(secret(one)) === KEY_RING.digest(secret(other))).toBe(isSame);
      }),
      { numRuns: 300 },
    );
  });
});

function sortedEntries(
  data: Readonly<Record<string, string>>,
): readonly (readonly [string, string])[] {
  return Object.entries(data).toSorted(([a], [b]) => (a < b ? -1 : 1));
}

describe("the key ring", () => {
  test("verifies digests of an older key, and creates new ones with the newest key", () => {
    const bothKeys = openKeyRing({ ...OLD_KEY_DATA, ...NEW_KEY_DATA });
    expect(bothKeys.isSame(BASE_SECRET, KEY_RING.digest(BASE_SECRET))).toBe(true);
    expect(bothKeys.isSame(secret({ a: "c" }), KEY_RING.digest(BASE_SECRET))).toBe(false);
    expect(bothKeys.digest(BASE_SECRET)).toMatch(/^k2-[0-9a-f]{8}\.[0-9a-f]{32}$/);
  });

  test("cannot verify a digest that a different key of the same name created", () => {
    const regeneratedKeys = openKeyRing({ k1: randomBytes(32).toString("base64") });
    expect(regeneratedKeys.isSame(BASE_SECRET, KEY_RING.digest(BASE_SECRET))).toBeUndefined();
  });

  test("k10 is newer than k9", () => {
    const ring = openKeyRing({ k9: OLD_KEY_DATA.k1, k10: NEW_KEY_DATA.k2 });
    expect(ring.digest(BASE_SECRET)).toMatch(/^k10-/);
  });

  test.each<[string, JsonObject]>([
    ["an empty Secret", {}],
    ["a short key", { k1: base64("short") }],
    [
      "keys with invalid names",
      { key: OLD_KEY_DATA.k1, k0: OLD_KEY_DATA.k1, "k1.txt": OLD_KEY_DATA.k1 },
    ],
    ["a value that is not a string", { k1: 1 }],
  ])("finds no usable key in %s", (_what, data) => {
    expect(contentKeys.open({ kind: "Secret", data })).toBeUndefined();
  });

  test("creates a different usable key each time", () => {
    const [one, other] = [contentKeys.generate(), contentKeys.generate()];
    expect(openKeyRing(one).digest(BASE_SECRET)).not.toBe(openKeyRing(other).digest(BASE_SECRET));
  });
});
