import type { ServerResponse } from "node:http";
import { expect, onTestFinished, test } from "vitest";
import { InformerPool } from "../../src/adapters/kubernetes/watch/informer-pool.ts";
import { CONFIG_MAPS, namesIn } from "../support/cluster/config-maps.ts";
import { sendJson, startScriptedApi } from "../support/network/scripted-api.ts";
import { eventually } from "../support/runner/eventually.ts";
import { SILENT_LOG } from "../support/time/system-ports.ts";

const PART_OF = "applyset.kubernetes.io/part-of";
const KIND = {
  group: "",
  version: "v1",
  kind: "ConfigMap",
  plural: "configmaps",
  isNamespaced: true,
  isManageable: true,
  hasStatusSubresource: false,
};

/** A ConfigMap that belongs to a stack's ApplySet. */
function member(applySetId: string, name: string, resourceVersion: string) {
  const metadata = { name, resourceVersion, labels: { [PART_OF]: applySetId } };
  return { apiVersion: "v1", kind: "ConfigMap", metadata };
}

/** Starts the watches of six stacks on a server whose lists all have the same items. */
async function startStacks({
  isSharedWatchForbidden = false,
  items = [] as object[],
  namespaces = 1,
} = {}) {
  const server = {
    version: "10",
    lists: [] as string[],
    remainingItemCount: 0,
    watches: [] as ServerResponse[],
    beforeList: async (): Promise<unknown> => undefined,
  };
  const { client } = await startScriptedApi((request, response) => {
    // Only the selector of a single stack contains `=`, which is encoded as %3D.
    if (isSharedWatchForbidden && !request.url?.includes("%3D")) {
      sendJson(response, { status: 403, body: {} });
    } else if (request.url?.includes("watch=true")) {
      response.flushHeaders();
      server.watches.push(response);
    } else {
      server.lists.push(decodeURIComponent(request.url ?? ""));
      void server.beforeList().then(() =>
        sendJson(response, {
          body: {
            metadata: {
              resourceVersion: server.version,
              remainingItemCount: server.remainingItemCount,
            },
            items,
          },
        }),
      );
    }
  });
  const pool = new InformerPool({
    client,
    findKind: async () => KIND,
    log: SILENT_LOG,
    countNamespaces: () => namespaces,
  });
  onTestFinished(() => pool.stop());
  function watch(applySetId: string) {
    return pool.watch({ ...CONFIG_MAPS, labelSelector: `${PART_OF}=${applySetId}` }, () => {});
  }
  function sendEvent(
    applySetId: string,
    name: string,
    resourceVersion: string,
    type = "ADDED",
  ): void {
    const object = member(applySetId, name, resourceVersion);
    server.watches.at(-1)?.write(`${JSON.stringify({ type, object })}\n`);
  }
  const stacks = ["a", "b", "c", "d", "e", "f"].map(watch);
  async function waitForResourceVersion(version: string): Promise<void> {
    await eventually(`all watches are at resourceVersion ${version}`, () =>
      stacks.every((each) => each.state().resourceVersion === version),
    );
  }
  await waitForResourceVersion("10");
  return { server, pool, stacks, watch, sendEvent, waitForResourceVersion };
}

test("a stack that starts later gets its objects from the shared list and the events since, without a new request", async () => {
  const items = [member("a", "x", "5"), member("late", "kept", "6"), member("late", "gone", "7")];
  const { server, stacks, watch, sendEvent, waitForResourceVersion } = await startStacks({ items });
  sendEvent("late", "gone", "11", "DELETED");
  sendEvent("late", "new", "12");
  sendEvent("b", "kept", "13", "MODIFIED");
  await waitForResourceVersion("13");
  const lateWatch = watch("late");
  await eventually("the watch has synced", () => lateWatch.state().kind === "synced");
  expect([lateWatch, ...stacks.slice(0, 3)].map(namesIn)).toEqual([["new"], ["x"], ["kept"], []]);
  expect([server.lists.length, server.watches.length]).toEqual([1, 1]);
});

test("an event notifies only the stacks that owned or now own the object", async () => {
  const { pool, stacks, sendEvent, waitForResourceVersion } = await startStacks({
    items: [member("a", "x", "5")],
  });
  const notifiedStacks: string[] = [];
  for (const name of ["a", "b", "c"]) {
    pool.watch({ ...CONFIG_MAPS, labelSelector: `${PART_OF}=${name}` }, (key) => {
      if (key !== undefined) notifiedStacks.push(name);
    });
  }
  sendEvent("b", "x", "11", "MODIFIED");
  await waitForResourceVersion("11");
  expect(notifiedStacks).toEqual(["a", "b"]);
  expect(stacks.slice(0, 2).map(namesIn)).toEqual([[], ["x"]]);
});

test("a relist notifies only the stacks whose objects changed, or whose own write is missing from the list", async () => {
  const items = [member("a", "x", "5"), member("b", "y", "6")];
  const { server, pool, waitForResourceVersion } = await startStacks({ items });
  const notifiedStacks = new Set<string>();
  for (const name of ["a", "b", "c", "d"]) {
    pool.watch({ ...CONFIG_MAPS, labelSelector: `${PART_OF}=${name}` }, () =>
      notifiedStacks.add(name),
    );
  }
  await eventually("the first list is reported", () => notifiedStacks.size === 4);
  notifiedStacks.clear();
  pool.recordWrite("ConfigMap", member("c", "deleted-since", "11"));
  items[1] = member("b", "y", "12");
  server.version = "20";
  server.watches[0].end();
  await waitForResourceVersion("20");
  expect([...notifiedStacks].toSorted()).toEqual(["b", "c"]);
});

// If the stacks use more than 16 namespaces, one cluster-wide watch is shared. A first list then
// counts the objects. Up to 10,000 are read in one shared list, and more in one list per namespace.
test.each([
  { namespaces: 16, remainingItemCount: 0, lists: 3, watches: 3 },
  { namespaces: 17, remainingItemCount: 0, lists: 2, watches: 1 },
  { namespaces: 17, remainingItemCount: 10_000, lists: 4, watches: 1 },
])(
  "watching three of $namespaces namespaces, with $remainingItemCount other objects in the cluster, takes $lists lists and $watches watches",
  async ({ namespaces, remainingItemCount, lists, watches }) => {
    const { server, pool } = await startStacks({ namespaces });
    Object.assign(server, { lists: [], watches: [], remainingItemCount });
    const namespaceWatches = ["a", "b", "c"].map((namespace) =>
      pool.watch({ ...CONFIG_MAPS, namespace }, () => {}),
    );
    await eventually(
      "all watches have started and synced",
      () =>
        server.watches.length >= watches &&
        namespaceWatches.every((each) => each.state().kind === "synced"),
    );
    expect([server.lists.length, server.watches.length]).toEqual([lists, watches]);
  },
);

test("a stack that joins a shared watch again gets only the events that are newer than its list", async () => {
  const { server, watch, sendEvent, waitForResourceVersion } = await startStacks();
  const firstWatch = watch("late");
  await eventually("the watch has synced", () => firstWatch.state().kind === "synced");
  firstWatch.stop();
  server.version = "12";
  server.beforeList = async () => {
    sendEvent("late", "older", "11");
    sendEvent("late", "newer", "13");
    await waitForResourceVersion("13");
  };
  const lateWatch = watch("late");
  await eventually("the watch has synced", () => lateWatch.state().kind === "synced");
  expect([namesIn(lateWatch), server.watches.length]).toEqual([["newer"], 1]);
});

test("when one stack's list shows a rebuilt cluster, all stacks list again", async () => {
  const { server, stacks, sendEvent, waitForResourceVersion } = await startStacks();
  sendEvent("b", "lost", "11");
  await waitForResourceVersion("11");
  // Resource versions start again in a rebuilt cluster.
  server.version = "3";
  stacks[0].relist();
  await waitForResourceVersion("3");
  sendEvent("b", "new", "4");
  await eventually("the new watch delivers", () => stacks[1].state().resourceVersion === "4");
  expect(namesIn(stacks[1])).toEqual(["new"]);
});

test("a stack that stops gets no more events, and the others go on after the shared watch ends", async () => {
  const { server, stacks, watch, sendEvent } = await startStacks();
  const stopped = watch("stopped");
  await eventually("the watch has synced", () => stopped.state().kind === "synced");
  stopped.stop();
  sendEvent("stopped", "x", "11");
  server.version = "12";
  server.watches[0].end(`${JSON.stringify({ type: "ERROR", object: { code: 410 } })}\n`);
  await eventually("all have listed again", () =>
    stacks.every((each) => each.state().resourceVersion === "12"),
  );
  sendEvent("a", "y", "13");
  await eventually("the event has arrived", () => namesIn(stacks[0]).includes("y"));
  expect([namesIn(stopped), stopped.state().resourceVersion]).toEqual([[], "10"]);
  expect(server.watches).toHaveLength(2);
});

test("stacks watch separately if the shared watch is forbidden", async () => {
  const { server } = await startStacks({ isSharedWatchForbidden: true });
  await expect.poll(() => server.watches.length).toBe(6);
});

test("equal selections share one cache, which remains when the first watch stops", async () => {
  const { stacks, watch, sendEvent, waitForResourceVersion } = await startStacks();
  const secondWatch = watch("a");
  expect(secondWatch.state().objects).toBe(stacks[0].state().objects);
  stacks[0].stop();
  sendEvent("a", "x", "11");
  await waitForResourceVersion("11");
  expect(namesIn(secondWatch)).toEqual(["x"]);
});
