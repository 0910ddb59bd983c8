import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import type { Resource, ServedResources } from "../../../src/kinds/model/resource.ts";
import { watchServedResources } from "../../../src/kinds/served-resources.ts";
import { openStore } from "../../../src/store/memory-store.ts";

const CRDS = { group: "apiextensions.k8s.io", plural: "customresourcedefinitions", namespace: "" };

interface Version {
  readonly name: string;
  readonly served?: boolean;
  readonly schema?: JsonObject;
  readonly subresources?: JsonObject;
}

function crd(
  plural: string,
  group: string,
  { versions, isEstablished = true }: { versions: readonly Version[]; isEstablished?: boolean },
): JsonObject {
  const names = { plural, kind: plural.toUpperCase(), shortNames: ["s"], categories: ["all"] };
  return {
    metadata: { name: `${plural}.${group}` },
    spec: {
      group,
      names,
      scope: "Namespaced",
      versions: versions.map((each) => ({
        served: true,
        storage: false,
        schema: { openAPIV3Schema: { type: "object" } },
        ...each,
      })),
    },
    status: {
      acceptedNames: names,
      conditions: [{ type: "Established", status: isEstablished ? "True" : "False" }],
    },
  };
}

function pathOf({ group, version, plural }: Resource): string {
  return `${group === "" ? "" : `${group}/`}${version} ${plural}`;
}

/** Formats a resource as `Kind [short names] scope: subresources`. */
function briefResource({ kind, shortNames, isNamespaced, subresources }: Resource): string {
  const names = subresources.map((each) => each.name).toSorted();
  const scope = isNamespaced ? "namespaced" : "cluster";
  return `${kind} [${shortNames.join()}] ${scope}: ${names.join(" ")}`;
}

function servedCustomResources(servedResources: ServedResources): string[] {
  return servedResources
    .resources()
    .filter((each) => each.isCustom)
    .map((each) => `${each.plural}.${each.version}.${each.group}`);
}

describe("the built-in kinds", () => {
  const servedResources = watchServedResources(openStore({ folder: undefined, historyMax: 10 }));

  test("are listed in the order of the server's discovery", () => {
    const groups = [...new Set(servedResources.resources().map((each) => each.group))];
    expect(groups.slice(0, 7)).toEqual([
      "",
      "apiregistration.k8s.io",
      "apps",
      "events.k8s.io",
      "authentication.k8s.io",
      "authorization.k8s.io",
      "autoscaling",
    ]);
  });

  test.each([
    ["v1 pods", "Pod [po] namespaced: binding eviction log status"],
    ["v1 namespaces", "Namespace [ns] cluster: finalize status"],
    ["apps/v1 deployments", "Deployment [deploy] namespaced: scale status"],
    ["batch/v1 cronjobs", "CronJob [cj] namespaced: status"],
    ["coordination.k8s.io/v1 leases", "Lease [] namespaced: "],
  ])("include %s as %s", (path, expected) => {
    const resource = servedResources.resources().find((each) => pathOf(each) === path);
    expect(resource === undefined ? "-" : briefResource(resource)).toBe(expected);
  });

  test("are found by their kind", () => {
    const resource = servedResources.ofKind({ group: "apps", version: "v1", kind: "StatefulSet" });
    expect(resource?.plural).toBe("statefulsets");
    expect(
      servedResources.ofKind({ group: "apps", version: "v2", kind: "StatefulSet" }),
    ).toBeUndefined();
  });
});

describe("the kinds of CRDs", () => {
  test("are served from when their CRD is established until it is deleted", () => {
    const store = openStore({ folder: undefined, historyMax: 10 });
    const servedResources = watchServedResources(store);
    const location = { ...CRDS, name: "foos.a.b" };
    store.put(location, crd("foos", "a.b", { versions: [{ name: "v1" }], isEstablished: false }));
    const before = servedCustomResources(servedResources);
    store.put(location, crd("foos", "a.b", { versions: [{ name: "v1" }] }));
    const during = servedCustomResources(servedResources);
    store.remove(location);
    expect([before, during, servedCustomResources(servedResources)]).toEqual([
      [],
      ["foos.v1.a.b"],
      [],
    ]);
  });

  test("are served at start-up if the store has their CRD", () => {
    const store = openStore({ folder: undefined, historyMax: 10 });
    store.put({ ...CRDS, name: "foos.a.b" }, crd("foos", "a.b", { versions: [{ name: "v1" }] }));
    expect(servedCustomResources(watchServedResources(store))).toEqual(["foos.v1.a.b"]);
  });

  test("are listed with all served versions, the preferred one first, and groups in APIService order", () => {
    const store = openStore({ folder: undefined, historyMax: 10 });
    const versions = [{ name: "v1beta1" }, { name: "v2alpha1", served: false }, { name: "v1" }];
    store.put({ ...CRDS, name: "zs.z.b" }, crd("zs", "z.b", { versions }));
    store.put({ ...CRDS, name: "as.a.b" }, crd("as", "a.b", { versions: [{ name: "v1beta1" }] }));
    // An APIService is named `VERSION.GROUP`, and `v1.z.b` sorts before `v1beta1.a.b`.
    expect(servedCustomResources(watchServedResources(store))).toEqual([
      "zs.v1.z.b",
      "zs.v1beta1.z.b",
      "as.v1beta1.a.b",
    ]);
  });

  test("have the subresources and scale paths of their version", () => {
    const store = openStore({ folder: undefined, historyMax: 10 });
    const scale = { specReplicasPath: ".spec.count", statusReplicasPath: ".status.count" };
    const versions = [{ name: "v1", subresources: { status: {}, scale } }];
    store.put({ ...CRDS, name: "foos.a.b" }, crd("foos", "a.b", { versions }));
    const resource = watchServedResources(store).find({
      group: "a.b",
      version: "v1",
      plural: "foos",
    });
    expect(resource?.subresources.map((each) => `${each.name} ${each.kind}`)).toEqual([
      "status FOOS",
      "scale Scale",
    ]);
    expect(resource?.scale).toEqual({
      specReplicas: ["spec", "count"],
      statusReplicas: ["status", "count"],
      selector: [],
    });
  });
});

describe("custom resources", () => {
  const store = openStore({ folder: undefined, historyMax: 10 });
  const size = { type: "integer", default: 1, maximum: 3 };
  const schema = {
    openAPIV3Schema: {
      type: "object",
      properties: { spec: { type: "object", default: {}, properties: { size } } },
    },
  };
  const versions = [{ name: "v1", schema, subresources: { status: {} } }];
  store.put({ ...CRDS, name: "foos.a.b" }, crd("foos", "a.b", { versions }));
  const servedResources = watchServedResources(store);
  const resource = servedResources.find({ group: "a.b", version: "v1", plural: "foos" });
  const context = {
    store,
    servedResources,
    now: () => 0,
    randomString: () => "",
    newUid: () => "",
  };

  test("get the defaults of their schema", () => {
    expect(resource?.strategy.setDefaults({ metadata: {} })).toEqual({
      metadata: {},
      spec: { size: 1 },
    });
  });

  test("have no status when they are new", () => {
    expect(resource?.strategy.prepareCreate({ status: { a: 1 } }, context)).toEqual({});
  });

  test("are checked by their schema", () => {
    const fieldErrors = resource?.strategy.validate({ spec: { size: 5 } }, context);
    expect(fieldErrors?.map((each) => each.field)).toEqual(["spec.size"]);
  });
});
