import { expect, test } from "vitest";
import { ToolObjects } from "../../../../../src/core/config/children/references.ts";

const ID = { group: "source.example", kind: "Repository", namespace: "sources", name: "charts" };
const TENANT = { serviceAccount: { namespace: "shop", name: "deployer" } };
const LIMITED = { allow: { namespaces: ["shop"], kinds: [] } };

function child(name, rights = {}, lineage = ["prod"]) {
  return { name, parent: { lineage }, ...rights };
}

/** Each of the stacks declares the object. Returns those whose object `user` finds. */
function findDeclarers(stacks, user) {
  const objects = new ToolObjects(stacks, ({ name }) => ({
    toolObjects: [{ tool: "flux", id: ID, body: {}, where: name }],
  }));
  return objects.find(ID, user).map(({ where }) => where);
}

test.each([
  ["the same rights", child("sources"), child("web"), true],
  ["more rights", child("sources"), child("web", TENANT), true],
  ["the same account", child("sources", TENANT), child("web", TENANT), true],
  ["a tenant's account", child("sources", TENANT), child("web"), false],
  ["limits of its own", child("sources", LIMITED), child("web"), false],
  ["another configured stack", child("sources", {}, ["staging"]), child("web"), false],
])("an object of a stack with %s", (_, declarer, user, isFound) => {
  expect(findDeclarers([declarer], user)).toEqual(isFound ? ["sources"] : []);
});

test("the nearest ancestor's object hides all others", () => {
  const stacks = [{ name: "prod" }, child("apps"), child("other")];
  expect(findDeclarers(stacks, child("web", {}, ["prod", "apps"]))).toEqual(["apps"]);
});
