import { resourceVersionOf } from "../../../src/core/model/object/live-object.ts";
import { compareScenarios } from "./harness/compare-servers.ts";
import { scenario } from "./harness/scenario.ts";
import { forEachInOrder } from "./harness/sequential.ts";
import { serveWidgets, WIDGETS } from "./harness/serve-widgets.ts";
import { configMap, widget, widgetCrd } from "./objects/objects.ts";
import { objectOf } from "./objects/widget-schema.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses. `$ns` stands for the scenario's namespace.

const CONFIG_MAPS_PATH = "/api/v1/namespaces/$ns/configmaps";
const CONFIG_MAP = configMap({});
/**
 * The number of changes that the embedded cluster keeps per kind. After more changes than this,
 * resourceVersion 1 has expired there. On the real server it has expired from the start, because
 * that server has no history from before the CRD was created.
 */
const CHANGES_MAX = 2000;

compareScenarios("watches", [
  scenario("events after a resourceVersion", async (client) => {
    const created = await client.create(configMap({ a: "1" }));
    await client.patch(CONFIG_MAP, { merge: { data: { a: "2" } } });
    await client.delete(CONFIG_MAP);
    await client.watch(
      `${CONFIG_MAPS_PATH}?watch=true&resourceVersion=${resourceVersionOf(created)}`,
      {
        count: 2,
      },
    );
  }),
  scenario("existing objects first, then changes", async (client) => {
    await client.create(configMap({ a: "1" }));
    await client.watch(`${CONFIG_MAPS_PATH}?watch=1`, {
      count: 3,
      meanwhile: async () => {
        await client.create(configMap({}, { name: "y" }));
        await client.delete(configMap({}, { name: "y" }));
      },
    });
  }),
  scenario("from version 0", async (client) => {
    await client.create(configMap({ a: "1" }));
    await client.watch(`${CONFIG_MAPS_PATH}?watch=true&resourceVersion=0`, { count: 1 });
  }),
  scenario("an object starts and stops matching the label selector", async (client) => {
    const created = await client.create(configMap({ a: "1" }));
    await client.patch(CONFIG_MAP, { merge: { metadata: { labels: { app: "x" } } } });
    await client.patch(CONFIG_MAP, { merge: { data: { a: "2" } } });
    await client.patch(CONFIG_MAP, { merge: { metadata: { labels: { app: "y" } } } });
    await client.patch(CONFIG_MAP, { merge: { data: { a: "3" } } });
    await client.patch(CONFIG_MAP, { merge: { metadata: { labels: { app: "x" } } } });
    const from = resourceVersionOf(created);
    await client.watch(
      `${CONFIG_MAPS_PATH}?watch=true&labelSelector=app%3Dx&resourceVersion=${from}`,
      {
        count: 4,
      },
    );
  }),
  scenario("one object by its name", async (client) => {
    await client.create(configMap({}, { name: "y" }));
    await client.create(configMap({ a: "1" }));
    await client.watch(`${CONFIG_MAPS_PATH}?watch=true&fieldSelector=metadata.name%3Dx`, {
      count: 1,
    });
  }),
  scenario("the deprecated /watch/ path", async (client) => {
    await client.create(configMap({ a: "1" }));
    await client.watch("/api/v1/watch/namespaces/$ns/configmaps", { count: 1 });
  }),
  scenario("the initial events end with a bookmark", async (client) => {
    await client.create(configMap({ a: "1" }));
    await client.watch(
      `${CONFIG_MAPS_PATH}?watch=true&sendInitialEvents=true&allowWatchBookmarks=true&resourceVersionMatch=NotOlderThan`,
      { count: 2 },
    );
  }),
  scenario("an expired resourceVersion", async (client) => {
    await serveWidgets(client, widgetCrd(objectOf({ count: { type: "integer" } })));
    await client.create(widget({ count: -1 }));
    // Make more than CHANGES_MAX changes, in batches of 50.
    await forEachInOrder(Array.from({ length: CHANGES_MAX / 50 + 1 }), async (_, batch) =>
      client.sendConcurrently(
        Array.from({ length: 50 }, (__, index) => ({
          method: "PATCH",
          path: `${WIDGETS}/x`,
          contentType: "application/merge-patch+json",
          body: { spec: { count: batch * 50 + index } },
        })),
      ),
    );
    await client.watch(`${WIDGETS}?watch=true&resourceVersion=1`, { count: 1 });
  }),
  scenario("invalid watch options", async (client) => {
    for (const query of [
      "resourceVersion=x",
      "sendInitialEvents=true",
      "sendInitialEvents=true&resourceVersionMatch=Exact",
      "resourceVersionMatch=NotOlderThan",
      "timeoutSeconds=x",
    ]) {
      await client.send({ method: "GET", path: `${CONFIG_MAPS_PATH}?watch=true&${query}` });
    }
  }),
  scenario("a watch closes after timeoutSeconds", async (client) => {
    await client.create(configMap({}));
    // Only one of the five events arrives, so this returns only if the server closes the watch.
    await client.watch(`${CONFIG_MAPS_PATH}?watch=true&timeoutSeconds=1`, { count: 5 });
  }),
  scenario("a modification after a resourceVersion", async (client) => {
    const created = await client.create(configMap({ a: "1" }));
    await client.patch(CONFIG_MAP, { merge: { data: { a: "2" } } });
    await client.watch(
      `${CONFIG_MAPS_PATH}?watch=true&resourceVersion=${resourceVersionOf(created)}`,
      {
        count: 1,
      },
    );
  }),
]);
