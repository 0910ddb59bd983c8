import { expect, test } from "vitest";
import { widgetDefinition } from "../../../../test/support/manifests/widget-definition.ts";
import type { RequestTarget } from "../../../src/api/http/target.ts";
import { parsePath } from "../../../src/api/request-path.ts";
import { watchServedResources } from "../../../src/kinds/served-resources.ts";
import { openStore } from "../../../src/store/memory-store.ts";

const store = openStore({ folder: undefined, historyMax: 10 });
store.put(
  {
    group: "apiextensions.k8s.io",
    plural: "customresourcedefinitions",
    namespace: "",
    name: "widgets.example.com",
  },
  widgetDefinition(),
);
const servedResources = watchServedResources(store);

// Expected: the document's kind and parameters.
test.each([
  ["/", "paths"],
  ["/api", "core-versions"],
  ["/api/", "core-versions"],
  ["/apis", "groups"],
  ["/apis/", "groups"],
  ["/apis/apps", "group apps"],
  ["/apis/apps/", "group apps"],
  ["/apis/apps/v1", "resources apps v1"],
  ["/api/v1", "resources  v1"],
  ["/apis/example.com/v1", "resources example.com v1 custom"],
  ["/version", "version"],
  ["/healthz", "health healthz"],
  ["/readyz/ping", "health readyz ping"],
  ["/openapi/v2", "v2"],
  ["/openapi/v3", "index"],
  ["/openapi/v3/apis/apps/v1", "group apis/apps/v1"],
])("%s refers to the document: %s", (path, expected) => {
  expect(summarize(parsePath(path, servedResources))).toBe(expected);
});

test.each([
  ["/api/v1/pods", "pods ns= name= sub="],
  ["/api/v1/namespaces", "namespaces ns= name= sub="],
  ["/api/v1/namespaces/shop", "namespaces ns= name=shop sub="],
  ["/api/v1/namespaces/shop/", "namespaces ns= name=shop sub="],
  ["/api/v1/namespaces/shop/status", "namespaces ns= name=shop sub=status"],
  ["/api/v1/namespaces/shop/finalize", "namespaces ns= name=shop sub=finalize"],
  ["/api/v1/namespaces/shop/pods", "pods ns=shop name= sub="],
  ["/api/v1/namespaces/shop/pods/a", "pods ns=shop name=a sub="],
  ["/api/v1/namespaces/shop/pods/a/log", "pods ns=shop name=a sub=log"],
  ["/api/v1/namespaces/status/pods", "pods ns=status name= sub="],
  ["/api/v1/nodes/a/status", "nodes ns= name=a sub=status"],
  ["/apis/apps/v1/namespaces/shop/deployments/web/scale", "deployments ns=shop name=web sub=scale"],
  ["/api/v1/watch/pods", "pods ns= name= sub= watch"],
  ["/api/v1/watch/namespaces/shop/pods/a", "pods ns=shop name=a sub= watch"],
  ["/apis/example.com/v1/widgets", "widgets ns= name= sub="],
  ["/apis/example.com/v1/namespaces/shop/widgets/a/x/y", "widgets ns=shop name=a sub=x/y"],
])("%s refers to objects: %s", (path, expected) => {
  expect(summarize(parsePath(path, servedResources))).toBe(expected);
});

test.each([
  // The 404's body is plain `text`, or a `status` object if the API group is known.
  ["/foo", "text"],
  ["//", "text"],
  ["//healthz", "text"],
  ["/healthz/", "text"],
  ["/readyz/foo", "text"],
  ["/metrics/x", "text"],
  ["/apis//", "text"],
  ["/apis/foo.example/v1/foos", "text"],
  ["/apis/example.com/v2/widgets", "text"],
  ["/apis/example.com/v1/foos", "text"],
  ["/apis/example.com/v1/widgets/a", "text"],
  ["/api/v2", "status"],
  ["/version/x", "status"],
  ["/apis/apps/v9/deployments", "status"],
  ["/apis/apps/v1/foos", "status"],
  ["/apis/apps/v1//deployments", "status"],
  ["/apis/apps/v1/namespaces/shop", "status"],
  ["/api/v1/configmaps/a", "status"],
  ["/api/v1/namespaces/shop/nodes", "status"],
  ["/api/v1/namespaces/shop/configmaps/../configmaps/a", "status"],
  ["/api/v1/namespaces/shop/configmaps/a/b/c", "status"],
  ["/api/v1//namespaces/shop/configmaps/a", "status"],
  ["/api/v1/watch", "status"],
  ["/api/v1/__proto__", "status"],
])("%s is a 404 with a %s body", (path, form) => {
  expect(summarize(parsePath(path, servedResources))).toBe(`not-found ${form}`);
});

function summarize(target: RequestTarget): string {
  if (target.kind === "not-found") return `not-found ${target.format}`;
  if (target.kind !== "objects") {
    return Object.values(target.document).map(briefValue).join(" ").trim();
  }
  const { resource, namespace, name, subresource, isWatch } = target;
  const watch = isWatch ? " watch" : "";
  return `${resource.plural} ns=${namespace} name=${name} sub=${subresource}${watch}`;
}

/** Formats a document's parameter. The only boolean one says whether the group is custom. */
function briefValue(value: string | boolean): string {
  if (typeof value === "string") return value;
  return value ? "custom" : "";
}
