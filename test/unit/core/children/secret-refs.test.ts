import { expect, test } from "vitest";
import { tenantSecretAccess } from "../../../../src/agent/operations/install/secret-refs.ts";
import { limitToMergedUses } from "../../../../src/agent/source/secret-reader.ts";
import { listSecretUses } from "../../../../src/core/config/secret-refs.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { childOf, PARENT_URL } from "../../../support/stack/stack-tree.ts";

const OTHER_URL = "https://git.example/apps/shop";
const CHILDREN = { allow: { repositories: [OTHER_URL], serviceAccounts: ["shop/*"] } };
const CHART = { repository: "oci://registry.example/charts", name: "db", version: "1.0.0" };
const SECRET_REF = { name: "login", namespace: "shop" };

/** One child spec for each key that can name a Secret. */
function specsWith(secretRef: JsonObject): readonly JsonObject[] {
  return [
    { source: { url: OTHER_URL, secretRef } },
    { source: { url: OTHER_URL, certSecretRef: secretRef } },
    { source: { artifact: { url: "oci://registry.example/manifests", secretRef } } },
    { helm: { chart: { ...CHART, secretRef } } },
    { helm: { chart: { ...CHART, verify: { secretRef } } } },
    { source: { artifact: { url: "oci://registry.example/manifests", verify: { secretRef } } } },
    { source: { path: "shop" }, decryption: { secretRef } },
  ];
}

// Columns: title, the parent's settings, and the Secret's namespace. `childOf` takes the parent's
// settings and the child's spec.
test.each<[string, JsonObject, string]>([
  ["in the agent's namespace", {}, "lockstep-system"],
  ["outside the parent's namespaces", { allow: { namespaces: ["default"] } }, "shop"],
  ["unless the parent's kinds include Secret", { allow: { kinds: ["ConfigMap"] } }, "shop"],
])("a child may not name a Secret %s", (_, parent, namespace) => {
  for (const spec of specsWith({ name: "login", namespace })) {
    expect(childOf({ ...parent, children: CHILDREN }, spec).errors).toEqual([
      expect.stringContaining(`may not read the Secret ${namespace}/login`),
    ]);
  }
});

test.each(specsWith(SECRET_REF))(
  "the parent's service account reads the Secret that %j names",
  (spec) => {
    const parent = { serviceAccount: "team/deployer", children: CHILDREN };
    const { child, errors } = childOf(parent, { ...spec, serviceAccount: "shop/admin" });
    const account = { namespace: "team", name: "deployer" };
    expect(errors).toEqual([]);
    expect(listSecretUses(child).map(({ ref }) => ref)).toEqual([{ ...SECRET_REF, account }]);
    expect(child.parent?.record?.settings).not.toContain('"account"');
    expect(tenantSecretAccess(child, [])).toEqual([]);
    const stackWithParentAccount = { ...childOf({}, {}).child, serviceAccount: account };
    expect(tenantSecretAccess(stackWithParentAccount, [{ stack: child }])).toMatchObject([
      { ...SECRET_REF, verbs: ["get"] },
    ]);
  },
);

test("a child with a Secret does not get the parent's token for the same server", () => {
  const parent = { source: { url: PARENT_URL, tokenEnv: "TOKEN" }, children: CHILDREN };
  expect(childOf(parent, { source: { url: OTHER_URL } }).child.source.tokenEnv).toBe("TOKEN");
  const { child } = childOf(parent, { source: { url: OTHER_URL, secretRef: SECRET_REF } });
  expect(child.source.tokenEnv).toBeUndefined();
});

test("only a child on the parent's server gets its GitHub App, also if a helper serves that host", () => {
  const foreignUrl = "https://other.example/apps/shop";
  const githubApp = { appId: 7, privateKeyFile: "app.pem" };
  const parent = {
    source: { githubApp, credentials: [{ host: "git.example", helper: "pass" }] },
    children: { allow: { repositories: [OTHER_URL, foreignUrl] } },
  };
  const apps = [
    { url: OTHER_URL },
    { url: foreignUrl },
    { url: OTHER_URL, secretRef: SECRET_REF },
  ].map((source) => childOf(parent, { source }).child.source.githubApp?.repository);
  expect(apps).toEqual(["team/platform", undefined, undefined]);
});

test("a child cannot name a credential helper", () => {
  const source = { path: "shop", credentials: [{ host: "registry.example", helper: "gcr" }] };
  expect(childOf({}, { source }).errors).toEqual([
    'a child stack cannot set "spec.source.credentials"',
  ]);
});

test("a child gets the agent's own keys only if the top-level stack has them", () => {
  const source = { path: "shop" };
  const spec = { source, decryption: { secretRef: SECRET_REF } };
  expect(childOf({}, { source, decryption: {} }).child.decryption).toBeUndefined();
  expect(childOf({}, spec).child.decryption).toEqual({ secretRef: SECRET_REF });
  expect(childOf({ decryption: {} }, spec).child.decryption?.inheritsAgentKeys).toBe(true);
  expect(childOf({ decryption: { ageKeyFile: "key" } }, spec).child.decryption).toEqual({
    ageKeyFile: "key",
    secretRef: SECRET_REF,
  });
});

test("a preview reads a Secret only if a running stack already sends it to the same URL", async () => {
  const runningStack = childOf({}, { helm: { chart: { ...CHART, secretRef: SECRET_REF } } }).child;
  const read = limitToMergedUses(
    async () => new Map([["password", "secret"]]),
    () => [runningStack],
  );
  const use = { key: "helm.chart.secretRef", ref: SECRET_REF, url: CHART.repository };
  expect((await read(use)).size).toBe(1);
  for (const override of [
    { url: "oci://registry.example/other" },
    { ref: { ...SECRET_REF, name: "other" } },
  ]) {
    await expect(read({ ...use, ...override })).rejects.toThrow("until the change is merged");
  }
});
