import { describe, expect, test } from "vitest";
import { AccessPolicy } from "../../../../../src/core/config/access/policy.ts";
import { configFileSchema } from "../../../../../src/core/config/schema/schema.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { childOf, declare, PARENT_URL, treeOf } from "../../../../support/stack/stack-tree.ts";

const TENANT = { serviceAccount: "shop/deployer", allow: { namespaces: ["shop", "web"] } };
const ALLOWS_APP_REPOSITORIES = {
  children: { allow: { repositories: ["https://git.example/apps/*"] } },
};

// A declaration is the document in a parent stack's repository that defines a child stack.
// `childOf` takes the parent's settings and the declaration's `spec`.
describe("a declaration cannot set", () => {
  test("a branch to promote commits to", () => {
    expect(childOf({}, { promote: { branch: "live" } }).errors).toEqual([
      expect.stringContaining("promote.branch"),
    ]);
  });

  test.each([
    "name",
    "renamedFrom",
    "reports",
    "previews",
    "notifications",
    "external",
    "allowSkip",
    "skipLabels",
    "modes",
    "schedule",
    "ownership",
    "fights",
    "secrets",
    "parent",
    "remotes",
    "constructor",
  ])("%s", (key) => {
    expect(childOf({}, { [key]: {} }).errors).toEqual([`a child stack cannot set "spec.${key}"`]);
  });

  const PERMITTED_SOURCE_KEYS = [
    "url",
    "branch",
    "tag",
    "semver",
    "commit",
    "path",
    "conventions",
    "revision",
    "artifact",
    "username",
    "ignore",
    "secretRef",
    "certSecretRef",
    "directory",
    "submodules",
  ];
  const sourceKeys = Object.keys(configFileSchema.shape.stacks.element.shape.source.shape);

  test.each([
    ...sourceKeys
      .filter((key) => !PERMITTED_SOURCE_KEYS.includes(key))
      .map((key) => ["source", key]),
    ["decryption", "ageKeyFile"],
    ["prune", "allowKinds"],
    ["prune", "protected"],
    ["gates", "unknownVersion"],
    ["children", "allow"],
    ["children", "limit"],
    ["apply", "preflight"],
    ["apply", "neverRecreate"],
  ])("%s.%s", (section, key) => {
    expect(childOf({}, { [section]: { [key]: "x" } }).errors).toEqual([
      `a child stack cannot set "spec.${section}.${key}"`,
    ]);
  });
});

// Columns: title, the parent's settings, the child's declared spec, and part of the error.
test.each<[string, JsonObject, JsonObject, string]>([
  ["another repository", {}, { source: { url: "https://git.example/x/y" } }, "another repository"],
  [
    "a local repository",
    ALLOWS_APP_REPOSITORIES,
    { source: { url: "/etc/repository" } },
    "another repository",
  ],
  ["another branch", {}, { source: { path: "x", branch: "draft" } }, "another repository or ref"],
  ["a commit", {}, { source: { path: "x", commit: "a".repeat(40) } }, "another repository or ref"],
  [
    "a path that leaves the allowed repositories",
    ALLOWS_APP_REPOSITORIES,
    { source: { url: "https://git.example/apps/.." } },
    "another repository",
  ],
  [
    "an encoded path that begins below the allowed repositories and leaves them",
    ALLOWS_APP_REPOSITORIES,
    { source: { url: "https://git.example/apps/x/%2e%2e/%2e%2e/secret" } },
    "another repository",
  ],
  [
    "a host that only looks allowed",
    { children: { allow: { repositories: ["https://*.git.example/apps/shop"] } } },
    { source: { url: "https://other.example/.git.example/apps/shop" } },
    "another repository",
  ],
  ["a path outside the repository", {}, { source: { path: "../x" } }, "not a valid path"],
  ["a service account", {}, { serviceAccount: "kube-system/admin" }, "is not allowed"],
  ["another account than its parent's", TENANT, { serviceAccount: "shop/admin" }, "is not allowed"],
  [
    "its parent's account name in another namespace",
    TENANT,
    { namespace: "web", serviceAccount: "deployer" },
    "web/deployer is not allowed",
  ],
  ["no service account", TENANT, { serviceAccount: null }, "wrong type"],
  ["another namespace", TENANT, { allow: { namespaces: ["shop", "bank"] } }, "adds bank"],
  ["a cluster-scoped kind", TENANT, { allow: { kinds: ["Namespace"] } }, "adds Namespace"],
  ["another kind", { allow: { kinds: ["Secret"] } }, { allow: { kinds: ["Pod"] } }, "adds Pod"],
  [
    "variables from the agent's namespace",
    {},
    { namespace: "lockstep-system", substitute: { from: [{ kind: "Secret", name: "git" }] } },
    "may not read",
  ],
  [
    "variables from outside its namespaces",
    TENANT,
    { substitute: { from: [{ kind: "Secret", name: "keys", namespace: "bank" }] } },
    "may not read",
  ],
  [
    "variables from a kind that is not allowed",
    { allow: { kinds: ["ConfigMap"] } },
    { substitute: { from: [{ kind: "Secret", name: "keys" }] } },
    "may not read",
  ],
  [
    "an ignore rule although its parent sets allowSkip: false",
    { allowSkip: false },
    { ignore: [{ path: "/spec/replicas" }] },
    "allowSkip",
  ],
])("a declaration that asks for %s is invalid", (_, parent, spec, error) => {
  expect(childOf(parent, spec).errors).toEqual([expect.stringContaining(error)]);
});

// Columns: title, the parent's settings, and the child's declared spec.
test.each<[string, JsonObject, JsonObject]>([
  [
    "a listed repository",
    ALLOWS_APP_REPOSITORIES,
    { source: { url: "https://git.example/apps/shop.git" } },
  ],
  [
    "its parent's repository and branch",
    {},
    { source: { url: PARENT_URL, branch: "main", path: "x" } },
  ],
  [
    "a listed service account",
    { children: { allow: { serviceAccounts: ["team-*/deployer"] } } },
    { namespace: "team-a", serviceAccount: "deployer" },
  ],
  ["fewer namespaces", TENANT, { allow: { namespaces: ["web"] } }],
  [
    "variables from its namespaces",
    TENANT,
    { namespace: "web", substitute: { from: [{ kind: "Secret", name: "keys" }] } },
  ],
])("a declaration may ask for %s", (_, parent, spec) => {
  expect(childOf(parent, spec).errors).toEqual([]);
});

test.each([
  [[], "b/deployer", /^the parent's account, a\/deployer, or that account in .*delegates/],
  [["b/*"], "b/deployer", /^the parent's account, a\/deployer/],
  [["a/*"], "b/admin", /^its name in children.allow.serviceAccounts/],
  [["a/*"], "b/deployer", /^allowed$/],
])("with the delegates %j, a tenant's child that names %s gets %s", (delegates, account, text) => {
  const tree = treeOf(
    { children: { allow: { serviceAccounts: ["*/deployer"], delegates } } },
    {
      prod: [declare("a", { serviceAccount: "a/deployer", children: { from: ["lockstep"] } })],
      a: [declare("db", { serviceAccount: account })],
    },
  );
  expect(tree.byName.get("db")?.parent?.invalid?.problems[0]?.expected ?? "allowed").toMatch(text);
});

test("a child cannot lift its parent's limits with an empty allow list, mode: enforce or prune.enabled", () => {
  const parent = { ...TENANT, mode: "create-only", prune: { enabled: false } };
  const spec = { allow: { namespaces: [] }, mode: "enforce", prune: { enabled: true } };
  expect(childOf(parent, spec).child).toMatchObject({
    allow: { namespaces: ["shop", "web"] },
    serviceAccount: { namespace: "shop", name: "deployer" },
    mode: "create-only",
    prune: { isEnabled: false },
  });
});

test("a child in the agent's namespace cannot look up the agent's Secrets", () => {
  const { child } = childOf({}, { namespace: "lockstep-system" });
  const agent = configFileSchema.shape.agent.parse({});
  const id = { group: "", kind: "Secret", namespace: "lockstep-system", name: "git-token" };
  // `true` says that the kind is namespaced.
  expect(new AccessPolicy({ agent, stacks: [child] }, child).denyLookup(id, true)).toBe(
    "the Secret belongs to the agent",
  );
});

describe("a child of another repository", () => {
  const parent = {
    source: {
      tokenEnv: "GIT",
      verify: { keysFile: "keys" },
      credentials: [{ host: "mirror.example", tokenEnv: "MIRROR" }],
    },
    children: { allow: { repositories: ["https://*/*/*", "https://*:*/*/*", "git@*:*/*"] } },
  };

  test.each([
    ["https://git.example/apps/shop", "GIT"],
    ["https://git.example:8443/apps/shop", undefined],
    ["https://git.example.org/apps/shop", undefined],
    ["https://mirror.example/apps/shop", "MIRROR"],
    ["git@git.example:apps/shop", undefined],
  ])(
    "at %s gets the token %s, and inherits its parent's signature verification",
    (url, tokenEnv) => {
      const { child, errors } = childOf(parent, { source: { url } });
      expect(errors).toEqual([]);
      expect([child.source.tokenEnv, child.source.verify]).toEqual([
        tokenEnv,
        { keysFile: "keys" },
      ]);
      expect(child.parent?.sharesCommit).toBe(false);
    },
  );
});
