import { beforeAll, expect, test } from "vitest";
import { type JsonObject, objectAt, valueAt } from "../../../../src/core/model/object/json.ts";
import { admin, describeReal, freshNamespace } from "../../../support/cluster/real-cluster.ts";
import { OperatedObject, serveKind } from "../../../support/drift/operated-object.ts";
import { autoscaler, scale } from "../../../support/drift/unmanaged-path-fixture.ts";
import { sampleRows } from "../../../support/runner/soak.ts";

const OPERATOR = "elastic-operator";
const VERSION = "9.1.0";
const GREEN = { status: { health: "green", phase: "Ready", version: VERSION } };
const HOT = { name: "hot", count: 3, config: { "node.roles": ["data_hot"] } };
const MASTERS = { name: "masters", count: 3, config: { node: { roles: ["master"] } } };

function elasticsearch(...nodeSets: JsonObject[]): JsonObject {
  const spec = { version: VERSION, nodeSets };
  return {
    apiVersion: "elasticsearch.k8s.elastic.co/v1",
    kind: "Elasticsearch",
    metadata: { name: "main" },
    spec,
  };
}

function elasticAutoscaler(namespace: string): JsonObject {
  const range = { min: "1Gi", max: "64Gi" };
  const resources = { nodeCount: { min: 3, max: 8 }, memory: range, storage: range };
  return {
    apiVersion: "autoscaling.k8s.elastic.co/v1alpha1",
    kind: "ElasticsearchAutoscaler",
    metadata: { name: "main", namespace },
    spec: {
      elasticsearchRef: { name: "main" },
      policies: [{ name: "data", roles: ["data_hot"], resources }],
    },
  };
}

function podWith(requests: JsonObject): JsonObject {
  return { spec: { containers: [{ name: "elasticsearch", resources: { requests } }] } };
}

/** The spec as the operator's Go types serialize it. */
function serializedSpec(...nodeSets: JsonObject[]): JsonObject {
  const empty = { metadata: { creationTimestamp: null }, spec: { containers: null } };
  return {
    version: VERSION,
    auth: {},
    http: { service: { metadata: {}, spec: {} }, tls: { certificate: {} } },
    monitoring: { logs: {}, metrics: {} },
    updateStrategy: { changeBudget: {} },
    nodeSets: nodeSets.map((each) => ({
      ...each,
      podTemplate: { ...empty, ...objectAt(each, "podTemplate") },
    })),
  };
}

/** The fields of a node set that the autoscaler writes. */
const SCALED = {
  count: 7,
  podTemplate: podWith({ memory: "8Gi" }),
  volumeClaimTemplates: [
    {
      metadata: { name: "elasticsearch-data" },
      spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "32Gi" } } },
    },
  ],
};

async function nodeSetsOf(object: OperatedObject): Promise<unknown> {
  return valueAt(await object.live(), "spec", "nodeSets");
}

describeReal("Operators that scale and rewrite custom resources", () => {
  beforeAll(async () =>
    serveKind("Dashboard", "scaling.example", {
      scale: { specReplicasPath: ".spec.count", statusReplicasPath: ".status.count" },
    }),
  );

  test.concurrent.for(
    sampleRows(["in Git", "only in the cluster"], (where) => where === "only in the cluster"),
  )(
    "an ElasticsearchAutoscaler %s controls the fields that it scales, and Git controls the rest of nodeSets",
    async (where, { onTestFinished: registerCleanup }) => {
      const namespace = await freshNamespace();
      const otherManifests = where === "in Git" ? [elasticAutoscaler(namespace)] : [];
      if (otherManifests.length === 0) await admin().create(elasticAutoscaler(namespace));
      const object = await OperatedObject.open(
        { registerCleanup, namespace },
        elasticsearch(HOT, MASTERS),
        ...otherManifests,
      );
      await object.patch(OPERATOR, GREEN, "status");
      await object.update(OPERATOR, serializedSpec({ ...HOT, ...SCALED }, MASTERS));
      const scaled = await object.live();
      expect((await object.reconcile()).drift).toEqual([]);
      expect(await object.live()).toEqual(scaled);
      // "released" means that Lockstep leaves a field to the autoscaler.
      expect(await object.explainOwners("/spec/nodeSets")).toMatch(
        /^partly unmanaged: ElasticsearchAutoscaler/,
      );

      const tuned = { ...HOT, config: { ...HOT.config, "node.attr.zone": "a" } };
      await object.commit(elasticsearch(MASTERS, tuned), ...otherManifests);
      expect((await object.restart()).drift).toEqual([]);
      expect(await nodeSetsOf(object)).toEqual([MASTERS, { ...tuned, ...SCALED }]);

      await object.update(
        OPERATOR,
        serializedSpec({ ...MASTERS, count: 1 }, { ...tuned, ...SCALED, count: 8 }),
      );
      await object.reconcile();
      expect(await nodeSetsOf(object)).toEqual([MASTERS, { ...tuned, ...SCALED, count: 8 }]);

      await object.commit(elasticsearch(MASTERS), ...otherManifests);
      expect(await nodeSetsOf(object)).toEqual([MASTERS]);
    },
  );

  test.concurrent("strict ownership reverts autoscaled node sets with a warning, and the ignore rules that it suggests stop the reverts", async ({
    onTestFinished: registerCleanup,
  }) => {
    const namespace = await freshNamespace();
    const config = ["ownership: { strict: true }"];
    const object = await OperatedObject.open(
      { registerCleanup, namespace, config },
      elasticsearch(HOT),
      elasticAutoscaler(namespace),
    );
    const scaled = { spec: { nodeSets: [{ ...HOT, ...SCALED }] } };
    await object.patch(OPERATOR, scaled);
    // `lints` are the stack's warnings. Each one here ends with the path to ignore.
    const { lints } = await object.reconcile();
    expect(await nodeSetsOf(object)).toEqual([HOT]);
    const ignore = lints.map(({ what }) => ({ path: what.split("ignore rule for ")[1] }));
    await object.restart([...config, `ignore: ${JSON.stringify(ignore)}`]);
    await object.patch(OPERATOR, scaled);
    expect(JSON.stringify((await object.reconcile()).lints)).not.toContain("ownership.strict");
    expect(await object.live()).toMatchObject(scaled);
  });

  test.concurrent("an ignore rule can select a field inside an atomic list of named items", async ({
    onTestFinished: registerCleanup,
  }) => {
    const config = ['ignore: [{ path: "/spec/nodeSets/*/count" }]'];
    const object = await OperatedObject.open({ registerCleanup, config }, elasticsearch(HOT));
    await object.patch("kubectl-edit", { spec: { nodeSets: [{ ...HOT, count: 5 }] } });
    expect((await object.reconcile()).drift).toMatchObject([
      { path: "/spec/nodeSets/[name=hot]/count", action: "ignored" },
    ]);
    await object.commit(elasticsearch(HOT, MASTERS));
    expect(await nodeSetsOf(object)).toEqual([{ ...HOT, count: 5 }, MASTERS]);
  });

  test.concurrent("an operator's update of the whole object is not drift, and a later real change is still reverted", async ({
    onTestFinished: registerCleanup,
  }) => {
    const hot = { ...HOT, podTemplate: podWith({ cpu: 0.5, memory: "2048Mi" }) };
    const object = await OperatedObject.open({ registerCleanup }, elasticsearch(hot, MASTERS));
    const canonical = { ...HOT, podTemplate: podWith({ cpu: "500m", memory: "2Gi" }) };
    const annotations = { "elasticsearch.k8s.elastic.co/cluster-uuid": "u" };
    await object.update(OPERATOR, serializedSpec(canonical, MASTERS), { annotations });
    const updated = await object.live();
    expect((await object.reconcile()).drift).toEqual([]);
    expect((await object.restart()).drift).toEqual([]);
    expect(await object.live()).toEqual(updated);
    expect(await object.explainOwners("/spec/auth")).toBe(
      "allowed: an empty member from a whole-object update",
    );
    expect(await object.explainOwners("/spec/nodeSets")).toContain("allowed: Git's value");

    await object.patch(OPERATOR, GREEN, "status");
    await object.update(OPERATOR, serializedSpec({ ...canonical, count: 5 }, MASTERS));
    await object.reconcile();
    expect(await nodeSetsOf(object)).toEqual([hot, MASTERS]);
  });

  test.concurrent("an HPA outside Git controls the field at the CRD's specReplicasPath", async ({
    onTestFinished: registerCleanup,
  }) => {
    const namespace = await freshNamespace();
    const kind = { apiVersion: "scaling.example/v1", kind: "Dashboard" };
    const manifest = { ...kind, metadata: { name: "web" }, spec: { count: 1, replicas: 1 } };
    const spec = { scaleTargetRef: { ...kind, name: "web" }, maxReplicas: 9 };
    await admin().create({ ...autoscaler(), metadata: { name: "web", namespace }, spec });
    const object = await OperatedObject.open({ registerCleanup, namespace }, manifest);
    expect(await object.explainOwners("/spec/count")).toMatch(/^unmanaged/);
    await scale(object.target, 3);
    await object.reconcile();
    await object.commit({ ...manifest, spec: { count: 1, replicas: 2 } });
    expect((await object.restart()).drift).toEqual([]);
    expect(objectAt(await object.live(), "spec")).toEqual({ count: 3, replicas: 2 });
    expect(await object.explainOwners("/spec/count")).toMatch(
      /^unmanaged: HorizontalPodAutoscaler/,
    );

    const strict = "ownership: { strict: true }";
    await object.restart([strict, "ignore: [{ path: /spec/count }]"]);
    expect(objectAt(await object.live(), "spec")).toEqual({ count: 3, replicas: 2 });
    const { lints } = await object.restart([strict]);
    expect(JSON.stringify(lints)).toContain("add an ignore rule for /spec/count");
    expect(objectAt(await object.live(), "spec")).toEqual({ count: 1, replicas: 2 });
  });
});
