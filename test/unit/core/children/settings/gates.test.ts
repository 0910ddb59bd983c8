import { expect, test } from "vitest";
import { tenantSecretAccess } from "../../../../../src/agent/operations/install/secret-refs.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { childOf, declare, treeOf } from "../../../../support/stack/stack-tree.ts";

const LOGIN = { name: "login", http: { url: "https://shop.example/" } };
const ERRORS = {
  name: "errors",
  object: "Deployment.apps/{name}",
  prometheus: { url: "http://p:9090", query: 'errors{ns="{namespace}",s="{stack}"}', max: 1 },
};

function withSecret(namespace: string): JsonObject {
  return { ...LOGIN, http: { ...LOGIN.http, secretRef: { name: "token", namespace } } };
}

test("a child inherits stableFor and within, but not the parent's checks", () => {
  const parent = { gates: { stableFor: "1m", analysis: [LOGIN] }, onFailure: { within: "1m" } };
  const { child } = childOf(parent, {});
  expect([child.gates.stableFor, child.onFailure?.within]).toEqual([60_000, 60_000]);
  expect(child.gates).not.toHaveProperty("analysis");
  const own = childOf(parent, { gates: { stableFor: "0s" }, onFailure: { within: "0s" } }).child;
  expect([own.gates.stableFor, own.onFailure?.within]).toEqual([0, 0]);
  expect(childOf({}, {}).child.gates).not.toHaveProperty("stableFor");
});

test.each<[JsonObject, boolean]>([
  [{}, true],
  [{ stacks: ["d*"] }, true],
  [{ stacks: ["web"] }, false],
  [{ stacks: [] }, false],
  [{ stacks: ["*", "!db"] }, false],
  [{ stacks: ["!web"] }, true],
  [{ stacks: ["db"], namespaces: ["team-*"] }, true],
  [{ stacks: ["db"], namespaces: ["other"] }, false],
])("children.gates with %j selects the child db: %s", (selector, isSelected) => {
  const children = { gates: [{ ...selector, stableFor: "1s", analysis: [LOGIN] }] };
  const { gates } = childOf({ children }, { namespace: "team-a" }).child;
  expect([gates.stableFor, gates.analysis?.length]).toEqual(
    isSelected ? [1000, 1] : [undefined, undefined],
  );
});

test.each([
  ["shop.v2", "shop.v2"],
  ['x"} or other{a="', "db"],
])("a Flux object named %s below another child gets a check about %s", (name, filled) => {
  const id = { group: "kustomize.toolkit.fluxcd.io", kind: "Kustomization", namespace: "f", name };
  const tool = { name: "flux", id, prunesOnRemoval: true } as const;
  const tree = treeOf(
    { children: { gates: [{ stacks: ["db"], analysis: [ERRORS] }] } },
    {
      prod: [declare("apps", { children: { from: ["flux"] } })],
      apps: [{ ...declare("db", { namespace: "data" }), tool }],
    },
  );
  expect(tree.byName.get("apps")?.gates.analysis).toBeUndefined();
  expect(tree.byName.get("db")?.gates.analysis).toMatchObject([
    {
      object: `Deployment.apps/${filled}`,
      prometheus: { query: 'errors{ns="data",s="db"}' },
      givenBy: "prod",
    },
  ]);
});

test("a later entry replaces a check of the same name", () => {
  const gates = [{ analysis: [LOGIN] }, { analysis: [{ ...LOGIN, failures: 9 }] }];
  expect(childOf({ children: { gates } }, {}).child.gates.analysis).toMatchObject([
    { failures: 9 },
  ]);
});

const allow = { analysis: true };
const headers = [{ name: "X-Scope-OrgID", value: "{namespace}" }];
const OF_TENANT = { ...LOGIN, http: { ...LOGIN.http, headers } };

test("a header from children.gates names the child, and needs no permission", () => {
  const children = { gates: [{ analysis: [OF_TENANT] }] };
  const { child, errors } = childOf({ children }, { namespace: "team-a" });
  expect([errors, child.gates.analysis?.[0]?.http?.headers?.[0]?.value]).toEqual([[], "team-a"]);
});

test.each<[JsonObject, JsonObject, readonly string[]]>([
  [{}, { gates: { analysis: [LOGIN] } }, ["spec.gates.analysis is not allowed"]],
  [{ allow }, { gates: { analysis: [LOGIN] } }, []],
  [
    { allow },
    { gates: { analysis: [OF_TENANT] } },
    ["spec.gates.analysis may not set the header X-Scope-OrgID"],
  ],
  [
    { allow: { ...allow, checkHeaders: ["x-scope-orgid"] } },
    { gates: { analysis: [OF_TENANT] } },
    [],
  ],
  [{}, { children: { allow } }, ['a child stack cannot set "spec.children.allow"']],
  [{ allow }, { children: { gates: [] } }, ['a child stack cannot set "spec.children.gates"']],
  [
    { allow, gates: [{ analysis: [LOGIN] }] },
    { gates: { analysis: [LOGIN] } },
    ["spec.gates.analysis cannot replace the check login of children.gates"],
  ],
  [
    { allow },
    { gates: { analysis: [withSecret("lockstep-system")] } },
    ["spec.gates.analysis may not read the Secret lockstep-system/token"],
  ],
  [
    { allow },
    { allow: { namespaces: ["shop"] }, gates: { analysis: [withSecret("other")] } },
    ["spec.gates.analysis may not read the Secret other/token"],
  ],
])("under children %j, the declaration %j has the errors %j", (children, spec, errors) => {
  expect(childOf({ children }, spec).errors).toEqual(errors);
});

test("install grants a check's Secret to the stack that names it", () => {
  const children = {
    allow: { ...allow, serviceAccounts: ["shop/*"] },
    gates: [{ analysis: [{ ...withSecret("monitoring"), name: "given" }] }],
  };
  const spec = { serviceAccount: "shop/deployer", gates: { analysis: [withSecret("shop")] } };
  const tree = treeOf({ serviceAccount: "ops/root", children }, { prod: [declare("db", spec)] });
  const stacks = ["prod", "db"].flatMap((name) => tree.byName.get(name) ?? []);
  const all = stacks.map((stack) => ({ stack }));
  const granted = stacks.map(
    (stack) => new Set(tenantSecretAccess(stack, all).map(({ namespace }) => namespace)),
  );
  expect(granted).toEqual([new Set(["monitoring"]), new Set(["shop"])]);
});
