import { expect, test } from "vitest";
import { WatchLineCache } from "../../../src/api/watch/watch-events.ts";
import type { Change } from "../../../src/store/object-store.ts";

function changeAt(revision: number): Change {
  const location = { group: "", plural: "configmaps", namespace: "n", name: "a" };
  return { kind: "modified", location, object: {}, before: {}, revision };
}

test("a change is serialized once for all watches with the same format", () => {
  const cache = new WatchLineCache();
  const serialized: string[] = [];
  const resources = { v1: {}, v2: {} };
  function getLine(
    change: Change,
    version: keyof typeof resources,
    formatKey: string,
  ): Buffer | undefined {
    return cache.getOrSerialize(change, { resource: resources[version], formatKey }, () => {
      serialized.push(`${String(change.revision)} ${version} ${formatKey}`);
      return Buffer.from(serialized.join());
    });
  }
  const [one, two] = [changeAt(1), changeAt(2)];
  const first = getLine(one, "v1", "ADDED object");
  expect(getLine(one, "v1", "ADDED object")).toBe(first);
  for (let count = 0; count < 2; count += 1) {
    getLine(one, "v1", "MODIFIED object");
    getLine(one, "v2", "ADDED object");
  }
  expect(getLine(two, "v1", "ADDED object")).not.toBe(first);
  expect(serialized).toEqual([
    "1 v1 ADDED object",
    "1 v1 MODIFIED object",
    "1 v2 ADDED object",
    "2 v1 ADDED object",
  ]);
});
