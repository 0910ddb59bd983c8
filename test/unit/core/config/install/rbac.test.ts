import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  minimalPermissions,
  rulesByNamespace,
} from "../../../../../src/core/config/install/rbac.ts";

const permission = fc.record({
  namespace: fc.constantFrom("", "shop", "web"),
  group: fc.constantFrom("", "apps"),
  resource: fc.constantFrom("secrets", "pods"),
  name: fc.constantFrom("", "a", "b"),
  verb: fc.constantFrom("get", "delete"),
});

/** Whether `wide` grants `narrow`. An empty namespace or name means all. */
function covers(wide, narrow) {
  return (
    ["group", "resource", "verb"].every((field) => wide[field] === narrow[field]) &&
    ["namespace", "name"].every((field) => wide[field] === "" || wide[field] === narrow[field])
  );
}

function grantsOf(namespace, { apiGroups: [group], resources, resourceNames = [""], verbs }) {
  return resources.flatMap((resource) =>
    resourceNames.flatMap((name) =>
      verbs.map((verb) => ({ namespace, group, resource, name, verb })),
    ),
  );
}

test("rules grant every permission, nothing else, and nothing twice", async () => {
  await fc.assert(
    fc.property(fc.array(permission, { minLength: 8, maxLength: 30 }), (required) => {
      const granted = [];
      for (const [namespace, rules] of rulesByNamespace(required)) {
        granted.push(...rules.flatMap((rule) => grantsOf(namespace, rule)));
      }
      for (const each of required) expect(granted.some((grant) => covers(grant, each))).toBe(true);
      for (const each of granted) {
        expect(required).toContainEqual(each);
        expect(granted.filter((grant) => covers(grant, each))).toHaveLength(1);
      }
    }),
  );
});

test("an optional permission does not hide a required one", () => {
  const required = { namespace: "shop", group: "", resource: "pods", name: "", verb: "list" };
  const wider = { ...required, namespace: "", isOptional: true };
  expect(minimalPermissions([required, { ...required, isOptional: true }, wider])).toEqual([
    required,
    wider,
  ]);
});
