import { afterAll, beforeAll, expect, test } from "vitest";
import { isJsonObject, type JsonObject, listAt } from "../../../src/core/model/object/json.ts";
import { requestCluster } from "../../../test/support/embedded/raw-request.ts";
import { startBareEmbedded } from "../../../test/support/embedded/start-bare-embedded.ts";
import { watchLines } from "../../../test/support/embedded/watch-lines.ts";
import { eventually } from "../../../test/support/runner/eventually.ts";
import type { EmbeddedCluster } from "../../src/embedded-cluster.ts";

const CRDS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
const WIDGETS = "/apis/example.com/v1/namespaces/default/widgets";
const JSON_TYPE = { "content-type": "application/json" };

let cluster: EmbeddedCluster;

beforeAll(async () => {
  cluster = await startBareEmbedded();
});

afterAll(async () => {
  await cluster.close();
});

async function send(method: string, path: string, body?: JsonObject): Promise<number> {
  const type = method === "PATCH" ? "application/merge-patch+json" : JSON_TYPE["content-type"];
  const bodyOption = body === undefined ? {} : { body: JSON.stringify(body) };
  const headers = { "content-type": type };
  return (await requestCluster(cluster, { path, method, headers, ...bodyOption })).status;
}

function widgetCrd(properties: JsonObject): JsonObject {
  const spec = { type: "object", properties };
  const schema = { openAPIV3Schema: { type: "object", properties: { spec } } };
  return {
    metadata: { name: "widgets.example.com" },
    spec: {
      group: "example.com",
      scope: "Namespaced",
      names: { plural: "widgets", kind: "Widget" },
      versions: [{ name: "v1", served: true, storage: true, schema }],
    },
  };
}

/** Creates the Widget CRD, and one widget named `wheel`. */
async function serveWidgets(): Promise<void> {
  expect(await send("POST", CRDS, widgetCrd({ a: { type: "string" } }))).toBe(201);
  await eventually("widgets are served", async () => (await send("GET", WIDGETS)) === 200);
  const wheel = { apiVersion: "example.com/v1", kind: "Widget", metadata: { name: "wheel" } };
  expect(await send("POST", WIDGETS, wheel)).toBe(201);
}

async function deleteWidgetCrd(): Promise<void> {
  expect(await send("DELETE", `${CRDS}/widgets.example.com`)).toBe(200);
}

async function listGroups(): Promise<readonly string[]> {
  const { body } = await requestCluster(cluster, { path: "/apis" });
  const list: unknown = JSON.parse(body);
  const apiGroups = isJsonObject(list) ? listAt(list, "groups").filter(isJsonObject) : [];
  return apiGroups.flatMap(({ name }) => (typeof name === "string" ? [name] : []));
}

test("deleting a CRD removes its objects, watches, lists and discovery entry", async () => {
  await serveWidgets();
  const watch = watchLines(cluster, `${WIDGETS}?watch=true`);
  const namespaceWatch = watchLines(cluster, "/api/v1/namespaces?watch=true&timeoutSeconds=1");
  await watch.untilCount(1);
  expect(await listGroups()).toContain("example.com");

  await deleteWidgetCrd();

  expect(await watch.ended).toBe("ADDED wheel, DELETED wheel");
  expect(await send("GET", WIDGETS)).toBe(404);
  expect(await send("GET", `${WIDGETS}?watch=true`)).toBe(404);
  expect(await listGroups()).not.toContain("example.com");
  // A watch of another kind still works.
  expect(await namespaceWatch.ended).toContain("ADDED default");
});

test("a watch ends when the CRD's schema changes, but not when its labels change", async () => {
  await serveWidgets();
  const path = `${CRDS}/widgets.example.com`;
  const watch = watchLines(cluster, `${WIDGETS}?watch=true`);
  await watch.untilCount(1);
  expect(await send("PATCH", path, { metadata: { labels: { a: "b" } } })).toBe(200);
  const annotationPatch = { metadata: { annotations: { a: "1" } } };
  expect(await send("PATCH", `${WIDGETS}/wheel`, annotationPatch)).toBe(200);
  await watch.untilCount(2);
  expect(await send("PATCH", path, widgetCrd({ b: { type: "string" } }))).toBe(200);
  expect(await watch.ended).toBe("ADDED wheel, MODIFIED wheel");
  await deleteWidgetCrd();
});

test("a watch that accepts only PartialObjectMetadataList ends without sending an event", async () => {
  const accept = "application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io";
  const path = "/api/v1/namespaces?watch=true";
  const { status, body } = await requestCluster(cluster, { path, headers: { accept } });
  expect({ status, body }).toEqual({ status: 200, body: "" });
});

test("the table of a Scale shows its replica counts", async () => {
  const path = "/apis/apps/v1/namespaces/default/deployments";
  const template = {
    metadata: { labels: { a: "b" } },
    spec: { containers: [{ name: "c", image: "c" }] },
  };
  const spec = { replicas: 3, selector: { matchLabels: { a: "b" } }, template };
  expect(await send("POST", path, { metadata: { name: "web" }, spec })).toBe(201);
  const accept = "application/json;as=Table;v=v1;g=meta.k8s.io";
  const { body } = await requestCluster(cluster, {
    path: `${path}/web/scale`,
    headers: { accept },
  });
  const table: unknown = JSON.parse(body);
  expect(table).toMatchObject({
    kind: "Table",
    // Columns: name, desired replicas, available replicas, age.
    rows: [{ cells: ["web", 3, 0, expect.any(String)] }],
  });
});
