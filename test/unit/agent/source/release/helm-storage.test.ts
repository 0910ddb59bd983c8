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
