import { hash } from "node:crypto";
import { expect, test } from "vitest";
import {
  decodeRelease,
  encodeRelease,
} from "../../../../../src/agent/source/release/helm-storage.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";

async function roundTrip(release: JsonObject): Promise<JsonObject | undefined> {
  return decodeRelease({ secret: { data: { release: await encodeRelease(release) } } });
}

test("a record with more than 250,000 values is not read", async () => {
  const manifest = `"${",".repeat(300_000)}\\`;
  const values = Array.from({ length: 249_000 }, () => 0);
  expect(await roundTrip({ manifest, values })).toBeDefined();
  expect(await roundTrip({ manifest, values, more: values.slice(0, 1000) })).toBeUndefined();
});

test.each([
  ["quickly", 10, 0],
  ["at Helm's level if it would not fit otherwise", 30_000, 2],
])("a record is compressed %s", async (_, count, extraFlags) => {
  const manifest = Array.from({ length: count }, (__, index) => hash("sha256", `${index}`)).join();
  // In a gzip header, the ninth byte is 2 for the best compression.
  const bytes = Buffer.from(atob(await encodeRelease({ manifest })), "base64");
  expect(bytes[8]).toBe(extraFlags);
});
