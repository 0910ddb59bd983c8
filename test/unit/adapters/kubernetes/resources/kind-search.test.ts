import { expect, test } from "vitest";
import { KindSearch } from "../../../../../src/adapters/kubernetes/resources/kind-search.ts";
import type { KindSearchResult } from "../../../../../src/ports/cluster-port.ts";
import {
  type JsonResponse,
  sendJson,
  startScriptedApi,
} from "../../../../support/network/scripted-api.ts";

const NON_EMPTY_LIST: JsonResponse = { body: { items: [{}] } };
const EMPTY_LIST: JsonResponse = { body: { items: [] } };

function makeKinds(length: number) {
  return Array.from({ length }, (_, index) => ({
    group: "",
    version: "v1",
    kind: `K${String(index)}`,
    plural: `k${String(index)}`,
    isNamespaced: true,
    hasStatusSubresource: false,
    isManageable: true,
  }));
}

/**
 * Searches a server on which listing the kinds `K0`, `K1`, … returns these responses. Its API group
 * `sea.example` is down.
 */
async function searchKinds(responses: readonly JsonResponse[]): Promise<KindSearchResult> {
  const api = await startScriptedApi((request, response) => {
    const index = Number(/k(\d+)\?/.exec(request.url ?? "")?.[1]);
    sendJson(response, responses[index] ?? { status: 404, body: {} });
  });
  const kinds = makeKinds(responses.length);
  return new KindSearch().find("a=b", {
    client: api.client,
    discovered: { kinds, unavailableGroups: ["sea.example"] },
    concurrency: 4,
  });
}

test("404 and 405 mean that a kind has no objects, and 403 that it is forbidden", async () => {
  const responses = [
    NON_EMPTY_LIST,
    EMPTY_LIST,
    ...[403, 404, 405].map((status) => ({ status, body: {} })),
    NON_EMPTY_LIST,
  ];
  expect(await searchKinds(responses)).toEqual({
    kinds: ["K0", "K5"],
    forbiddenKinds: ["K2"],
    unavailableKinds: ["*.sea.example"],
  });
});

test.each([429, 500, 503])(
  "a kind whose list returns %i is reported as unavailable, and the other kinds are still searched",
  async (status) => {
    const headers = { "retry-after": "0" };
    const errorResponse = { status, body: { message: "not now" }, headers };
    expect(await searchKinds([NON_EMPTY_LIST, errorResponse, EMPTY_LIST])).toEqual({
      kinds: ["K0"],
      forbiddenKinds: [],
      unavailableKinds: ["*.sea.example", "K1"],
    });
  },
);

test.each([400, 401])("status %i fails the whole search", async (status) => {
  const headers = { "retry-after": "0" };
  await expect(
    searchKinds([NON_EMPTY_LIST, { status, body: { message: "not now" }, headers }]),
  ).rejects.toThrow(/list of K1/);
});

test.for([
  ["complete", false],
  ["incomplete", true],
] as const)(
  "after one denial, only permitted kinds are listed (%s rules)",
  async ([, incomplete]) => {
    const granted = ["k3"];
    const denied: string[] = [];
    function review(body: string): JsonResponse {
      const resources = body.includes('"shop"') ? granted : [];
      const rule = { verbs: ["list"], apiGroups: ["*"], resources: incomplete ? [] : resources };
      const resourceRules = [rule, { ...rule, resources: ["k1"], resourceNames: ["one"] }];
      const allowed = resources.some((each) => body.includes(each));
      return { body: { status: { allowed, incomplete, resourceRules } } };
    }
    const api = await startScriptedApi((request, response) => {
      const { method, url = "" } = request;
      if (method === "POST") {
        request.on("data", (body) => sendJson(response, review(String(body))));
      } else if (granted.some((each) => url.includes(`/shop/${each}?`))) {
        sendJson(response, NON_EMPTY_LIST);
      } else {
        denied.push(url);
        sendJson(response, { status: 403, body: {} });
      }
    });
    const discovered = { kinds: makeKinds(5), unavailableGroups: [] };
    const scope = { client: api.client, discovered, namespaces: ["shop", "web"], concurrency: 4 };
    const search = new KindSearch();
    expect(await search.find("a=1", scope)).toMatchObject({
      kinds: ["K3"],
      forbiddenKinds: ["K0", "K1", "K2", "K4"],
    });
    granted.push("k4");
    expect(await search.find("a=2", scope)).toMatchObject({ kinds: ["K3", "K4"] });
    expect(denied).toHaveLength(1);
  },
);

test("concurrent searches share their lists, and each gets its own result", async () => {
  const paths: string[] = [];
  const api = await startScriptedApi((request, response) => {
    const url = decodeURIComponent(request.url ?? "");
    paths.push(url);
    // `K0` is empty, `K1` has an object with the label `a=7`, and `K2` is forbidden.
    if (url.includes("k2?") || request.method === "POST") {
      sendJson(response, { status: 403, body: {} });
    } else {
      sendJson(response, /k1\?labelSelector=a(&|.*\b7\b)/.test(url) ? NON_EMPTY_LIST : EMPTY_LIST);
    }
  });
  const options = {
    client: api.client,
    discovered: { kinds: makeKinds(3), unavailableGroups: [] },
    concurrency: 4,
  };
  const search = new KindSearch();
  const results = await Promise.all(
    Array.from({ length: 101 }, async (_, labelValue) => search.find(`a=${labelValue}`, options)),
  );
  expect(results).toEqual(
    Array.from({ length: 101 }, (_, labelValue) => ({
      kinds: labelValue === 7 ? ["K1"] : [],
      forbiddenKinds: ["K2"],
      unavailableKinds: [],
    })),
  );
  // One list is for the first search. The others share a search for `a` with any value.
  expect(paths.filter((path) => path.includes("k0?"))).toHaveLength(2);
  // Two more are for the groups of 50 values. Only the group with `a=7` then searches value by value.
  expect(paths.filter((path) => path.includes("k1?"))).toHaveLength(2 + 2 + 50);
});
