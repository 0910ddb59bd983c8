import { textAt } from "../../../src/core/model/object/json.ts";
import type { Actor } from "./harness/actor.ts";
import { compareScenarios } from "./harness/compare-servers.ts";
import { scenario } from "./harness/scenario.ts";
import { forEachInOrder } from "./harness/sequential.ts";
import { configMap, container, deployment, pod, secret } from "./objects/objects.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses. `$ns` stands for the scenario's namespace.

const CONFIG_MAPS_PATH = "/api/v1/namespaces/$ns/configmaps";
const ACCEPT_TABLE = "application/json;as=Table;v=v1;g=meta.k8s.io,application/json";
const ACCEPT_METADATA_LIST = "application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io";
const ACCEPT_METADATA = "application/json;as=PartialObjectMetadata;v=v1;g=meta.k8s.io";

async function createThree(actor: Actor): Promise<void> {
  await actor.create(configMap({ a: "1" }, { name: "a", labels: { app: "x", tier: "1" } }));
  await actor.create(configMap({ b: "1" }, { name: "b", labels: { app: "y" } }));
  await actor.create(configMap({ c: "1" }, { name: "c" }));
}

async function get(actor: Actor, path: string, accept?: string): ReturnType<Actor["send"]> {
  return actor.send({ method: "GET", path, accept });
}

compareScenarios("reads", [
  scenario("create and get", async (actor) => {
    await actor.create(configMap({ a: "1" }), { fieldManager: "alice" });
    await actor.get(configMap({}));
  }),
  scenario("creating twice", async (actor) => {
    await actor.create(configMap({}));
    await actor.create(configMap({}));
    await actor.create(deployment());
    await actor.create(deployment());
  }),
  scenario("the manager's name comes from the user agent", async (actor) => {
    await actor.create(configMap({ a: "1" }));
  }),
  scenario("missing objects", async (actor) => {
    await actor.get(configMap({}));
    await actor.get(deployment());
    await get(actor, "/api/v1/namespaces/nowhere/configmaps");
    await get(actor, "/api/v1/namespaces/nowhere");
    await get(actor, "/api/v1/nodes/none");
  }),
  scenario("unknown paths", async (actor) => {
    await get(actor, "/api/v1/namespaces/$ns/nonsense");
    await get(actor, "/apis/nonsense/v1/things");
    await get(actor, "/apis/apps/v9/deployments");
    await get(actor, "/apis/nonsense");
    await get(actor, "/api/v2");
    await get(actor, "/nonsense");
    await get(actor, "/api/v1/namespaces/$ns/configmaps/x/y/z");
    await get(actor, "/apis/apps/v1/namespaces/$ns/configmaps");
  }),
  scenario("unsupported methods", async (actor) => {
    await actor.send({ method: "PUT", path: CONFIG_MAPS_PATH, body: configMap({}) });
    await actor.send({ method: "POST", path: `${CONFIG_MAPS_PATH}/x`, body: configMap({}) });
    await actor.send({
      method: "PATCH",
      path: CONFIG_MAPS_PATH,
      body: {},
      contentType: "application/merge-patch+json",
    });
    await actor.send({ method: "POST", path: "/version", body: {} });
    await actor.send({ method: "POST", path: "/api/v1/configmaps", body: configMap({}) });
    await actor.send({ method: "DELETE", path: "/apis/apps/v1" });
  }),
  scenario("a list", async (actor) => {
    await createThree(actor);
    await get(actor, CONFIG_MAPS_PATH);
  }),
  scenario("an empty list", async (actor) => {
    await get(actor, CONFIG_MAPS_PATH);
    await get(actor, "/apis/apps/v1/namespaces/$ns/deployments");
  }),
  scenario("lists by label", async (actor) => {
    await createThree(actor);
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
      await get(actor, `${CONFIG_MAPS_PATH}?labelSelector=${encodeURIComponent(selector)}`);
    }
  }),
  scenario("invalid selectors", async (actor) => {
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
      await get(actor, `${CONFIG_MAPS_PATH}?labelSelector=${encodeURIComponent(selector)}`);
    }
  }),
  scenario("lists by field", async (actor) => {
    await createThree(actor);
    await get(actor, `${CONFIG_MAPS_PATH}?fieldSelector=${encodeURIComponent("metadata.name=b")}`);
    await get(actor, `${CONFIG_MAPS_PATH}?fieldSelector=${encodeURIComponent("metadata.name!=b")}`);
    await get(
      actor,
      `${CONFIG_MAPS_PATH}?fieldSelector=${encodeURIComponent("metadata.namespace=$ns")}`,
    );
    await get(actor, `${CONFIG_MAPS_PATH}?fieldSelector=${encodeURIComponent("data.a=1")}`);
    await get(actor, `${CONFIG_MAPS_PATH}?fieldSelector=nonsense`);
  }),
  scenario("pods by field", async (actor) => {
    await actor.create(pod([container("a")]));
    await get(
      actor,
      `/api/v1/namespaces/$ns/pods?fieldSelector=${encodeURIComponent("status.phase=Pending")}`,
    );
    await get(
      actor,
      `/api/v1/namespaces/$ns/pods?fieldSelector=${encodeURIComponent("status.phase!=Pending,spec.nodeName=")}`,
    );
    await get(
      actor,
      `/api/v1/namespaces/$ns/pods?fieldSelector=${encodeURIComponent("spec.image=x")}`,
    );
  }),
  scenario("pages", async (actor) => {
    await createThree(actor);
    const first = await get(actor, `${CONFIG_MAPS_PATH}?limit=2`);
    const token = textAt(first, "metadata", "continue") ?? "";
    await get(actor, `${CONFIG_MAPS_PATH}?limit=2&continue=${encodeURIComponent(token)}`);
    await get(actor, `${CONFIG_MAPS_PATH}?limit=1&labelSelector=app`);
    await get(actor, `${CONFIG_MAPS_PATH}?limit=0`);
    await get(actor, `${CONFIG_MAPS_PATH}?limit=x`);
    await get(actor, `${CONFIG_MAPS_PATH}?continue=nonsense`);
    await get(
      actor,
      `${CONFIG_MAPS_PATH}?limit=2&continue=${encodeURIComponent(token)}&resourceVersion=1`,
    );
  }),
  scenario("resource versions of reads", async (actor) => {
    await createThree(actor);
    await get(actor, `${CONFIG_MAPS_PATH}/a?resourceVersion=0`);
    await get(actor, `${CONFIG_MAPS_PATH}?resourceVersion=0&limit=1`);
    await get(actor, `${CONFIG_MAPS_PATH}?resourceVersion=x`);
    await get(actor, `${CONFIG_MAPS_PATH}?resourceVersionMatch=Exact`);
    await get(actor, `${CONFIG_MAPS_PATH}?resourceVersion=0&resourceVersionMatch=Exact`);
    await get(actor, `${CONFIG_MAPS_PATH}?resourceVersion=1&resourceVersionMatch=Bogus`);
  }),
  scenario("only metadata", async (actor) => {
    await createThree(actor);
    await get(actor, `${CONFIG_MAPS_PATH}/a`, ACCEPT_METADATA);
    await get(actor, CONFIG_MAPS_PATH, ACCEPT_METADATA_LIST);
  }),
  scenario("tables", async (actor) => {
    await createThree(actor);
    await get(actor, `${CONFIG_MAPS_PATH}?includeObject=None`, ACCEPT_TABLE);
    await get(actor, `${CONFIG_MAPS_PATH}/a?includeObject=Metadata`, ACCEPT_TABLE);
    await get(actor, `${CONFIG_MAPS_PATH}?includeObject=Bogus`, ACCEPT_TABLE);
  }),
  scenario("unsupported Accept headers", async (actor) => {
    await actor.create(configMap({}));
    await get(actor, `${CONFIG_MAPS_PATH}/x`, "text/html");
    await get(actor, `${CONFIG_MAPS_PATH}/x`, "application/json;as=Nonsense;v=v1;g=meta.k8s.io");
    await get(actor, `${CONFIG_MAPS_PATH}/x`, "*/*");
    await get(actor, `${CONFIG_MAPS_PATH}/x`, "text/html, application/json;q=0.5");
  }),
  scenario("cluster-scoped lists across namespaces", async (actor) => {
    await actor.create(secret({ a: "YQ==" }, { metadata: { name: "x", labels: { only: "$ns" } } }));
    await get(actor, "/api/v1/secrets?labelSelector=only%3D$ns");
    await get(actor, "/api/v1/namespaces?fieldSelector=metadata.name%3D$ns");
  }),
  scenario("an update and its conflicts", async (actor) => {
    const created = await actor.create(configMap({ a: "1" }), { fieldManager: "alice" });
    await actor.update({ ...created, data: { a: "2" } }, { fieldManager: "bob" });
    await actor.update({ ...created, data: { a: "3" } }, { fieldManager: "bob" });
    await actor.update(configMap({ a: "4" }), { fieldManager: "bob" });
    await actor.update(configMap({ a: "4" }), { fieldManager: "bob" });
    await actor.update(configMap({ a: "4" }, { uid: "01234567-89ab-cdef-0123-456789abcdef" }), {
      fieldManager: "bob",
    });
    await actor.update({ ...configMap({}), metadata: { name: "none" } });
    await actor.send({
      method: "PUT",
      path: `${CONFIG_MAPS_PATH}/x`,
      body: configMap({}, { name: "other" }),
    });
    await actor.send({
      method: "PUT",
      path: `${CONFIG_MAPS_PATH}/x`,
      body: configMap({}, { namespace: "other" }),
    });
  }),
  scenario("an update keeps what only the server sets", async (actor) => {
    await actor.create(configMap({ a: "1" }), { fieldManager: "alice" });
    await actor.update(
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
    await actor.update(configMap({ a: "1" }, { resourceVersion: "0" }), { fieldManager: "bob" });
    await actor.update(configMap({ a: "1" }, { resourceVersion: "x" }), { fieldManager: "bob" });
  }),
  scenario("more than ten managers", async (actor) => {
    // The names sort in the order of the writes, so the result does not depend on the timestamps.
    await actor.create(configMap({ m10: "0" }), { fieldManager: "m10" });
    await forEachInOrder(
      Array.from({ length: 13 }, (_, index) => `m${index + 11}`),
      async (name) =>
        actor.patch(configMap({}), { merge: { data: { [name]: "1" } } }, { fieldManager: name }),
    );
    await actor.get(configMap({}));
  }),
]);
