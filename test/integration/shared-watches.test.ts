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

/** Starts the watches of six stacks on a server whose lists are empty. */
async function startStacks({ isSharedWatchForbidden = false } = {}) {
  const server = {
    version: "10",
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
      void server.beforeList().then(() =>
        sendJson(response, {
          body: { metadata: { resourceVersion: server.version }, items: [] },
        }),
      );
    }
  });
  const pool = new InformerPool({ client, findKind: async () => KIND, log: SILENT_LOG });
  onTestFinished(() => pool.stop());
  function watch(applySetId: string) {
    return pool.watch({ ...CONFIG_MAPS, labelSelector: `${PART_OF}=${applySetId}` }, () => {});
  }
  function sendAddedEvent(applySetId: string, name: string, resourceVersion: string): void {
    const object = {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name, resourceVersion, labels: { [PART_OF]: applySetId } },
    };
    server.watches.at(-1)?.write(`${JSON.stringify({ type: "ADDED", object })}\n`);
  }
  const stacks = ["a", "b", "c", "d", "e", "f"].map(watch);
  async function waitForResourceVersion(version: string): Promise<void> {
    await eventually(`all are at ${version}`, () =>
      stacks.every((each) => each.state().resourceVersion === version),
    );
  }
  await waitForResourceVersion("10");
  return { server, stacks, watch, add: sendAddedEvent, allAt: waitForResourceVersion };
}

test("a stack that joins a shared watch gets only the events that are newer than its list", async () => {
  const { server, watch, add: sendAddedEvent, allAt: waitForResourceVersion } = await startStacks();
  server.version = "12";
  server.beforeList = async () => {
    sendAddedEvent("late", "older", "11");
    sendAddedEvent("late", "newer", "13");
    await waitForResourceVersion("13");
  };
  const lateWatch = watch("late");
  await eventually("synced", () => lateWatch.state().kind === "synced");
  expect([namesIn(lateWatch), server.watches.length]).toEqual([["newer"], 1]);
});

test("when one stack's list shows a rebuilt cluster, all stacks list again", async () => {
  const {
    server,
    stacks,
    add: sendAddedEvent,
    allAt: waitForResourceVersion,
  } = await startStacks();
  sendAddedEvent("b", "lost", "11");
  await waitForResourceVersion("11");
  server.version = "3";
  stacks[0].relist();
  await waitForResourceVersion("3");
  sendAddedEvent("b", "new", "4");
  await eventually("the new watch delivers", () => stacks[1].state().resourceVersion === "4");
  expect(namesIn(stacks[1])).toEqual(["new"]);
});

test("stacks watch separately if the shared watch is forbidden", async () => {
  const { server } = await startStacks({ isSharedWatchForbidden: true });
  await expect.poll(() => server.watches.length).toBe(6);
});

test("equal selections share one cache, which remains when the first watch stops", async () => {
  const { stacks, watch, add: sendAddedEvent, allAt: waitForResourceVersion } = await startStacks();
  const secondWatch = watch("a");
  expect(secondWatch.state().objects).toBe(stacks[0].state().objects);
  stacks[0].stop();
  sendAddedEvent("a", "x", "11");
  await waitForResourceVersion("11");
  expect(namesIn(secondWatch)).toEqual(["x"]);
});
