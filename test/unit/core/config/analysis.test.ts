import { expect, test } from "vitest";
import { objectKeyOfCheck } from "../../../../src/core/config/analysis.ts";
import { parseConfig } from "../../../../src/core/config/parsing/parser.ts";

const http = { url: "http://shop.example/health?deep=1" };
const prometheus = { url: "http://prometheus.monitoring:9090", query: "up", max: 0.01 };
const secretRef = { name: "login", namespace: "shop" };

function withHeaders(...headers: readonly object[]): object {
  return { prometheus: { ...prometheus, headers } };
}

function parse(settings: object) {
  const stacks = [{ name: "shop", source: { url: "./repository" }, ...settings }];
  const text = JSON.stringify({ cluster: { name: "a", connect: "kubeconfig" }, stacks });
  const parsed = parseConfig(text, "a.yaml");
  return parsed.ok
    ? { stack: parsed.value.config.stacks[0], errors: [] }
    : { errors: parsed.problems.map(({ what }) => what) };
}

test("durations are parsed to milliseconds, and a check gets its defaults", () => {
  const gates = { stableFor: "2m", analysis: [{ name: "errors", prometheus }] };
  expect(parse({ gates, onFailure: { within: "0s" } }).stack).toMatchObject({
    gates: { stableFor: 120_000, analysis: [{ every: 30_000, failures: 3, prometheus }] },
    onFailure: { within: 0 },
  });
});

test("keys that are not set stay absent, so that stored digests do not change", () => {
  const { stack } = parse({ onFailure: { rollback: true }, children: {} });
  expect(Object.keys(stack?.gates ?? {})).toEqual(["progressDeadlineMs", "unknownVersion"]);
  expect(stack?.onFailure).toStrictEqual({ rollback: true });
  expect(stack?.children).not.toHaveProperty("gates");
  expect(stack?.children?.allow).not.toHaveProperty("analysis");
});

test.each([
  [{}, "does not have exactly one kind of check"],
  [{ http, prometheus }, "does not have exactly one kind of check"],
  [{ http, every: "999ms" }, "every is out of range"],
  [{ http, failures: 0 }, "failures is out of range"],
  [{ http, object: "Deployment.apps/db@ready" }, "object is not a valid object ID"],
  [{ http, object: "deployment/db" }, "object is not a valid object ID"],
  [{ http: { url: "shop.example" } }, "url is not a valid URL"],
  [{ http: { url: "https://anna:secret@shop.example/" } }, "url is not a valid URL"],
  [{ http: { url: "https://shop.example/{stack}" } }, "url is not a valid URL"],
  [{ http: { ...http, secretRef } }, "would send credentials over plain HTTP"],
  [{ prometheus: { ...prometheus, secretRef } }, "would send credentials over plain HTTP"],
  [{ prometheus: { ...prometheus, url: "http://p:9090/api/v1/query" } }, "is not a valid URL"],
  [{ prometheus: { ...prometheus, max: undefined } }, "has no bound"],
  [{ prometheus: { ...prometheus, max: "1%" } }, "max has the wrong type"],
  [{ prometheus: { ...prometheus, min: 1 } }, "has a min above its max"],
  [withHeaders({ name: "HOST", value: "other" }), "name is a header that a check cannot set"],
  [withHeaders({ name: "a", value: "b\r\nc: d" }), "value is not a valid header value"],
  [withHeaders({ name: "a" }), "does not have exactly one value"],
  [withHeaders({ name: "Authorization", value: "b" }), "has a credential in plain text"],
  [withHeaders({ name: "a", secretKey: "b" }), "has a header with a secretKey, but no Secret"],
  [withHeaders({ name: "a", value: "b" }, { name: "A", value: "c" }), "two headers with the same"],
  [{ prometheus: { ...prometheus, query: " " } }, "query is empty or too long"],
])("the check %j is rejected", (check, error) => {
  const gates = { analysis: [{ name: "a", ...check }] };
  expect(parse({ gates }).errors).toEqual([expect.stringContaining(error)]);
});

test.each([
  [["a", "a"], ["stacks[0].gates.analysis has two checks with the same name"]],
  [Array.from({ length: 20 }, (_, index) => `c${index}`), []],
  [Array.from({ length: 21 }, (_, index) => `c${index}`), ["stacks[0].gates.analysis is too long"]],
])("names are unique, and their number is limited (%#)", (names, errors) => {
  expect(parse({ gates: { analysis: names.map((name) => ({ name, http })) } }).errors).toEqual(
    errors,
  );
});

test.each([
  [undefined, undefined],
  ["Deployment.apps/db", "Deployment.apps/shop/db"],
  ["Deployment.apps/data/db", "Deployment.apps/data/db"],
])("the object %s is %s", (object, key) => {
  expect(objectKeyOfCheck({ object }, { namespace: "shop" })).toBe(key);
});
