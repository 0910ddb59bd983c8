import { expect, test } from "vitest";
import { canonicalText, listAt, textAt, valueAt } from "../../../../src/core/model/object/json.ts";
import { widgetDefinition } from "../../../../test/support/manifests/widget-definition.ts";
import {
  renderAggregated,
  renderGroup,
  renderGroups,
  renderResources,
} from "../../../src/api/discovery/discovery-documents.ts";
import { watchServedResources } from "../../../src/kinds/served-resources.ts";
import { openStore } from "../../../src/store/memory-store.ts";

const store = openStore({ folder: undefined, historyMax: 10 });
const definitions = { group: "apiextensions.k8s.io", plural: "customresourcedefinitions" };
store.put({ ...definitions, namespace: "", name: "widgets.example.com" }, widgetDefinition());
const resources = watchServedResources(store).resources();

test("lists a group with its versions, and omits the core group from /apis", () => {
  expect(canonicalText(renderGroup("apps", resources))).toBe(
    '{"apiVersion":"v1","kind":"APIGroup","name":"apps","preferredVersion":{"groupVersion":"apps/v1","version":"v1"},"versions":[{"groupVersion":"apps/v1","version":"v1"}]}',
  );
  const names = listAt(renderGroups(resources), "groups").map((each) => textAt(each, "name"));
  expect([names[0], names.at(-1), names.includes("")]).toEqual([
    "apiregistration.k8s.io",
    "example.com",
    false,
  ]);
});

test("lists a kind with its subresources and the real server's storage version hash", () => {
  const list = listAt(renderResources({ group: "apps", version: "v1" }, resources), "resources");
  const deployments = list.filter((each) => textAt(each, "name")?.startsWith("deployments"));
  expect(canonicalText(deployments)).toBe(
    '[{"categories":["all"],"kind":"Deployment","name":"deployments","namespaced":true,"shortNames":["deploy"],"singularName":"deployment","storageVersionHash":"8aSe+NMegvE=","verbs":["create","delete","deletecollection","get","list","patch","update","watch"]},{"group":"autoscaling","kind":"Scale","name":"deployments/scale","namespaced":true,"singularName":"","verbs":["get","patch","update"],"version":"v1"},{"kind":"Deployment","name":"deployments/status","namespaced":true,"singularName":"","verbs":["get","patch","update"]}]',
  );
});

test("a kind that is never stored has no storage version hash", () => {
  const groupVersion = { group: "authorization.k8s.io", version: "v1" };
  const [review] = listAt(renderResources(groupVersion, resources), "resources");
  expect(valueAt(review, "storageVersionHash")).toBeUndefined();
});

test("aggregated discovery gives the core group no name, and lists a custom group with its kinds", () => {
  const core = renderAggregated("core", resources);
  expect(canonicalText(valueAt(core, "items", 0, "metadata") ?? null)).toBe("{}");
  const groups = listAt(renderAggregated("groups", resources), "items");
  const custom = groups.find((each) => textAt(each, "metadata", "name") === "example.com");
  expect(canonicalText(custom ?? null)).toBe(
    '{"metadata":{"name":"example.com"},"versions":[{"freshness":"Current","resources":[{"resource":"widgets","responseKind":{"group":"example.com","kind":"Widget","version":"v1"},"scope":"Namespaced","singularResource":"widget","subresources":[{"responseKind":{"group":"example.com","kind":"Widget","version":"v1"},"subresource":"status","verbs":["get","patch","update"]}],"verbs":["delete","deletecollection","get","list","patch","create","update","watch"]}],"version":"v1"}]}',
  );
});
