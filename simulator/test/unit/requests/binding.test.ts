import { expect, test } from "vitest";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { sendCall } from "./calls.ts";
import { openClusterContext } from "./cluster-context.ts";

test.each([
  { query: "", nodeName: "node" },
  { query: "dryRun=All", nodeName: undefined },
])("a Binding with the query $query sets the pod's node to $nodeName", ({ query, nodeName }) => {
  const context = openClusterContext();
  const location = { group: "", plural: "pods", namespace: "shop", name: "web" };
  const metadata = { name: "web", namespace: "shop" };
  context.store.put(location, { apiVersion: "v1", kind: "Pod", metadata, spec: {} });
  const body = { apiVersion: "v1", kind: "Binding", metadata, target: { name: "node" } };
  sendCall(context, { verb: "create", plural: "bindings", query, body });
  expect(textAt(context.store.get(location), "spec", "nodeName")).toBe(nodeName);
});
