import { expect, test } from "vitest";
import { Discovery } from "../../../../../src/adapters/kubernetes/discovery/discovery.ts";
import { sendJson, startScriptedApi } from "../../../../support/network/scripted-api.ts";

/** A server without aggregated discovery, one of whose groups is down. */
const SERVER_WITHOUT_AGGREGATION: Readonly<Record<string, object>> = {
  "/api": { kind: "APIVersions", versions: ["v1"] },
  "/api/v1": {
    resources: [
      { name: "pods", kind: "Pod", namespaced: true },
      { name: "pods/status", kind: "Pod" },
    ],
  },
  "/apis": {
    kind: "APIGroupList",
    groups: [
      { name: "apps", versions: [{ version: "v1" }], preferredVersion: { version: "v1" } },
      { name: "down.example", versions: [{ version: "v1" }], preferredVersion: { version: "v1" } },
    ],
  },
  "/apis/apps/v1": { resources: [{ name: "deployments", kind: "Deployment", namespaced: true }] },
};

test.each([403, 429, 500, 503])(
  "without aggregated discovery, a group that returns %i is unavailable and hides no other group",
  async (status) => {
    const api = await startScriptedApi((request, response) => {
      const body = SERVER_WITHOUT_AGGREGATION[request.url ?? ""];
      const errorResponse = {
        status,
        body: { message: "not now" },
        headers: { "retry-after": "0" },
      };
      if (body === undefined) sendJson(response, errorResponse);
      else sendJson(response, { body });
    });
    const discovery = new Discovery(api.client);
    const pod = await discovery.find({ group: "", kind: "Pod" });
    const deployment = await discovery.find({ group: "apps", kind: "Deployment", version: "v1" });
    expect([pod?.hasStatusSubresource, deployment?.plural]).toEqual([true, "deployments"]);
    expect(
      await discovery.find({ group: "apps", kind: "Deployment", version: "v1beta1" }),
    ).toBeUndefined();
    const lookup = discovery.find({ group: "down.example", kind: "Boat" });
    await expect(lookup).rejects.toThrow("discovery of down.example/v1: not now");
    const { kinds, unavailableGroups } = await discovery.all();
    expect([kinds.map(({ kind }) => kind), unavailableGroups]).toEqual([
      ["Pod", "Deployment"],
      ["down.example"],
    ]);
  },
);

test("a group that is listed but then returns 404 has no kinds", async () => {
  const api = await startScriptedApi((request, response) => {
    const body = SERVER_WITHOUT_AGGREGATION[request.url ?? ""];
    sendJson(response, body === undefined ? { status: 404, body: {} } : { body });
  });
  const discovery = new Discovery(api.client);
  expect(await discovery.find({ group: "down.example", kind: "Boat" })).toBeUndefined();
  const { kinds, unavailableGroups } = await discovery.all();
  expect([kinds.map(({ kind }) => kind), unavailableGroups]).toEqual([["Pod", "Deployment"], []]);
});

function group(name: string, versionFields: object): object {
  return { metadata: { name }, versions: [{ version: "v1", ...versionFields }] };
}

test("a stale group without resources is reported as unavailable", async () => {
  const boats = { resource: "boats", responseKind: { kind: "Boat" } };
  const items = [
    group("fresh.example", { resources: [boats] }),
    group("stale.example", { resources: [boats], freshness: "Stale" }),
    group("stale-empty.example", { freshness: "Stale" }),
  ];
  const api = await startScriptedApi((request, response) => {
    const isCore = request.url === "/api";
    sendJson(response, { body: { kind: "APIGroupDiscoveryList", items: isCore ? [] : items } });
  });
  const discovery = new Discovery(api.client);
  const { kinds, unavailableGroups } = await discovery.all();
  expect(kinds.map(({ group: groupName }) => groupName)).toEqual([
    "fresh.example",
    "stale.example",
  ]);
  expect(unavailableGroups).toEqual(["stale-empty.example"]);
  expect(await discovery.find({ group: "stale-empty.example", kind: "Boat" })).toBeUndefined();
});

test("a kind that does not support list and patch cannot be managed", async () => {
  const verbs = { tokens: ["create"], metrics: ["get", "list"], maps: ["list", "patch"] };
  const resources = Object.entries(verbs).map(([name, supportedVerbs]) => ({
    resource: name,
    responseKind: { kind: name },
    verbs: supportedVerbs,
  }));
  const items = [{ versions: [{ version: "v1", resources }] }];
  const api = await startScriptedApi((request, response) => {
    const isCore = request.url === "/api";
    sendJson(response, { body: { kind: "APIGroupDiscoveryList", items: isCore ? items : [] } });
  });
  const { kinds } = await new Discovery(api.client).all();
  expect(kinds.map(({ kind, isManageable }) => `${kind} ${isManageable}`)).toEqual([
    "tokens false",
    "metrics false",
    "maps true",
  ]);
});

test("a failed discovery throws and is not cached", async () => {
  let isBroken = true;
  const api = await startScriptedApi((request, response) => {
    if (isBroken) sendJson(response, { status: 500, body: { message: "starting" } });
    else sendJson(response, { body: SERVER_WITHOUT_AGGREGATION[request.url ?? ""] ?? {} });
  });
  const discovery = new Discovery(api.client);
  await expect(discovery.find({ group: "", kind: "Pod" })).rejects.toThrow("discovery: starting");
  isBroken = false;
  expect((await discovery.find({ group: "", kind: "Pod" }))?.plural).toBe("pods");
});

test("fifty missing kinds cause one reload, and repeating the lookups within a second causes none", async () => {
  const api = await startScriptedApi((_, response) => {
    sendJson(response, { body: { kind: "APIGroupDiscoveryList", items: [] } });
  });
  const discovery = new Discovery(api.client);
  const kinds = Array.from({ length: 50 }, (_, n) => ({ group: "x.example", kind: `Kind${n}` }));
  await Promise.all(kinds.map(async (kind) => discovery.find(kind)));
  // The first load of /api and /apis, and one reload of /apis.
  expect(api.requests).toHaveLength(3);
  await Promise.all(kinds.map(async (kind) => discovery.find(kind)));
  expect(api.requests).toHaveLength(3);
  discovery.invalidate("y.example");
  await discovery.find({ group: "x.example", kind: "Kind1" });
  expect(api.requests).toHaveLength(3);
  discovery.invalidate("x.example");
  await discovery.find({ group: "x.example", kind: "Kind1" });
  expect(api.requests.length).toBeGreaterThan(3);
});

test("without aggregated discovery, a lookup in a failing group throws, unless its APIService is marked unavailable", async () => {
  let status = "True";
  const api = await startScriptedApi(({ url = "" }, response) => {
    const conditions = [{ type: "Available", status }];
    const items = [{ spec: { group: "down.example" }, status: { conditions } }];
    const body = url.endsWith("/apiservices") ? { items } : SERVER_WITHOUT_AGGREGATION[url];
    sendJson(response, body === undefined ? { status: 503, body: {} } : { body });
  });
  const boat = { group: "down.example", kind: "Boat" };
  await expect(new Discovery(api.client).find(boat)).rejects.toThrow("discovery of down.example");
  status = "False";
  const discovery = new Discovery(api.client);
  expect(await discovery.find(boat)).toBeUndefined();
  expect((await discovery.all()).unavailableGroups).toContain("down.example");
});

/** Discovery that has been loaded once. `takeRequests` returns the requests since its last call. */
async function loadDiscovery() {
  const server = { gitVersion: "v1.34.0", items: [] as object[] };
  const api = await startScriptedApi(({ url }, response) => {
    const items = url === "/apis" ? server.items : [];
    sendJson(response, { body: { ...server, kind: "APIGroupDiscoveryList", items } });
  });
  const discovery = new Discovery(api.client);
  await discovery.capabilities(false);
  return { server, discovery, takeRequests: () => api.requests.splice(0).toSorted() };
}

test("the core group is read again only for a new server version, or for a miss in it", async () => {
  const { server, discovery, takeRequests } = await loadDiscovery();
  takeRequests();
  discovery.invalidate("x.example");
  await discovery.capabilities(true);
  expect(takeRequests()).toEqual(["GET /apis", "GET /version"]);
  server.gitVersion = "v1.35.0";
  await discovery.capabilities(true);
  expect(takeRequests()).toEqual(["GET /api", "GET /apis", "GET /version"]);
  await discovery.find({ group: "", kind: "Pod" });
  expect(takeRequests()).toEqual(["GET /api", "GET /apis"]);
});

test("the kinds of an unknown group share one reload, which a change of another group does not repeat", async () => {
  const { discovery, takeRequests } = await loadDiscovery();
  takeRequests();
  for (const kind of ["Boat", "Ship"]) await discovery.find({ group: "x.example", kind });
  expect(takeRequests()).toEqual(["GET /apis"]);
  discovery.invalidate("y.example");
  await discovery.all();
  takeRequests();
  await discovery.find({ group: "x.example", kind: "Boat" });
  expect(takeRequests()).toEqual([]);
});

test("concurrent lookups find all kinds of a new group", async () => {
  const { server, discovery } = await loadDiscovery();
  const kinds = ["Boat", "Ship"];
  const resources = kinds.map((kind) => ({ resource: kind, responseKind: { kind } }));
  server.items = [group("x.example", { resources })];
  const found = await Promise.all(
    kinds.map(async (kind) => discovery.find({ group: "x.example", kind })),
  );
  expect(found.map((each) => each?.kind)).toEqual(kinds);
});
