import { expect, test } from "vitest";
import { type JsonObject, listAt, textAt } from "../../../../src/core/model/object/json.ts";
import { formatEvent, formatResult } from "../../../src/api/object-handler.ts";
import { openClusterContext } from "../requests/cluster-context.ts";

const SHOP: JsonObject = { metadata: { name: "shop", resourceVersion: "7" } };
const LIST: JsonObject = {
  kind: "NamespaceList",
  apiVersion: "v1",
  metadata: { resourceVersion: "9" },
  items: [SHOP],
};

function formatOptionsOf(version: "v1" | "v1beta1", shape: "table" | "metadata-list") {
  const resource = openClusterContext().servedResources.find({
    group: "",
    version: "v1",
    plural: "namespaces",
  });
  if (resource === undefined) throw new Error("no namespaces");
  const format = { syntax: "json", shape, version } as const;
  return { format, resource, query: new URLSearchParams(), now: 0 };
}

/** The API versions of a response and of an object inside it. */
function versionsOf(response: JsonObject, innerPath: readonly (string | number)[]): string {
  return `${textAt(response, "apiVersion") ?? ""} containing ${textAt(response, ...innerPath, "apiVersion") ?? ""}`;
}

test.each(["v1", "v1beta1"] as const)("a table of %s has rows of that version", (version) => {
  const rowObjectPath = ["rows", 0, "object"];
  const options = formatOptionsOf(version, "table");
  const expected = `meta.k8s.io/${version} containing meta.k8s.io/${version}`;
  expect(versionsOf(formatResult(LIST, options), rowObjectPath)).toBe(expected);
  expect(versionsOf(formatEvent(SHOP, { ...options, isFirst: false }) ?? {}, rowObjectPath)).toBe(
    expected,
  );
});

test("only the first event of a watch describes the columns", () => {
  const options = formatOptionsOf("v1", "table");
  const columnCounts = [true, false].map(
    (isFirst) =>
      listAt(formatEvent(SHOP, { ...options, isFirst }) ?? {}, "columnDefinitions").length,
  );
  expect(columnCounts).toEqual([3, 0]);
});

test("a request for a metadata list rejects a single object", () => {
  const object = { kind: "Namespace", apiVersion: "v1", ...SHOP };
  expect(() => formatResult(object, formatOptionsOf("v1", "metadata-list"))).toThrow(
    expect.objectContaining({
      code: 406,
      message:
        "you requested PartialObjectMetadataList, but the requested object is not a list (*core.Namespace)",
    }),
  );
});

test("a watch that requests PartialObjectMetadataList gets no event", () => {
  const options = formatOptionsOf("v1", "metadata-list");
  expect(formatEvent(SHOP, { ...options, isFirst: true })).toBeUndefined();
});
