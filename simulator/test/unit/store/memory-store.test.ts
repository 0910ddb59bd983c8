import { expect, test } from "vitest";
import {
  CONFIG_MAPS,
  errorOf,
  locationOf,
  newFolder,
  openTestStore,
  put,
  summarizeChanges,
  summarizeList,
  summarizeObject,
} from "../../../../test/support/embedded/embedded-store.ts";
import type { Change } from "../../../src/store/object-store.ts";

// Objects are written as `namespace/name=data@resourceVersion`. `gone` means that the requested
// revision is not in the history.

test("an object gets the next version with each put", () => {
  const store = openTestStore();
  expect(store.revision).toBe(1);
  expect(summarizeObject(put(store, "shop/a", "1"))).toBe("shop/a=1@2");
  expect(summarizeObject(put(store, "shop/a", "2"))).toBe("shop/a=2@3");
  expect(summarizeObject(store.get(locationOf("shop/a")))).toBe("shop/a=2@3");
  expect(store.revision).toBe(3);
});

test("a removed object carries the version of its removal", () => {
  const store = openTestStore();
  put(store, "shop/a", "1");
  expect(summarizeObject(store.remove(locationOf("shop/a")))).toBe("shop/a=1@3");
  expect(store.get(locationOf("shop/a"))).toBe(undefined);
  expect(store.remove(locationOf("shop/a"))).toBe(undefined);
  expect(store.revision).toBe(3);
});

test("a list is ordered by the bytes of namespace/name", () => {
  const store = openTestStore();
  for (const key of ["b/x", "a/z", "a/😀", "a/\uFFFD", "a-b/y", "a/b", "a0/q"]) put(store, key);
  const names = store.list(CONFIG_MAPS).items.map((item) => summarizeObject(item).split("=")[0]);
  expect(names).toEqual(["a-b/y", "a/b", "a/z", "a/\uFFFD", "a/😀", "a0/q", "b/x"]);
  expect(summarizeList(store.list(CONFIG_MAPS, "a"))).toBe("a/b=@7 a/z=@3 a/\uFFFD=@5 a/😀=@4");
  expect(summarizeList(store.list(CONFIG_MAPS, "A"))).toBe("");
  expect(store.list({ group: "x", plural: "configmaps" })).toEqual({ items: [], revision: 8 });
});

test("objects of different collections are stored separately", () => {
  const store = openTestStore();
  put(store, "shop/a");
  store.put(locationOf("shop/a", "secrets"), {});
  expect(store.list(CONFIG_MAPS).items).toHaveLength(1);
  expect(store.get({ ...locationOf("shop/a"), group: "x" })).toBe(undefined);
});

test("lists an earlier revision while its later changes are still kept", () => {
  const store = openTestStore({ historyMax: 3 });
  put(store, "a/x", "1");
  put(store, "b/y", "1");
  put(store, "a/x", "2");
  put(store, "a/z", "1");
  store.remove(locationOf("b/y"));
  function at(revision: number, namespace = ""): string {
    return summarizeList(store.listAt(CONFIG_MAPS, { namespace, revision }));
  }
  expect(at(6)).toBe("a/x=2@4 a/z=1@5");
  expect(at(5)).toBe("a/x=2@4 a/z=1@5 b/y=1@3");
  expect(at(4)).toBe("a/x=2@4 b/y=1@3");
  expect(at(3)).toBe("a/x=1@2 b/y=1@3");
  expect(at(3, "a")).toBe("a/x=1@2");
  expect(at(2)).toBe("gone");
  expect(at(7)).toBe("gone");
  expect(
    summarizeList(store.listAt(locationOf("a", "secrets"), { namespace: "", revision: 1 })),
  ).toBe("");
});

test("keeps a change history that is limited by count and by size", () => {
  const store = openTestStore({ historyMax: 2 });
  put(store, "a/x", "1");
  put(store, "a/x", "2");
  store.remove(locationOf("a/x"));
  store.put(locationOf("a", "namespaces"), {});
  function since(revision: number): string {
    return summarizeChanges(store.changesSince(CONFIG_MAPS, revision));
  }
  expect(since(1)).toBe("gone");
  expect(since(2)).toBe("modified a/x=2@3, deleted a/x=2@4");
  expect(since(3)).toBe("deleted a/x=2@4");
  expect(since(4)).toBe("");
  expect(since(5)).toBe("");

  const smallStore = openTestStore({ limits: { historyBytesMax: 300 } });
  for (const data of ["1", "2", "3", "4"]) put(smallStore, "a/x", data.repeat(20));
  expect(summarizeChanges(smallStore.changesSince(CONFIG_MAPS, 2))).toBe("gone");
  expect(smallStore.changesSince(CONFIG_MAPS, 4)).toHaveLength(1);
});

test("a change larger than the history limit forces watchers to relist", () => {
  const store = openTestStore({ limits: { historyBytesMax: 10 } });
  put(store, "a/x");
  expect(store.changesSince(CONFIG_MAPS, 1)).toBe(undefined);
  expect(store.changesSince(CONFIG_MAPS, 2)).toEqual([]);
});

test("watchers receive changes in order, including those that a watcher makes", () => {
  const store = openTestStore();
  const received: string[] = [];
  const stopFirst = store.watch((change) => {
    received.push(`1: ${summarizeChanges([change])}`);
    if (change.kind === "added" && change.location.name === "x") put(store, "a/y");
  });
  store.watch((change) => received.push(`2: ${summarizeChanges([change])}`), CONFIG_MAPS);
  put(store, "a/x");
  stopFirst();
  store.remove(locationOf("a/x"));
  store.put(locationOf("a", "namespaces"), {});
  expect(received).toEqual([
    "1: added a/x=@2",
    "2: added a/x=@2",
    "1: added a/y=@3",
    "2: added a/y=@3",
    "2: deleted a/x=@4",
  ]);
});

test("a watcher added during a change gets only later ones, and a stopped one gets none", () => {
  const store = openTestStore();
  const received: string[] = [];
  function lateWatcher(change: Change): void {
    received.push(`late: ${summarizeChanges([change])}`);
  }
  const stop = store.watch(() => {
    stop();
    stopOther();
    store.watch(lateWatcher);
  });
  const stopOther = store.watch((change) => received.push(`other: ${summarizeChanges([change])}`));
  put(store, "a/x");
  expect(received).toEqual([]);
  put(store, "a/x");
  expect(received).toEqual(["late: modified a/x=@3"]);
});

test("a watcher that throws does not block later changes", () => {
  const store = openTestStore();
  const received: string[] = [];
  const stop = store.watch(() => {
    throw new Error("defect");
  });
  store.watch((change) => received.push(summarizeChanges([change])));
  expect(() => put(store, "a/x")).toThrow("defect");
  stop();
  put(store, "a/y");
  expect(received).toEqual(["added a/y=@3"]);
  expect(summarizeList(store.list(CONFIG_MAPS))).toBe("a/x=@2 a/y=@3");
});

test.each([
  [
    "objects",
    { objectsMax: 2 },
    "507: the embedded cluster does not store more than 2 objects: delete some objects first",
  ],
  ["bytes per object", { objectBytesMax: 150 }, "500: etcdserver: request is too large"],
  [
    "total bytes",
    { bytesMax: 300 },
    "507: the embedded cluster does not store more than 300 bytes: delete some objects first",
  ],
])("a write that exceeds the limit of %s is rejected and changes nothing", (_, limits, error) => {
  const store = openTestStore({ limits });
  put(store, "a/x");
  put(store, "a/y");
  const before = summarizeList(store.list(CONFIG_MAPS));
  expect(errorOf(() => put(store, "a/z", "z".repeat(50)))).toBe(error);
  expect(summarizeList(store.list(CONFIG_MAPS))).toBe(before);
  expect(store.revision).toBe(3);
  put(store, "a/x", "1");
  store.remove(locationOf("a/y"));
  put(store, "a/z", "1");
  expect(summarizeList(store.list(CONFIG_MAPS))).toBe("a/x=1@4 a/z=1@6");
});

test("a reopened store has the saved objects but no history", () => {
  const folder = newFolder();
  const first = openTestStore({ folder });
  put(first, "a/x", "1");
  put(first, "a/y", "é\n😀\u2028");
  first.remove(locationOf("a/x"));
  first.close();
  const store = openTestStore({ folder });
  expect(store.revision).toBe(4);
  expect(summarizeList(store.list(CONFIG_MAPS))).toBe("a/y=é\n😀\u2028@3");
  expect(store.changesSince(CONFIG_MAPS, 3)).toBe(undefined);
  expect(store.changesSince(CONFIG_MAPS, 4)).toEqual([]);
  expect(store.changesSince(locationOf("x", "never-seen"), 3)).toBe(undefined);
  expect(summarizeList(store.listAt(CONFIG_MAPS, { namespace: "", revision: 3 }))).toBe("gone");
  expect(summarizeObject(put(store, "a/x", "2"))).toBe("a/x=2@5");
  store.close();
});

test("a closed store rejects writes", () => {
  const store = openTestStore({ folder: newFolder() });
  store.close();
  store.close();
  expect(() => put(store, "a/x")).toThrow("the store is closed");
});
