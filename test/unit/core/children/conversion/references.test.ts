import { expect, test } from "vitest";
import { ToolObjectIndex } from "../../../../../src/core/children/conversion/references.ts";

const ID = { group: "source.example", kind: "Repository", namespace: "sources", name: "charts" };
const TENANT = { serviceAccount: { namespace: "shop", name: "deployer" } };
const SHOP_NAMESPACE_ONLY = { allow: { namespaces: ["shop"], kinds: [] } };

/** `lineage` lists the stack's ancestors, from the top-level stack down. */
function childStack(name, rights = {}, lineage = ["prod"]) {
  return { name, parent: { lineage }, ...rights };
}

/**
 * Each stack declares a Flux object with the id `ID`. Returns the stacks whose object `referrer` can
 * see.
 */
function findDeclarers(stacks, referrer) {
  const objects = new ToolObjectIndex(stacks, ({ name }) => ({
    toolObjects: [{ tool: "flux", id: ID, body: {}, where: name }],
  }));
  return objects.find(ID, referrer).map(({ where }) => where);
}

// Columns: title, the stack that declares the object, the stack that refers to it, and whether the
// reference resolves.
test.each([
  ["the same permissions", childStack("sources"), childStack("web"), true],
  ["more permissions", childStack("sources"), childStack("web", TENANT), true],
  ["the same account", childStack("sources", TENANT), childStack("web", TENANT), true],
  ["a tenant's account", childStack("sources", TENANT), childStack("web"), false],
  ["limits of its own", childStack("sources", SHOP_NAMESPACE_ONLY), childStack("web"), false],
  ["another top-level ancestor", childStack("sources", {}, ["staging"]), childStack("web"), false],
])(
  "decides whether a child can refer to an object that is declared by a stack with %s",
  (_, declarer, referrer, isFound) => {
    expect(findDeclarers([declarer], referrer)).toEqual(isFound ? ["sources"] : []);
  },
);

test("the nearest ancestor's object hides all others", () => {
  const stacks = [{ name: "prod" }, childStack("apps"), childStack("other")];
  expect(findDeclarers(stacks, childStack("web", {}, ["prod", "apps"]))).toEqual(["apps"]);
});
