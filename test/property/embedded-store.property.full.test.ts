import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { ObjectStore } from "../../simulator/src/store/object-store.ts";
import {
  CONFIG_MAPS,
  locationOf,
  newFolder,
  openTestStore,
  put,
  summarizeList,
} from "../support/embedded/embedded-store.ts";
import { propertyRuns } from "../support/runner/property-runs.ts";

const KEYS = ["a/x", "a/y", "b/x", "a-b/x", "c"];

const step = fc.oneof(
  {
    weight: 5,
    arbitrary: fc.record({
      kind: fc.constant("put"),
      key: fc.constantFrom(...KEYS),
      data: fc.string({ unit: "binary" }),
    }),
  },
  {
    weight: 3,
    arbitrary: fc.record({
      kind: fc.constant("remove"),
      key: fc.constantFrom(...KEYS),
      data: fc.constant(""),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      kind: fc.constant("reopen"),
      key: fc.constant(""),
      data: fc.constant(""),
    }),
  },
);

function stateOf(store: ObjectStore): string {
  return `${String(store.revision)}: ${summarizeList(store.list(CONFIG_MAPS))}`;
}

function applyStep(
  store: ObjectStore,
  { kind, key, data }: { kind: string; key: string; data: string },
): void {
  if (kind === "put") put(store, key, data);
  if (kind === "remove") store.remove(locationOf(key));
}

test("a reopened store has the same state after any sequence of writes", async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
      const folder = newFolder();
      const inMemory = openTestStore();
      // The small `logBytesMin` makes the store compact its change log often.
      let onDisk = openTestStore({ folder, logBytesMin: 500 });
      for (const each of steps) {
        if (each.kind === "reopen") {
          onDisk.close();
          onDisk = openTestStore({ folder, logBytesMin: 500 });
        }
        applyStep(onDisk, each);
        applyStep(inMemory, each);
      }
      onDisk.close();
      const reopened = openTestStore({ folder });
      expect(stateOf(reopened)).toBe(stateOf(inMemory));
      reopened.close();
    }),
    propertyRuns(50),
  );
});

test("a list at an old revision never changes, and the store has one change per later revision", async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
      const store = openTestStore();
      const snapshots: { revision: number; list: string }[] = [];
      for (const each of steps) {
        applyStep(store, each);
        snapshots.push({ revision: store.revision, list: summarizeList(store.list(CONFIG_MAPS)) });
      }
      for (const { revision, list } of snapshots) {
        expect(summarizeList(store.listAt(CONFIG_MAPS, { namespace: "", revision }))).toBe(list);
        expect(store.changesSince(CONFIG_MAPS, revision)?.length).toBe(store.revision - revision);
      }
    }),
  );
});
