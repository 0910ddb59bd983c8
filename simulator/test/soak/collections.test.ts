import { textAt } from "../../../src/core/model/object/json.ts";
import { compareScenarios } from "./harness/compare-servers.ts";
import type { RecordingClient } from "./harness/recording-client.ts";
import { scenario } from "./harness/scenario.ts";
import { forEachInOrder } from "./harness/sequential.ts";
import { configMap, container, pod } from "./objects/objects.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses. `$ns` stands for the scenario's namespace.

const CONFIG_MAPS_PATH = "/api/v1/namespaces/$ns/configmaps";

/** Creates the ConfigMaps `a` and `b` with the label `app=x`, and `c` to `e` with `app=y`. */
async function createFive(client: RecordingClient): Promise<void> {
  await forEachInOrder(["a", "b", "c", "d", "e"], async (name) =>
    client.create(configMap({}, { name, labels: { app: name < "c" ? "x" : "y", all: "1" } })),
  );
}

async function get(client: RecordingClient, query: string): ReturnType<RecordingClient["send"]> {
  return client.send({ method: "GET", path: `${CONFIG_MAPS_PATH}?${query}` });
}

async function remove(client: RecordingClient, query: string, body?: object): Promise<void> {
  const text = body === undefined ? undefined : JSON.stringify(body);
  await client.send({ method: "DELETE", path: `${CONFIG_MAPS_PATH}?${query}`, text });
}

/** Requests every page of a list. */
async function listAllPages(client: RecordingClient, query: string): Promise<void> {
  const first = await get(client, query);
  let token = textAt(first, "metadata", "continue") ?? "";
  while (token !== "") {
    const page = await get(client, `${query}&continue=${encodeURIComponent(token)}`);
    token = textAt(page, "metadata", "continue") ?? "";
  }
}

compareScenarios("collections", [
  scenario("pages of two", async (client) => {
    await createFive(client);
    await listAllPages(client, "limit=2");
  }),
  scenario("pages with a label selector", async (client) => {
    await createFive(client);
    await listAllPages(client, "limit=1&labelSelector=app%3Dy");
  }),
  scenario("pages with a field selector", async (client) => {
    await createFive(client);
    await listAllPages(client, "limit=1&fieldSelector=metadata.name%3Dd");
    await listAllPages(client, "limit=1&fieldSelector=metadata.name!%3Dd");
  }),
  scenario("both selectors at once", async (client) => {
    await createFive(client);
    await get(client, "labelSelector=app%3Dy&fieldSelector=metadata.name!%3Dd");
    await get(client, "labelSelector=app%3Dx&fieldSelector=metadata.name%3Dd");
  }),
  scenario("a page of a list that changed", async (client) => {
    await createFive(client);
    const first = await get(client, "limit=2");
    await client.delete(configMap({}, { name: "c" }));
    await client.create(configMap({}, { name: "cc" }));
    const token = encodeURIComponent(textAt(first, "metadata", "continue") ?? "");
    await get(client, `limit=2&continue=${token}`);
    await get(client, `limit=2&continue=${token}&labelSelector=app%3Dy`);
  }),
  scenario("large, negative and fractional limits", async (client) => {
    await createFive(client);
    await forEachInOrder(
      ["limit=5", "limit=6", "limit=500", "limit=-1", "limit=1.5"],
      async (query) => get(client, query),
    );
  }),
  scenario("a page as a table", async (client) => {
    await createFive(client);
    await client.send({
      method: "GET",
      path: `${CONFIG_MAPS_PATH}?limit=2&includeObject=None`,
      accept: "application/json;as=Table;v=v1;g=meta.k8s.io",
    });
  }),
  scenario("deleting by field selector", async (client) => {
    await createFive(client);
    await remove(client, "fieldSelector=metadata.name%3Db");
    await get(client, "limit=500");
  }),
  scenario("deleting all", async (client) => {
    await createFive(client);
    await remove(client, "");
    await get(client, "limit=500");
    await remove(client, "");
  }),
  scenario("deleting all in a dry run", async (client) => {
    await createFive(client);
    await remove(client, "dryRun=All&labelSelector=app%3Dx");
    await remove(client, "labelSelector=app%3Dx", { dryRun: ["All"] });
    await get(client, "limit=500");
  }),
  scenario("deleting with Foreground and Orphan propagation", async (client) => {
    await createFive(client);
    await remove(client, "labelSelector=app%3Dx", { propagationPolicy: "Foreground" });
    await remove(client, "propagationPolicy=Orphan&labelSelector=app%3Dy");
    await get(client, "limit=500");
  }),
  scenario("deleting with invalid options", async (client) => {
    await createFive(client);
    await forEachInOrder(
      ["labelSelector=%3D", "fieldSelector=data.a%3D1", "propagationPolicy=Bogus", "limit=x"],
      async (query) => remove(client, query),
    );
    await remove(client, "", { propagationPolicy: "Bogus" });
    await remove(client, "labelSelector=app%3Dx", {
      preconditions: { uid: "01234567-89ab-cdef-0123-456789abcdef" },
    });
    await get(client, "limit=500");
  }),
  scenario("deleting pods on a node", async (client) => {
    await client.create(pod([container("a")], { nodeName: "n" }));
    await client.send({
      method: "DELETE",
      path: "/api/v1/namespaces/$ns/pods?labelSelector=!none",
      body: { gracePeriodSeconds: 7 },
    });
    await client.get(pod([]));
  }),
  scenario("deleting all Namespaces, or ConfigMaps across namespaces", async (client) => {
    await client.send({ method: "DELETE", path: "/api/v1/namespaces" });
    await client.send({ method: "DELETE", path: "/api/v1/configmaps?labelSelector=none%3D$ns" });
  }),
]);
