import { beforeAll, expect, test } from "vitest";
import {
  canonicalText,
  isJsonObject,
  type JsonObject,
  listAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import { widgetDefinition } from "../../../../test/support/manifests/widget-definition.ts";
import { OpenApiCache } from "../../../src/api/discovery/open-api.ts";
import { encodeOpenApi } from "../../../src/api/discovery/open-api-protobuf.ts";
import type { ClusterContext } from "../../../src/kinds/model/resource.ts";
import { watchServedResources } from "../../../src/kinds/served-resources.ts";
import { openStore } from "../../../src/store/memory-store.ts";

const store = openStore({ folder: undefined, historyMax: 10 });
const context: ClusterContext = {
  store,
  servedResources: watchServedResources(store),
  now: () => 0,
  randomString: () => "",
  newUid: () => "",
};
const openApi = new OpenApiCache(context);
let apps: JsonObject = {};

beforeAll(() => {
  apps = parseObject(openApi.v3Document("apis/apps/v1")?.text ?? "{}");
});

const SCHEMAS = ["components", "schemas"];

// Columns: the title, a path below `components.schemas`, the JSON expected there.
test.each<[string, readonly string[], string]>([
  [
    "lists have their merge strategy",
    ["io.k8s.api.core.v1.PodSpec", "properties", "containers"],
    '{"items":{"$ref":"#/components/schemas/io.k8s.api.core.v1.Container"},"type":"array","x-kubernetes-list-map-keys":["name"],"x-kubernetes-list-type":"map","x-kubernetes-patch-merge-key":"name","x-kubernetes-patch-strategy":"merge"}',
  ],
  [
    "kinds have their group and version",
    ["io.k8s.api.apps.v1.Deployment", "x-kubernetes-group-version-kind"],
    '[{"group":"apps","kind":"Deployment","version":"v1"}]',
  ],
  [
    "a quantity is a string or a number",
    ["io.k8s.apimachinery.pkg.api.resource.Quantity"],
    '{"oneOf":[{"type":"string"},{"type":"number"}]}',
  ],
])("%s", (_, path, expected) => {
  expect(canonicalText(valueAt(apps, ...SCHEMAS, ...path) ?? null)).toBe(expected);
});

test("the patch operation advertises field validation and dry runs", () => {
  const path = "/apis/apps/v1/namespaces/{namespace}/deployments/{name}";
  const parameters = listAt(apps, "paths", path, "patch", "parameters");
  const names = parameters.map((each) => valueAt(each, "name"));
  expect(names).toEqual(["dryRun", "fieldManager", "fieldValidation", "force"]);
});

test("a document stays the same until a CRD of its group changes", () => {
  const before = openApi.v3Document("apis/apps/v1");
  expect(openApi.v3Document("apis/example.com/v1")).toBeUndefined();
  const v2Before = openApi.v2Document();
  const definitions = { group: "apiextensions.k8s.io", plural: "customresourcedefinitions" };
  store.put({ ...definitions, namespace: "", name: "widgets.example.com" }, widgetDefinition());
  expect(openApi.v3Document("apis/apps/v1")).toBe(before);
  expect(openApi.v2Document()).not.toBe(v2Before);
  const widgets = parseObject(openApi.v3Document("apis/example.com/v1")?.text ?? "{}");
  const type = valueAt(widgets, ...SCHEMAS, "com.example.v1.Widget", "properties", "spec");
  expect(valueAt(type, "description")).toBe("What it is.");
  expect(openApi.v3Index()).toContain(
    '"apis/example.com/v1":{"serverRelativeURL":"/openapi/v3/apis/',
  );
});

test("encodes the document as Protocol Buffers exactly like the real server", () => {
  const document = {
    swagger: "2.0",
    info: { title: "Kubernetes", version: "1.34" },
    paths: {},
    definitions: { a: { type: "string", "x-kubernetes-action": "list" } },
  };
  // The encoding of the `x-kubernetes-action` entry.
  const extension = "fa01200a13782d6b756265726e657465732d616374696f6e12091207226c697374220a";
  expect(encodeOpenApi(document).toString("hex")).toBe(
    `0a03322e3012120a0a4b756265726e657465731204312e333442004a350a330a0161122eb201080a06737472696e67${extension}`,
  );
});

function parseObject(text: string): JsonObject {
  const value: unknown = JSON.parse(text);
  return isJsonObject(value) ? value : {};
}
