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

test("ten concurrent searches list an empty kind only twice in total, and each gets its own result", async () => {
  const paths: string[] = [];
  const api = await startScriptedApi((request, response) => {
    const url = decodeURIComponent(request.url ?? "");
    paths.push(url);
    // `K0` is empty, `K1` has an object with the label `a=7`, and `K2` is forbidden.
    if (url.includes("k2?")) sendJson(response, { status: 403, body: {} });
    else sendJson(response, /k1\?labelSelector=a(=7)?&/.test(url) ? NON_EMPTY_LIST : EMPTY_LIST);
  });
  const options = {
    client: api.client,
    discovered: { kinds: makeKinds(3), unavailableGroups: [] },
    concurrency: 4,
  };
  const search = new KindSearch();
  const results = await Promise.all(
    Array.from({ length: 10 }, async (_, labelValue) => search.find(`a=${labelValue}`, options)),
  );
  expect(results).toEqual(
    Array.from({ length: 10 }, (_, labelValue) => ({
      kinds: labelValue === 7 ? ["K1"] : [],
      forbiddenKinds: ["K2"],
      unavailableKinds: [],
    })),
  );
  // One list is for the first search. The other nine share a search for `a` with any value.
  expect(paths.filter((path) => path.includes("k0?"))).toHaveLength(2);
});
