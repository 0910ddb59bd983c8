import { expect, test } from "vitest";
import { widgetDefinition } from "../../../../test/support/manifests/widget-definition.ts";
import { chooseVerb } from "../../../src/api/http/verb.ts";
import { parsePath } from "../../../src/api/request-path.ts";
import { StatusError } from "../../../src/base/status-error.ts";
import { watchServedResources } from "../../../src/kinds/served-resources.ts";
import { openStore } from "../../../src/store/memory-store.ts";

const store = openStore({ folder: undefined, historyMax: 10 });
const definitions = { group: "apiextensions.k8s.io", plural: "customresourcedefinitions" };
store.put({ ...definitions, namespace: "", name: "widgets.example.com" }, widgetDefinition());
const servedResources = watchServedResources(store);

const CONFIG_MAPS_PATH = "/api/v1/namespaces/shop/configmaps";
const WIDGETS = "/apis/example.com/v1/namespaces/shop/widgets";

// Columns: the method, the URL, and the verb or the HTTP status of the error.
test.each([
  ["GET", CONFIG_MAPS_PATH, "list"],
  ["GET", `${CONFIG_MAPS_PATH}?watch`, "watch"],
  ["GET", `${CONFIG_MAPS_PATH}?watch=x`, "watch"],
  ["GET", `${CONFIG_MAPS_PATH}?watch=False`, "list"],
  ["GET", `${CONFIG_MAPS_PATH}?watch=0`, "list"],
  ["GET", `${CONFIG_MAPS_PATH}/a?watch=1`, "get"],
  ["GET", "/api/v1/watch/namespaces/shop/configmaps/a", "watch"],
  ["POST", "/api/v1/watch/namespaces/shop/configmaps", "405"],
  ["POST", CONFIG_MAPS_PATH, "create"],
  ["DELETE", CONFIG_MAPS_PATH, "deletecollection"],
  ["PUT", CONFIG_MAPS_PATH, "405"],
  ["HEAD", CONFIG_MAPS_PATH, "405"],
  ["GET", "/api/v1/configmaps", "list"],
  ["POST", "/api/v1/configmaps", "405"],
  ["DELETE", "/api/v1/configmaps", "405"],
  ["DELETE", "/api/v1/namespaces", "405"],
  ["PATCH", `${CONFIG_MAPS_PATH}/a`, "patch"],
  ["POST", `${CONFIG_MAPS_PATH}/a`, "405"],
  ["GET", `${CONFIG_MAPS_PATH}/a/status`, "404"],
  ["PUT", "/api/v1/namespaces/shop/finalize", "update"],
  ["GET", "/api/v1/namespaces/shop/finalize", "405"],
  ["DELETE", "/apis/apps/v1/namespaces/shop/deployments/a/scale", "405"],
  ["GET", "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews", "405"],
  ["GET", "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews/x", "404"],
  ["GET", WIDGETS, "list"],
  ["HEAD", WIDGETS, "list"],
  ["PUT", WIDGETS, "400"],
  ["OPTIONS", WIDGETS, "405"],
  ["POST", "/apis/example.com/v1/widgets", "a plain-text 404"],
  ["GET", "/apis/example.com/v1/widgets?watch=1", "watch"],
  ["POST", `${WIDGETS}/a`, "create"],
  ["GET", `${WIDGETS}/a/status`, "get"],
  ["DELETE", `${WIDGETS}/a/status`, "405"],
  ["GET", `${WIDGETS}/a/foo`, "404"],
])("%s %s is %s", (method, url, expected) => {
  expect(outcome(method, url)).toBe(expected);
});

function outcome(method: string, url: string): string {
  const [path = "", query = ""] = url.split("?");
  const target = parsePath(path, servedResources);
  if (target.kind !== "objects") return target.kind;
  try {
    return chooseVerb(method, target, new URLSearchParams(query)) ?? "a plain-text 404";
  } catch (error) {
    return error instanceof StatusError ? String(error.code) : "internal error";
  }
}
