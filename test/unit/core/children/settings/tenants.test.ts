import { expect, test } from "vitest";
import type { Declaration } from "../../../../../src/core/children/declarations/declarations.ts";
import { keyLimitOf } from "../../../../../src/core/children/settings/tenants.ts";
import type { StackConfig } from "../../../../../src/core/config/agent-config.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { declare, treeOf } from "../../../../support/stack/stack-tree.ts";

const NAMESPACES = ["cart", "cart-test", "payroll", "flux-system", "default"];
const KEYS = { name: "keys", namespace: "platform" };
const PARENT = {
  decryption: { secretRef: KEYS },
  children: { allow: { serviceAccounts: ["*/*"], delegates: ["ops/admin"] } },
  substitute: {
    vars: { DOMAIN: "example.org" },
    from: ["ConfigMap", "Secret"].map((kind) => ({ kind, name: "vars" })),
  },
};
const ACCOUNT = { serviceAccount: "cart/deployer" };

/** A spec, or a spec that an object of this tool is converted to. */
type Level = JsonObject & { readonly tool?: "flux" | "argocd" };

/** The last of a line of descendants, each declared by the one before. */
function descendant(...levels: readonly Level[]): StackConfig {
  const declarations = levels.map(({ tool, ...spec }, index): Declaration => {
    const name = `level-${index}`;
    const kind = tool === "argocd" ? "Application" : "Kustomization";
    const id = { group: "", kind, namespace: "cart", name };
    const children = tool === undefined && { children: { from: ["lockstep"] } };
    const origin = tool && { tool: { name: tool, id, prunesOnRemoval: true } };
    return { ...declare(name, { source: { path: name }, ...children, ...spec }), ...origin };
  });
  const byParent = declarations.map((each, index) => [
    declarations[index - 1]?.name ?? "prod",
    [each],
  ]);
  const stack = treeOf(PARENT, Object.fromEntries(byParent)).byName.get(
    `level-${levels.length - 1}`,
  );
  if (stack === undefined || stack.parent?.invalid) throw new Error(JSON.stringify(stack?.parent));
  return stack;
}

function inProject(...namespaces: readonly string[]): Level {
  const project = { name: namespaces[0] === "*" ? "default" : "team", namespace: "argocd" };
  return { tool: "argocd", allow: { projects: [{ ...project, namespaces, kinds: ["*/*"] }] } };
}

test.each<[string, readonly Level[], readonly string[] | undefined]>([
  ["its parent's rights", [{ namespace: "cart" }, {}], undefined],
  ["allow.namespaces", [{ allow: { namespaces: ["cart", "cart-test"] } }], ["cart", "cart-test"]],
  ["allow.kinds", [{ namespace: "cart", allow: { kinds: ["Secret"] } }], ["cart"]],
  ["an account", [ACCOUNT], ["cart"]],
  ["an account and a namespace", [{ namespace: "cart", serviceAccount: "ops/cart" }], ["cart"]],
  ["an account in Flux's namespace", [{ tool: "flux", serviceAccount: "flux-system/cart" }], []],
  ["a tenant as its parent", [ACCOUNT, { namespace: "payroll" }], ["cart"]],
  ["a tenant that gives it an allow", [ACCOUNT, { allow: { namespaces: ["payroll"] } }], []],
  [
    "a tenant's Kustomization as its parent",
    [
      { tool: "flux", ...ACCOUNT },
      { tool: "flux", namespace: "payroll" },
    ],
    ["cart"],
  ],
  ["an account from a delegate", [{ serviceAccount: "ops/admin" }, ACCOUNT], ["cart"]],
  ["a project", [inProject("cart*")], ["cart", "cart-test"]],
  ["a project that permits every namespace", [inProject("*")], undefined],
  ["another project than its parent", [inProject("argocd"), inProject("cart")], ["cart"]],
  ["a wider project than its parent", [inProject("argocd"), inProject("*")], undefined],
])("the namespaces for which a child with %s may use an inherited key", (_, levels, expected) => {
  const limit = keyLimitOf(descendant(...levels));
  expect(limit && NAMESPACES.filter(limit.ownsNamespace)).toEqual(expected);
});

const OWN_KEYS = { ...ACCOUNT, decryption: { secretRef: { name: "keys", namespace: "cart" } } };

test.each<[string, readonly Level[], boolean]>([
  ["that inherits it", [ACCOUNT], false],
  ["that names it", [OWN_KEYS], true],
  ["below the one that names it", [OWN_KEYS, {}], true],
  ["below that one, with fewer rights", [OWN_KEYS, { allow: { namespaces: ["cart"] } }], false],
  [
    "that has it from above a Kustomization",
    [{ tool: "flux", ...OWN_KEYS }, { tool: "flux" }],
    false,
  ],
])("whether the Secret with keys belongs to a tenant %s", (_, levels, expected) => {
  expect(keyLimitOf(descendant(...levels))?.ownsSecret).toBe(expected);
});

test.each<[readonly Level[], readonly string[]]>([
  [[{}], ["ConfigMap", "Secret"]],
  [[ACCOUNT], ["ConfigMap"]],
  [[{ allow: { namespaces: ["cart"] } }, {}], ["ConfigMap"]],
  [
    [{ ...ACCOUNT, substitute: { from: [{ kind: "Secret", name: "own" }] } }, {}],
    ["ConfigMap", "Secret"],
  ],
])("the descendant %j takes variables from %j", (levels, kinds) => {
  const { vars, from = [] } = descendant(...levels).substitute ?? {};
  expect(from.map(({ kind }) => kind)).toEqual(kinds);
  expect(vars).toEqual(PARENT.substitute.vars);
});
