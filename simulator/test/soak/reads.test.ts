import { textAt } from "../../../src/core/model/object/json.ts";
import { compareScenarios } from "./harness/compare-servers.ts";
import type { RecordingClient } from "./harness/recording-client.ts";
import { scenario } from "./harness/scenario.ts";
import { forEachInOrder } from "./harness/sequential.ts";
import { configMap, container, deployment, pod, secret } from "./objects/objects.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses. `$ns` stands for the scenario's namespace.

const CONFIG_MAPS_PATH = "/api/v1/namespaces/$ns/configmaps";
const ACCEPT_TABLE = "application/json;as=Table;v=v1;g=meta.k8s.io,application/json";
const ACCEPT_METADATA_LIST = "application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io";
const ACCEPT_METADATA = "application/json;as=PartialObjectMetadata;v=v1;g=meta.k8s.io";

async function createThreeConfigMaps(client: RecordingClient): Promise<void> {
  await client.create(configMap({ a: "1" }, { name: "a", labels: { app: "x", tier: "1" } }));
  await client.create(configMap({ b: "1" }, { name: "b", labels: { app: "y" } }));
  await client.create(configMap({ c: "1" }, { name: "c" }));
}

async function get(
  client: RecordingClient,
  path: string,
  accept?: string,
): ReturnType<RecordingClient["send"]> {
  return client.send({ method: "GET", path, accept });
}

compareScenarios("reads", [
  scenario("create and get", async (client) => {
    await client.create(configMap({ a: "1" }), { fieldManager: "alice" });
    await client.get(configMap({}));
  }),
  scenario("creating twice", async (client) => {
    await client.create(configMap({}));
    await client.create(configMap({}));
    await client.create(deployment());
    await client.create(deployment());
  }),
  scenario("the manager's name comes from the user agent", async (client) => {
    await client.create(configMap({ a: "1" }));
  }),
  scenario("missing objects", async (client) => {
    await client.get(configMap({}));
    await client.get(deployment());
    await get(client, "/api/v1/namespaces/nowhere/configmaps");
    await get(client, "/api/v1/namespaces/nowhere");
    await get(client, "/api/v1/nodes/none");
  }),
  scenario("unknown paths", async (client) => {
    await get(client, "/api/v1/namespaces/$ns/nonsense");
    await get(client, "/apis/nonsense/v1/things");
    await get(client, "/apis/apps/v9/deployments");
    await get(client, "/apis/nonsense");
    await get(client, "/api/v2");
    await get(client, "/nonsense");
    await get(client, "/api/v1/namespaces/$ns/configmaps/x/y/z");
    await get(client, "/apis/apps/v1/namespaces/$ns/configmaps");
  }),
  scenario("unsupported methods", async (client) => {
    await client.send({ method: "PUT", path: CONFIG_MAPS_PATH, body: configMap({}) });
    await client.send({ method: "POST", path: `${CONFIG_MAPS_PATH}/x`, body: configMap({}) });
    await client.send({
      method: "PATCH",
      path: CONFIG_MAPS_PATH,
      body: {},
      contentType: "application/merge-patch+json",
    });
    await client.send({ method: "POST", path: "/version", body: {} });
    await client.send({ method: "POST", path: "/api/v1/configmaps", body: configMap({}) });
    await client.send({ method: "DELETE", path: "/apis/apps/v1" });
  }),
  scenario("a list", async (client) => {
    await createThreeConfigMaps(client);
    await get(client, CONFIG_MAPS_PATH);
  }),
  scenario("an empty list", async (client) => {
    await get(client, CONFIG_MAPS_PATH);
    await get(client, "/apis/apps/v1/namespaces/$ns/deployments");
  }),
  scenario("lists by label", async (client) => {
    await createThreeConfigMaps(client);
    for (const selector of [
      "app=x",
      "app!=x",
      "app in (x,y)",
      "app notin (x)",
      "app",
      "!app",
      "app==y,tier",
      "tier=1,app=y",
    ]) {
      await get(client, `${CONFIG_MAPS_PATH}?labelSelector=${encodeURIComponent(selector)}`);
    }
  }),
  scenario("invalid selectors", async (client) => {
    for (const selector of [
      "app=",
      "=x",
      "app in x",
      "app in ()",
      "a b",
      "app=x=y",
      "bad key!=x",
      "app>1",
      "app>x",
      ",,",
    ]) {
      await get(client, `${CONFIG_MAPS_PATH}?labelSelector=${encodeURIComponent(selector)}`);
    }
  }),
  scenario("lists by field", async (client) => {
    await createThreeConfigMaps(client);
    await get(client, `${CONFIG_MAPS_PATH}?fieldSelector=${encodeURIComponent("metadata.name=b")}`);
    await get(
      client,
      `${CONFIG_MAPS_PATH}?fieldSelector=${encodeURIComponent("metadata.name!=b")}`,
    );
    await get(client, `${CONFIG_MAPS_PATH}?fieldSelector=metadata.namespace%3D$ns`);
    await get(client, `${CONFIG_MAPS_PATH}?fieldSelector=${encodeURIComponent("data.a=1")}`);
    await get(client, `${CONFIG_MAPS_PATH}?fieldSelector=nonsense`);
  }),
  scenario("pods by field", async (client) => {
    await client.create(pod([container("a")]));
    await get(
      client,
      `/api/v1/namespaces/$ns/pods?fieldSelector=${encodeURIComponent("status.phase=Pending")}`,
    );
    await get(
      client,
      `/api/v1/namespaces/$ns/pods?fieldSelector=${encodeURIComponent("status.phase!=Pending,spec.nodeName=")}`,
    );
    await get(
      client,
      `/api/v1/namespaces/$ns/pods?fieldSelector=${encodeURIComponent("spec.image=x")}`,
    );
  }),
  scenario("pages", async (client) => {
    await createThreeConfigMaps(client);
    const first = await get(client, `${CONFIG_MAPS_PATH}?limit=2`);
    const token = textAt(first, "metadata", "continue") ?? "";
    await get(client, `${CONFIG_MAPS_PATH}?limit=2&continue=${encodeURIComponent(token)}`);
    await get(client, `${CONFIG_MAPS_PATH}?limit=1&labelSelector=app`);
    await get(client, `${CONFIG_MAPS_PATH}?limit=0`);
    await get(client, `${CONFIG_MAPS_PATH}?limit=x`);
    await get(client, `${CONFIG_MAPS_PATH}?continue=nonsense`);
    await get(
      client,
      `${CONFIG_MAPS_PATH}?limit=2&continue=${encodeURIComponent(token)}&resourceVersion=1`,
    );
  }),
  scenario("resource versions of reads", async (client) => {
    await createThreeConfigMaps(client);
    await get(client, `${CONFIG_MAPS_PATH}/a?resourceVersion=0`);
    await get(client, `${CONFIG_MAPS_PATH}?resourceVersion=0&limit=1`);
    await get(client, `${CONFIG_MAPS_PATH}?resourceVersion=x`);
    await get(client, `${CONFIG_MAPS_PATH}?resourceVersionMatch=Exact`);
    await get(client, `${CONFIG_MAPS_PATH}?resourceVersion=0&resourceVersionMatch=Exact`);
    await get(client, `${CONFIG_MAPS_PATH}?resourceVersion=1&resourceVersionMatch=Bogus`);
  }),
  scenario("only metadata", async (client) => {
    await createThreeConfigMaps(client);
    await get(client, `${CONFIG_MAPS_PATH}/a`, ACCEPT_METADATA);
    await get(client, CONFIG_MAPS_PATH, ACCEPT_METADATA_LIST);
  }),
  scenario("tables", async (client) => {
    await createThreeConfigMaps(client);
    await get(client, `${CONFIG_MAPS_PATH}?includeObject=None`, ACCEPT_TABLE);
    await get(client, `${CONFIG_MAPS_PATH}/a?includeObject=Metadata`, ACCEPT_TABLE);
    await get(client, `${CONFIG_MAPS_PATH}?includeObject=Bogus`, ACCEPT_TABLE);
  }),
  scenario("unsupported Accept headers", async (client) => {
    await client.create(configMap({}));
    await get(client, `${CONFIG_MAPS_PATH}/x`, "text/html");
    await get(client, `${CONFIG_MAPS_PATH}/x`, "application/json;as=Nonsense;v=v1;g=meta.k8s.io");
    await get(client, `${CONFIG_MAPS_PATH}/x`, "*/*");
    await get(client, `${CONFIG_MAPS_PATH}/x`, "text/html, application/json;q=0.5");
  }),
  scenario("cluster-scoped lists across namespaces", async (client) => {
    await client.create(
      secret({ a: "YQ==" }, { metadata: { name: "x", labels: { only: "$ns" } } }),
    );
    await get(client, "/api/v1/secrets?labelSelector=only%3D$ns");
    await get(client, "/api/v1/namespaces?fieldSelector=metadata.name%3D$ns");
  }),
  scenario("an update and its conflicts", async (client) => {
    const created = await client.create(configMap({ a: "1" }), { fieldManager: "alice" });
    await client.update({ ...created, data: { a: "2" } }, { fieldManager: "bob" });
    await client.update({ ...created, data: { a: "3" } }, { fieldManager: "bob" });
    await client.update(configMap({ a: "4" }), { fieldManager: "bob" });
    await client.update(configMap({ a: "4" }), { fieldManager: "bob" });
    await client.update(configMap({ a: "4" }, { uid: "01234567-89ab-cdef-0123-456789abcdef" }), {
      fieldManager: "bob",
    });
    await client.update({ ...configMap({}), metadata: { name: "none" } });
    await client.send({
      method: "PUT",
      path: `${CONFIG_MAPS_PATH}/x`,
      body: configMap({}, { name: "other" }),
    });
    await client.send({
      method: "PUT",
      path: `${CONFIG_MAPS_PATH}/x`,
      body: configMap({}, { namespace: "other" }),
    });
  }),
  scenario("an update keeps what only the server sets", async (client) => {
    await client.create(configMap({ a: "1" }), { fieldManager: "alice" });
    await client.update(
      configMap(
        { a: "1" },
        {
          creationTimestamp: "2001-01-01T00:00:00Z",
          generation: 9,
          deletionTimestamp: "2001-01-01T00:00:00Z",
        },
      ),
      { fieldManager: "bob" },
    );
    await client.update(configMap({ a: "1" }, { resourceVersion: "0" }), { fieldManager: "bob" });
    await client.update(configMap({ a: "1" }, { resourceVersion: "x" }), { fieldManager: "bob" });
  }),
  scenario("more than ten managers", async (client) => {
    // A server merges the oldest update entries of `managedFields` once there are more than ten.
    // The names sort in the order of the writes, so the result does not depend on the timestamps.
    await client.create(configMap({ m10: "0" }), { fieldManager: "m10" });
    await forEachInOrder(
      Array.from({ length: 13 }, (_, index) => `m${index + 11}`),
      async (name) =>
        client.patch(configMap({}), { merge: { data: { [name]: "1" } } }, { fieldManager: name }),
    );
    await client.get(configMap({}));
  }),
]);
