import { expect, test } from "vitest";
import { type JsonObject, listAt, textAt } from "../../../../src/core/model/object/json.ts";
import { uidOf } from "../../../../src/core/model/object/live-object.ts";
import {
  type ControllerFixture,
  namesOf,
  openControllerFixture,
  summarizeConditions,
  type Target,
} from "../../../../test/support/embedded/controller-fixture.ts";
import { pod, workload } from "../../../../test/support/manifests/workload-manifests.ts";
import { CONFIG_MAPS, CRDS, NAMESPACES, PODS } from "../../../src/kinds/model/collections.ts";

function configMap(
  name: string,
  owners: readonly JsonObject[] = [],
  namespace = "shop",
): JsonObject {
  return {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name, namespace, ...(owners.length === 0 ? {} : { ownerReferences: owners }) },
  };
}

function configMapTarget(name: string): Target {
  return { apiVersion: "v1", kind: "ConfigMap", name };
}

function ownerReferenceTo(
  cluster: ControllerFixture,
  name: string,
  extraFields: JsonObject = {},
): JsonObject {
  const owner = cluster.get(configMapTarget(name));
  const uid = owner === undefined ? "no-such-uid" : uidOf(owner);
  return { apiVersion: "v1", kind: "ConfigMap", name, uid, ...extraFields };
}

/**
 * Lists the namespace's ConfigMaps except `kube-root-ca.crt`. `†` means terminating, and
 * `child<a+b` means owned by `a` and `b`.
 */
function summarizeConfigMaps(cluster: ControllerFixture): string {
  return cluster
    .list(CONFIG_MAPS)
    .filter((each) => textAt(each, "metadata", "namespace") === "shop")
    .filter((each) => textAt(each, "metadata", "name") !== "kube-root-ca.crt")
    .map((each) => {
      const owners = listAt(each, "metadata", "ownerReferences").map((owner) =>
        textAt(owner, "name"),
      );
      const isTerminating = textAt(each, "metadata", "deletionTimestamp") !== undefined;
      const ownerSuffix = owners.length === 0 ? "" : `<${owners.join("+")}`;
      return `${textAt(each, "metadata", "name")}${isTerminating ? "†" : ""}${ownerSuffix}`;
    })
    .join(" ");
}

test.each([
  { name: "the Background policy", options: { propagationPolicy: "Background" }, outcome: "" },
  { name: "the default policy", options: {}, outcome: "" },
  {
    name: "the Orphan policy",
    options: { propagationPolicy: "Orphan" },
    outcome: "child grandchild<child",
  },
  { name: "the Foreground policy", options: { propagationPolicy: "Foreground" }, outcome: "" },
])("deleting an owner with $name leaves these dependents: $outcome", ({ options, outcome }) => {
  const cluster = openControllerFixture();
  cluster.create(configMap("owner"));
  cluster.create(
    configMap("child", [ownerReferenceTo(cluster, "owner", { blockOwnerDeletion: true })]),
  );
  cluster.create(
    configMap("grandchild", [ownerReferenceTo(cluster, "child", { blockOwnerDeletion: true })]),
  );
  cluster.timers.advance(1_000);
  expect(summarizeConfigMaps(cluster)).toBe("child<owner grandchild<child owner");
  cluster.remove(configMapTarget("owner"), options);
  cluster.timers.advance(1_000);
  expect(summarizeConfigMaps(cluster)).toBe(outcome);
  expect(cluster.internalErrors).toEqual([]);
});

test("in a foreground deletion, the owner stays until a dependent's finalizer is removed", () => {
  const cluster = openControllerFixture();
  cluster.create(configMap("owner"));
  cluster.create(
    configMap("child", [ownerReferenceTo(cluster, "owner", { blockOwnerDeletion: true })]),
  );
  cluster.patch(configMapTarget("child"), { metadata: { finalizers: ["example.org/hold"] } });
  cluster.remove(configMapTarget("owner"), { propagationPolicy: "Foreground" });
  cluster.timers.advance(2_000);
  expect(summarizeConfigMaps(cluster)).toBe("child†<owner owner†");
  cluster.patch(configMapTarget("child"), { metadata: { finalizers: null } });
  cluster.timers.advance(1_000);
  expect(summarizeConfigMaps(cluster)).toBe("");
});

test.each([
  { name: "its owner never existed", owners: ["nobody"], outcome: "a b" },
  { name: "one of two owners exists", owners: ["nobody", "a"], outcome: "a b child<a" },
  { name: "both owners exist", owners: ["a", "b"], outcome: "a b child<a+b" },
])(
  "a new dependent is collected only if all its owners are missing: $name",
  ({ owners, outcome }) => {
    const cluster = openControllerFixture();
    cluster.create(configMap("a"), configMap("b"));
    cluster.create(
      configMap(
        "child",
        owners.map((each) => ownerReferenceTo(cluster, each)),
      ),
    );
    cluster.timers.advance(1_000);
    expect(summarizeConfigMaps(cluster)).toBe(outcome);
  },
);

test("an owner with the same name but another uid counts as missing", () => {
  const cluster = openControllerFixture();
  cluster.create(configMap("a"));
  cluster.create(
    configMap("child", [{ ...ownerReferenceTo(cluster, "a"), uid: "of-an-earlier-one" }]),
  );
  cluster.timers.advance(1_000);
  expect(summarizeConfigMaps(cluster)).toBe("a");
});

test("an owner in another namespace counts as missing", () => {
  const cluster = openControllerFixture();
  cluster.create(configMap("a"));
  cluster.create(configMap("child", [ownerReferenceTo(cluster, "a")], "default"));
  cluster.timers.advance(1_000);
  expect(cluster.get({ ...configMapTarget("child"), namespace: "default" })).toBeUndefined();
});

test("an object is kept while its owner's kind is unknown", () => {
  const cluster = openControllerFixture();
  cluster.create(
    configMap("child", [{ apiVersion: "example.org/v1", kind: "Thing", name: "x", uid: "y" }]),
  );
  cluster.timers.advance(1_000);
  expect(summarizeConfigMaps(cluster)).toBe("child<x");
});

test("each namespace gets the default ServiceAccount and CA ConfigMap, which are recreated if deleted", () => {
  const cluster = openControllerFixture();
  const rootCaConfigMap = { ...configMapTarget("kube-root-ca.crt"), namespace: "default" };
  expect(cluster.get(rootCaConfigMap)?.["data"]).toEqual({ "ca.crt": "certificate" });
  cluster.remove(rootCaConfigMap);
  cluster.timers.advance(1_000);
  expect(cluster.get(rootCaConfigMap)?.["data"]).toEqual({ "ca.crt": "certificate" });
  expect(
    cluster.get({
      apiVersion: "v1",
      kind: "ServiceAccount",
      namespace: "default",
      name: "default",
    }),
  ).toBeDefined();
});

test("deleting a namespace deletes its content", () => {
  const cluster = openControllerFixture();
  const shop = { apiVersion: "v1", kind: "Namespace", name: "shop" };
  cluster.create(workload("Deployment", "web", { replicas: 2 }), workload("StatefulSet", "db"));
  cluster.timers.advance(3_000);
  cluster.remove(shop);
  cluster.timers.advance(500);
  expect(cluster.get(shop)).toBeDefined();
  expect(summarizeConditions(cluster.get(shop))).toContain(
    "NamespaceContentRemaining=True SomeResourcesRemain",
  );
  cluster.timers.advance(3_000);
  expect(namesOf(cluster.list(NAMESPACES))).toEqual(["default"]);
  expect(cluster.list(PODS)).toEqual([]);
  expect(cluster.internalErrors).toEqual([]);
});

test("a finalizer blocks a namespace's deletion, and its conditions report that", () => {
  const cluster = openControllerFixture();
  const shop = { apiVersion: "v1", kind: "Namespace", name: "shop" };
  cluster.create(configMap("held"));
  cluster.patch(configMapTarget("held"), { metadata: { finalizers: ["example.org/hold"] } });
  cluster.remove(shop);
  cluster.timers.advance(2_000);
  const messages = listAt(cluster.get(shop), "status", "conditions")
    .filter((each) => textAt(each, "status") === "True")
    .map((each) => textAt(each, "message"));
  expect(messages).toEqual([
    "Some resources are remaining: configmaps. has 1 resource instances",
    "Some content in the namespace has finalizers remaining: example.org/hold in 1 resource instances",
  ]);
  cluster.patch(configMapTarget("held"), { metadata: { finalizers: null } });
  cluster.timers.advance(1_000);
  expect(cluster.get(shop)).toBeUndefined();
});

function crd(plural: string, names: JsonObject = {}): JsonObject {
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${plural}.example.org` },
    spec: {
      group: "example.org",
      scope: "Namespaced",
      names: { kind: plural.slice(0, 1).toUpperCase() + plural.slice(1, -1), plural, ...names },
      versions: [
        {
          name: "v1",
          served: true,
          storage: true,
          schema: { openAPIV3Schema: { type: "object" } },
        },
      ],
    },
  };
}

function crdTarget(plural: string): Target {
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    name: `${plural}.example.org`,
  };
}

test("a CRD whose names are taken waits until they are free", () => {
  const cluster = openControllerFixture();
  cluster.create(crd("foos", { shortNames: ["f"] }), crd("fobs", { shortNames: ["f"] }));
  cluster.timers.advance(1_000);
  expect(summarizeConditions(cluster.get(crdTarget("foos")))).toBe(
    "NamesAccepted=True NoConflicts, Established=True InitialNamesAccepted",
  );
  expect(summarizeConditions(cluster.get(crdTarget("fobs")))).toBe(
    "NamesAccepted=False ShortNamesConflict, Established=False NotAccepted",
  );
  cluster.remove(crdTarget("foos"));
  cluster.timers.advance(1_000);
  expect(summarizeConditions(cluster.get(crdTarget("fobs")))).toBe(
    "NamesAccepted=True NoConflicts, Established=True InitialNamesAccepted",
  );
});

test("deleting a CRD deletes its objects, and waits for their finalizers", () => {
  const cluster = openControllerFixture();
  cluster.create(crd("foos"));
  cluster.timers.advance(1_000);
  const foo = { apiVersion: "example.org/v1", kind: "Foo" };
  const metadata = { name: "b", namespace: "shop", finalizers: ["example.org/hold"] };
  cluster.create({ ...foo, metadata: { name: "a", namespace: "shop" } });
  cluster.create({ ...foo, metadata });
  cluster.remove(crdTarget("foos"));
  cluster.timers.advance(1_000);
  expect(summarizeConditions(cluster.get(crdTarget("foos")))).toBe(
    "NamesAccepted=True NoConflicts, Established=True InitialNamesAccepted, Terminating=True InstanceDeletionInProgress",
  );
  expect(namesOf(cluster.list({ group: "example.org", plural: "foos" }))).toEqual(["b"]);
  cluster.patch(
    { apiVersion: "example.org/v1", kind: "Foo", name: "b" },
    { metadata: { finalizers: null } },
  );
  cluster.timers.advance(1_000);
  expect(namesOf(cluster.list(CRDS))).not.toContain("foos.example.org");
  expect(cluster.internalErrors).toEqual([]);
});

test("with the api-server scope, only the CRD controller runs", () => {
  const cluster = openControllerFixture({ scope: "api-server" });
  cluster.create(crd("foos"), pod("one"));
  cluster.timers.advance(5_000);
  expect(summarizeConditions(cluster.get(crdTarget("foos")))).toContain("Established=True");
  expect(textAt(cluster.list(PODS)[0], "status", "phase")).toBe("Pending");
});
